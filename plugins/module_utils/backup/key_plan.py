# SPDX-License-Identifier: BSD-2-Clause
"""Decide whether a key may be installed or rotated. Pure: it sees only key IDs.

A key that was ever installed is kept on the host. A rotation also requires the replaced key to be among the given old
keys: the backup host may be lost, and then only the vault can open the off-site copy.
"""

from __future__ import annotations

import dataclasses
import shlex
from typing import Optional

from ..errors import HaError

_AGAIN = "run the playbook again"
_IF_LOST = "If it is lost, keep this repository and start a new one with another mysql_ha_backup_directory."


@dataclasses.dataclass(frozen=True)
class KeyFacts:
    """The IDs of the keys that are installed, requested and needed. An empty string stands for no key.

    :param installed: the key in the key file.
    :param retained: the old keys on the host.
    :param given: the requested key.
    :param given_old: the requested old keys.
    :param needed: the keys that files of the repository need.
    :param needed_by_archiver: the keys of the binlog files that are still open.
    """

    key_file: str
    directory: str
    installed: str = ""
    retained: frozenset[str] = frozenset()
    given: str = ""
    given_old: frozenset[str] = frozenset()
    needed: frozenset[str] = frozenset()
    needed_by_archiver: frozenset[str] = frozenset()

    @property
    def current(self) -> str:
        """Return the key that encrypts new files after the change."""
        return self.given or self.installed

    @property
    def available(self) -> frozenset[str]:
        """Return the keys on the host after the change."""
        return (self.retained | self.given_old | {self.installed, self.given}) - {""}

    @property
    def missing(self) -> frozenset[str]:
        return self.needed - self.available


def objection(facts: KeyFacts) -> Optional[HaError]:
    """Return why nothing may be changed; None if the keys can be installed."""
    if not facts.key_file:
        return _without_key_file(facts)
    if not facts.current:
        return _no_key(facts)
    blocking = facts.missing if facts.missing == facts.needed else facts.missing & facts.needed_by_archiver
    if blocking:
        return HaError(
            "stored_key_wrong",
            f"the backups in {facts.directory} need key {_listed(blocking)}, but the vault and this host have only"
            f" {_listed(facts.available)}; no key was changed",
            evidence={"missing_keys": sorted(blocking), "given": facts.current},
            next_step="Fetch the key that the backups were encrypted with. Set it as mysql_ha_backup_key, or add it to"
            f" mysql_ha_backup_old_keys, and {_AGAIN}. {_IF_LOST}",
        )
    # A key that was installed by mistake on a rebuilt host opens nothing, and need not be put into the vault.
    by_mistake = facts.given in facts.needed and facts.installed not in facts.needed
    if facts.installed not in {"", facts.current, *facts.given_old} and not by_mistake:
        return HaError(
            "stored_key_differs",
            f"{facts.key_file} holds key {facts.installed}, but mysql_ha_backup_key is key {facts.given}; no key was"
            " changed",
            evidence={"installed": facts.installed, "given": facts.given},
            next_step="To keep the installed key, set mysql_ha_backup_key to the content of that file. To rotate the"
            f" key, add that content to the list mysql_ha_backup_old_keys in the vault. Then {_AGAIN}.",
        )
    return None


def _without_key_file(facts: KeyFacts) -> Optional[HaError]:
    if facts.given or facts.given_old:
        why = "a key is set in the vault"
    elif facts.needed_by_archiver:
        why = f"the binlog in {facts.directory} is encrypted with key {_listed(facts.needed_by_archiver)}"
    else:
        return None
    return HaError(
        "stored_key_missing",
        f"{why}, but backup_key_file is not set",
        evidence={"missing_keys": sorted(facts.missing)},
        next_step="Set mysql_ha_backup_key in the vault and remove an empty backup_key_file from the inventory, or set"
        f" backup_key_file to the path of an existing key file. Then {_AGAIN}. Unencrypted backups need a repository of"
        " their own (mysql_ha_backup_directory).",
    )


def _no_key(facts: KeyFacts) -> HaError:
    message = f"the key file {facts.key_file} does not exist"
    if facts.needed:
        message += f", and the backups in {facts.directory} are encrypted with key {_listed(facts.needed)}"
        next_step = (
            "A new key cannot open them. Fetch the key from where you keep its copy, set it as mysql_ha_backup_key in"
            f" the vault, and {_AGAIN}. {_IF_LOST}"
        )
    else:
        parent = shlex.quote(facts.key_file.rpartition("/")[0] or "/")
        next_step = (
            "Set mysql_ha_backup_key in the vault: to the existing key if this cluster has encrypted backups off-site,"
            " and otherwise to the output of openssl rand -base64 32. Or create a first key as root on this host, and"
            f" keep a copy apart from the backups: mkdir -p {parent} && (umask 077; set -C; openssl rand -base64 32 >"
            f" {shlex.quote(facts.key_file)}). Then {_AGAIN}."
        )
    evidence = {"path": facts.key_file, "missing_keys": sorted(facts.missing)}
    return HaError("stored_key_missing", message, evidence=evidence, next_step=next_step)


def _listed(identifiers: frozenset[str]) -> str:
    return ", ".join(sorted(identifiers))
