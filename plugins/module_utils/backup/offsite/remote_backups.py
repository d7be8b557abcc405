# SPDX-License-Identifier: BSD-2-Clause
"""Decide which manifests on a remote count. Anyone with the upload account may have added some."""

from __future__ import annotations

import dataclasses
import math
from typing import Iterable, Mapping, Optional

from ...errors import HaError
from .. import manifest, signature
from ..manifest import Manifest
from ..names import is_safe_path
from ..repository import FULL
from . import names


@dataclasses.dataclass(frozen=True)
class RemoteManifest:
    manifest: Manifest
    text: bytes
    authenticated: bool


def manifest_path(backup: str) -> str:
    return f"{FULL}/{backup}/{manifest.MANIFEST}"


def listed_backups(listed: Mapping[str, int]) -> dict[str, tuple[str, ...]]:
    """Return the remote names of the copies of each backup's manifest."""
    backups = sorted({name.split("/")[1] for name in listed if name.startswith(f"{FULL}/") and is_safe_path(name)})
    # Any other name could collide with the logs and the lock in that directory.
    named = (backup for backup in backups if backup[0].isdigit() and "." not in backup)
    return {backup: copies for backup in named if (copies := names.copies(manifest_path(backup), listed))}


def choose_manifest(
    backup: str, texts: Mapping[str, bytes], verifier: signature.Verifier
) -> tuple[Optional[RemoteManifest], dict[str, str]]:
    """Return the authentic copy of a manifest, or else the first valid one; and why the others are ignored."""
    valid, ignored = {}, {}
    for name, text in sorted(texts.items()):
        try:
            found = manifest.parse(text.decode(errors="replace"))
        except (HaError, RecursionError, OverflowError):
            ignored[name] = "it is not a manifest that this release can read"
            continue
        authenticated = verifier.accepts(signature.MANIFEST, text)
        why = manifest.objection(found) if found.name == backup else "it is the manifest of another backup"
        if not why and not authenticated and verifier.knows(found.signature.partition(":")[0]):
            why = "its signature is invalid"
        if why:
            ignored[name] = why
        else:
            valid[name] = RemoteManifest(found, text, authenticated)
    if not valid:
        return None, ignored
    best = max(valid, key=lambda name: valid[name].authenticated)
    ignored.update(dict.fromkeys(valid, f"it differs from {best}, which is used"))
    # The beginning of the right text is an interrupted upload.
    return valid[best], {name: why for name, why in ignored.items() if not texts[best].startswith(texts[name])}


def suspects(backups: Iterable[tuple[Manifest, bool]], index: bytes, verifier: signature.Verifier) -> dict[str, str]:
    """Return the unauthenticated backups that cannot be from before the repository was signed, with the reason.

    :param backups: each with whether it is authenticated.
    """
    every = tuple(backups)
    since = min((full.started_at for full, authenticated in every if authenticated), default=math.inf)
    if verifier.accepts(signature.INDEX, index[: index.find(b"\n") + 1]):
        since = -math.inf
    return {
        full.name: (f"it needs the missing key {full.signature[:16]!r}" if full.signature else "it is not signed")
        + ", and is downloaded only if mysql_ha_restore_backup names it"
        for full, authenticated in every
        if not authenticated and full.finished_at > since
    }
