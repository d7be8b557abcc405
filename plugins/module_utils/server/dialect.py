# SPDX-License-Identifier: BSD-2-Clause
"""All differences between MySQL versions in names and behaviour. Pure.

The collection requires 8.0.26, the first version with source/replica names for system variables, semi-sync plugins and
statements, so few differences remain. Where possible they are probed, not looked up by version.
``tests/unit/server/answers`` holds recorded responses of each series.

Sources: MySQL reference manuals 8.0, 8.4, 9.x (replication statements, server variables, CLONE, utf8mb3).
"""

from __future__ import annotations

import dataclasses
import re
from typing import Mapping, Optional

OLDEST = (8, 0, 26)

SUPER_READ_ONLY = "(@@GLOBAL.super_read_only AND @@GLOBAL.read_only)"
"""SQL expression for whether ``super_read_only`` is in effect. While ``SET GLOBAL super_read_only = ON`` waits for
commits, the variable already reads ON, and only read_only shows the true state (seen on 9.7.4).
"""

SHOW_GENERATED_KEYS = "show_gipk_in_create_table_and_information_schema"
"""Session variable (8.0.30 and later) without which the server hides generated invisible primary keys."""


RETRY_FOREVER = 4294967295
"""SOURCE_RETRY_COUNT for a receiver that retries forever. 0 means that only from 9.7; in earlier versions it stops the
receiver at the second consecutive failure.
"""


def version_tuple(version: str) -> tuple[int, ...]:
    """Parse ``"8.0.36-28-log"`` as ``(8, 0, 36)``. Return an empty tuple if there is no version number."""
    match = re.match(r"(\d+)\.(\d+)\.(\d+)", version)
    return tuple(int(part) for part in match.groups()) if match else ()


def unsupported(version: str, comment: str) -> Optional[str]:
    """Return why this server is not supported, or ``None``."""
    if "mariadb" in version.lower() or "mariadb" in comment.lower():
        return f"this is MariaDB ({version}), whose replication is incompatible; the collection supports only MySQL"
    numbers = version_tuple(version)
    if not numbers:
        return f"cannot parse the server version {version!r}"
    if numbers < OLDEST:
        return f"this is MySQL {version}; the collection supports 8.0.26 and later"
    return None


def receiver_gives_up(version: str, retry_count: int) -> bool:
    """Return whether a receiver with this SOURCE_RETRY_COUNT eventually stops during a long outage of its source."""
    if retry_count == 0:
        return version_tuple(version) < (9, 7, 0)
    return retry_count < RETRY_FOREVER


MAX_COPIES = 2
"""The most replicas that MySQL guarantees to have a commit, however many it waits for.

The source keeps the last k - 1 acknowledgements. When another arrives, it should release the commits up to the smallest
of the k, but takes any that is smaller than the new one (``AckContainer::minAck``; mysql/mysql-server pull request
509). Only those two replicas are then certain to have them.
"""

MAX_BINLOG_NUMBER = 999_999
"""The highest binlog number with six digits."""


def log_number(binary_log: str) -> int:
    """Return the number of a binlog name such as ``binlog.000007``, or 0 if it has none."""
    number = binary_log.rpartition(".")[2]
    return int(number) if number.isdigit() else 0


def has_binlog_number_bug(version: str) -> bool:
    """Return whether semi-sync in this version stops waiting once the binlog number exceeds 999999.

    Affected versions compare file names as strings. ``binlog.1000000`` sorts before ``binlog.999999``, so everything
    written to it counts as acknowledged, while the semi-sync status looks healthy (seen on 8.0.33, 8.4.2, 9.0.1 and
    9.3.0). From 8.4.8 and 9.5.0 the length is compared first. The behaviour of 9.4 is unknown.
    """
    numbers = version_tuple(version)
    return not ((8, 4, 8) <= numbers < (8, 5) or numbers >= (9, 5))


def charset_name(name: str) -> str:
    """Normalise a character set or collation name from information_schema to the name in newer versions.

    The character set is ``utf8`` up to 8.0.28, and a collation is ``utf8_bin`` up to 8.0.29; later versions report
    ``utf8mb3`` and ``utf8mb3_bin``. In statements, every version accepts the new names, and the old ones as aliases.
    """
    return f"utf8mb3{name[4:]}" if name == "utf8" or name.startswith("utf8_") else name


@dataclasses.dataclass(frozen=True)
class Dialect:
    """The version-specific names and statements of one server.

    ``semi_sync_generation``: ``source`` for rpl_semi_sync_source/replica, ``master`` for the old plugins, or an empty
    string if no plugin is installed.
    """

    version: tuple[int, ...]
    semi_sync_generation: str = "source"

    @property
    def binary_log_status(self) -> str:
        return "SHOW BINARY LOG STATUS" if self.version >= (8, 2, 0) else "SHOW MASTER STATUS"

    @property
    def set_definer_privilege(self) -> str:
        """Return the privilege for keeping another definer, as in ALTER EVENT (8.4 removed SET_USER_ID)."""
        return "SET_ANY_DEFINER" if self.version >= (8, 2, 0) else "SET_USER_ID"

    def semi_sync_variable(self, name: str) -> str:
        """Translate a new-style name, such as ``rpl_semi_sync_source_enabled``, to the name on this server."""
        if self.semi_sync_generation != "master":
            return name
        return (
            name.replace("_no_replica", "_no_slave")
            .replace("_for_replica_count", "_for_slave_count")
            .replace("semi_sync_source", "semi_sync_master")
            .replace("semi_sync_replica", "semi_sync_slave")
        )

    def clone_compatible(self, donor: tuple[int, ...]) -> bool:
        """Return whether the manual supports CLONE from a donor of the given version to this version.

        Reference manual, "Remote Cloning Prerequisites": the same series from 8.4, and within 8.0 from 8.0.37. Earlier
        versions must be identical.
        """
        if self.version[:2] != donor[:2]:
            return False
        if self.version[:2] == (8, 0) and min(self.version, donor) < (8, 0, 37):
            return self.version == donor
        return True


def probe(version: str, variables: Mapping[str, str]) -> Dialect:
    """Determine a server's dialect from its version and its variable names."""
    names = variables.keys()
    generation = ""
    if any(name.startswith(("rpl_semi_sync_source_", "rpl_semi_sync_replica_")) for name in names):
        generation = "source"
    elif any(name.startswith(("rpl_semi_sync_master_", "rpl_semi_sync_slave_")) for name in names):
        generation = "master"
    return Dialect(version_tuple(version), generation)
