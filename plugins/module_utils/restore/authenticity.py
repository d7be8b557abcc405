# SPDX-License-Identifier: BSD-2-Clause
"""Verify the signatures of the manifest and the index before a restore relies on their checksums."""

from __future__ import annotations

import contextlib
import os
from typing import Optional

from ..backup import index, manifest, signature
from ..backup.repository import Repository
from ..backup.repository_reader import INDEX
from ..errors import HaError
from .backup_files import damaged
from .plan import RestorePlan

_INVALID = "its signature is invalid, so it was changed after it was written"


def unauthenticated_parts(repository: Repository, plan: RestorePlan, key: Optional[bytes]) -> list[str]:
    """Return a sentence for each part of the plan that the key does not vouch for.

    :raises HaError: ``stored_damaged``: a signature is wrong, or the manifest must not be obeyed.
    :raises OSError:
    """
    verifier = signature.Verifier(repository.cluster, key=key)
    parts = []
    if not _is_manifest_signed(repository, plan.full, verifier):
        parts.append(f"the full backup {plan.full.name}")
    closed = {(each.entry.epoch, each.entry.file) for each in plan.files if each.entry is not None}
    if closed and (key is None or closed - _signed_files(repository, verifier)):
        parts.append("the binlog index")
    return [f"{part} is not authenticated: it is unsigned, as from an earlier release" for part in parts]


def _is_manifest_signed(repository: Repository, full: manifest.Manifest, verifier: signature.Verifier) -> bool:
    path = os.path.join(repository.full, full.name, manifest.MANIFEST)
    why = manifest.objection(full)
    if not why and full.signature:
        with open(path, "rb") as file:
            why = "" if verifier.accepts(signature.MANIFEST, file.read()) else _INVALID
    if why:
        raise damaged(path, why)
    return bool(full.signature)


def _signed_files(repository: Repository, verifier: signature.Verifier) -> set[tuple[str, str]]:
    """Return the files up to the last signed line, whose checksum of the previous line covers all others."""
    path = os.path.join(repository.stream, INDEX)
    with open(path, "rb") as file:
        lines = file.read().split(b"\n")[:-1]
    texts = [line.decode(errors="replace") for line in lines]
    entries: list[index.Entry] = []
    # A restore can use the lines before a damaged one.
    with contextlib.suppress(HaError):
        entries.extend(index.entries(texts))
    while entries and not verifier.knows(signature.signer_of(lines[len(entries) - 1])):
        entries.pop()
    if entries and not verifier.accepts(signature.INDEX, lines[len(entries) - 1]):
        if len(entries) == len(lines) or index.digest(texts[len(entries) - 1]) in texts[len(entries)]:
            raise damaged(path, _INVALID)
        return set()  # that line is the damaged one, and the plan ends before it
    return {(each.epoch, each.file) for each in entries if isinstance(each, index.Closed)}
