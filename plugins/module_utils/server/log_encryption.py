# SPDX-License-Identifier: BSD-2-Clause
"""What a server with ``binlog_encryption`` needs on its host, and the audit's warnings if it is missing."""

from __future__ import annotations

import os
from typing import Iterator, Mapping

from . import keyring, option_files
from .session import Session

KEY_PROGRAM = "/etc/lossless-mysql-ha/binlog-key"
"""Optional. Prints, in hexadecimal, the master key whose ID is its argument."""
OPTION_FILES = option_files.FIRST_FILES


def server_options() -> Mapping[str, str]:
    """Return what the option files give mysqld at its next start."""
    return dict(option for path in OPTION_FILES for option in option_files.read_server_options(path).items())


def encryption_findings(session: Session, *, within: float) -> Iterator[tuple[str, str]]:
    """Yield the code and text of each warning about the local server."""
    if not session.one("SELECT @@GLOBAL.binlog_encryption AS encrypts", within=within)["encrypts"]:
        return
    # The running value says nothing: SET PERSIST takes effect only after crash recovery.
    if server_options().get("source_verify_checksum", "OFF").upper() not in ("", "1", "ON", "TRUE"):
        yield (
            "binlog_recovery_unverified",
            "its binlog is encrypted, and no option file enables source_verify_checksum, so crash recovery may count a"
            " torn transaction as executed. Set it to true in server_settings, and run site; SET PERSIST is not enough",
        )
    active = [row["name"] for row in session.query(keyring.ACTIVE, within=within)]
    if keyring.COMPONENT not in active and not os.path.exists(KEY_PROGRAM):
        yield (
            "binlog_key_unavailable",
            "only mysqld can decrypt its logs, so after a crash it is cloned instead of rewound, and counts in a"
            f" failover only once it has caught up. Install {KEY_PROGRAM} (docs/encrypted-binlogs.md)",
        )
