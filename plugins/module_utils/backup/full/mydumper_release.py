# SPDX-License-Identifier: BSD-2-Clause
"""What differs between the supported releases of mydumper: 0.10, which Debian ships, and 1.0.1 or later. Pure.

The releases in between change their locking, options and file names several times, and are refused.
"""

from __future__ import annotations

import dataclasses
import re
from typing import Collection, Iterable, Optional, Sequence

from ...server.dialect import version_tuple

SUPPORTED = "0.10, and 1.0.1 or later"
_SESSION = {"sql_quote_show_create": 1, "max_execution_time": 0, "sql_select_limit": (1 << 64) - 1}
"""Otherwise mydumper would inherit the server's global settings and could write a dump that cannot be loaded."""
_KEPT_NAME = re.compile(r"(?!mydumper_)[A-Za-z0-9_ -]+")
_SUB_PART = re.compile(r"(?P<schema>[^.]+)\.(?P<table>[^.]+)\.(?P<part>\d{5,})(?P<sub_part>\.\d{5,})?\.sql")


@dataclasses.dataclass(frozen=True)
class Release:
    """How to run a release under the collection's own locks.

    :param options: the groups of its option file besides ``[client]``. They set the format of EXPLAIN, because mydumper
        cannot read a row estimate from the tree format (the default in 9.7), and would split no table.
    :param begun: matches its log once it no longer needs commits to be blocked.
    :param verify_identity: the argument that makes it verify the server, if ``--ssl`` with a CA does not.
    :param omits_defaults: it omits columns with an expression default.
    :param renames: it names the files of a table or schema with an unusual name ``mydumper_N``.
    """

    arguments: tuple[str, ...]
    options: str
    begun: str
    verify_identity: str = "--ssl"
    omits_defaults: bool = True
    renames: bool = False

    def arguments_for(self, server_version: Sequence[int]) -> list[str]:
        return [argument.format(server=".".join(map(str, server_version))) for argument in self.arguments]

    def keeps_name(self, schema: str, table: str) -> bool:
        return not self.renames or all(_KEPT_NAME.fullmatch(name) for name in (schema, table))


_DEBIAN = Release(
    ("--no-locks",),
    "[mydumper]\n{login}init-command=SET sql_mode = 0, "
    + ", ".join(f"{name} = {value}" for name, value in _SESSION.items())
    + " /*!80032 , explain_format = TRADITIONAL */\n",
    # It writes nothing until all its threads have their snapshot.
    r"Thread \d+:? dumping",
)
_CURRENT = Release(
    # With NO_LOCK it would open no snapshot at all. It does not recognize the MySQL of a distribution by itself.
    ("--sync-thread-lock-mode=SAFE_NO_LOCK", "--skip-ddl-locks", "--server-version=mysql-{server}"),
    "[mydumper_session_variables]\nsql_mode='NO_AUTO_VALUE_ON_ZERO'\n"
    + "".join(f"{name}={value}\n" for name, value in _SESSION.items())
    + "explain_format=TRADITIONAL /*!80032\n",
    # It fails if the binlog position moves before this message.
    "Backup will be consistent",
    "--ssl-mode=VERIFY_IDENTITY",
    omits_defaults=False,
    renames=True,
)


def release_of(version: str) -> Optional[Release]:
    """Return how to run this version; None if it is not supported."""
    numbers = version_tuple(version)
    return _DEBIAN if numbers[:2] == (0, 10) else _CURRENT if numbers >= (1, 0, 1) else None


def numbered_sub_parts(names: Iterable[str], written_by_us: Collection[tuple[str, str]]) -> dict[str, str]:
    """Return a new name for each file ``schema.table.PART.SUB_PART.sql``: a backup's files have only one number."""
    files = [found for found in map(_SUB_PART.fullmatch, sorted(names)) if found]
    number = max((int(file["part"]) for file in files), default=0)
    split = (f for f in files if f["sub_part"] and (f["schema"], f"{f['table']}.{f['part']}") not in written_by_us)
    return {f[0]: f"{f['schema']}.{f['table']}.{part:05}.sql" for part, f in enumerate(split, number + 1)}
