# SPDX-License-Identifier: BSD-2-Clause
"""Notice binlog files that were written between a stop of mysqld's unit and its next start.

A mysqld that was started in another way wrote them, with unknown settings. The record outlives a purge of those files.
A full disk must not prevent a start or a stop, so errors are ignored.
"""

from __future__ import annotations

import contextlib
import json
import os
import time
from typing import Any, Mapping

from ..files import durable_file
from ..server.option_files import parse_option_file, read
from ..server.stand_in import DIRECTORY

_FILE = "starts.json"


def file_number(name: str) -> int:
    return int(name.rpartition(".")[2])


def record_stop(directory: str = DIRECTORY) -> None:
    known = _load(directory)
    if known and "stopped" not in known:
        _save({**known, "stopped": {base: _last_number(base) for base in known["logs"]}}, directory)


def record_start(datadir: str, log_bin: str, directory: str = DIRECTORY) -> None:
    """Record a start of the unit, and the binlog files that were written since its last stop.

    :param log_bin: the base name of the binlog. The default name ``binlog`` is watched too, because a mysqld that is
        started without any settings uses it.
    """
    known, server_uuid = _load(directory), ""
    with contextlib.suppress(OSError):
        server_uuid = parse_option_file(read(os.path.join(datadir, "auto.cnf")), ("auto",)).get("server_uuid", "")
    known = known if known.get("server_uuid") == server_uuid else {}
    files = known.get("files", {})
    for base, last in known.get("stopped", {}).items():
        # The collection's own index can be missing at a stop, during a clone or a repair.
        if last or base != log_bin:
            files.update((f"{base}.{n:06d}", time.time()) for n in range(last + 1, _last_number(base) + 1))
    logs = [log_bin, os.path.normpath(os.path.join(datadir, "binlog"))]
    _save({"server_uuid": server_uuid, "logs": logs, "files": files}, directory)


def files_since(moment: float, server_uuid: str, directory: str = DIRECTORY) -> dict[str, float]:
    """Return the paths of the files that were noticed after that time, each with its time."""
    known = _load(directory)
    return {
        path: at for path, at in known.get("files", {}).items() if at > moment and known["server_uuid"] == server_uuid
    }


def _last_number(base: str) -> int:
    try:
        return file_number(read(f"{base}.index"))
    except (OSError, ValueError):
        return 0


def _load(directory: str) -> dict[str, Any]:
    return durable_file.read_json_or_empty(os.path.join(directory, _FILE))


def _save(record: Mapping[str, Any], directory: str) -> None:
    path = os.path.join(directory, _FILE)
    try:
        durable_file.make_directory(directory)
        durable_file.replace(path, json.dumps(record)).close()
    except OSError:
        # An outdated record would make a regular start look like another one.
        with contextlib.suppress(OSError):
            os.unlink(path)


if __name__ == "__main__":
    record_stop()
