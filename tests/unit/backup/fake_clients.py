# SPDX-License-Identifier: GPL-3.0-or-later
"""Fake ``mysqlbinlog`` and ``mysql`` programs that read a directory instead of a server.

Run it under either name. The directory has the server's binlog files and ``answers.json``, which maps words of a
statement to its rows or error. ``refuses`` is an error that ends the binlog dump; with ``deaf``, nothing more is sent.
"""

from __future__ import annotations

import json
import signal
import sys
import time
import zlib
from collections.abc import Sequence
from pathlib import Path
from typing import Any, BinaryIO

MAGIC = b"\xfebin"


def install(place: Path, server: Path, version: str = "Ver 8.4.2 for Linux on x86_64") -> str:
    """:returns: the path of ``mysqlbinlog``."""
    place.mkdir(exist_ok=True)
    for name in ("mysqlbinlog", "mysql"):
        program = place / name
        program.write_text(f'#!/bin/sh\nexec {sys.executable} -SE {__file__} {name} {server} "{version}" "$@"\n')
        program.chmod(0o755)
    return str(place / "mysqlbinlog")


def _login(options: Sequence[str]) -> None:
    """Read the login as both programs do, and reject a wrong one."""
    (path,) = (each.partition("=")[2] for each in options if each.startswith("--defaults-file="))
    if 'password="right\'%s"' not in Path(path).read_text(encoding="utf-8"):
        sys.exit("ERROR 1045 (28000): Access denied for user 'stream'@'localhost' (using password: YES)")


def _answers(server: Path) -> dict[str, Any]:
    return dict(json.loads((server / "answers.json").read_text(encoding="utf-8")))


def _mysql(server: Path) -> None:
    statement = ""
    for line in sys.stdin:
        statement += line
        if not line.endswith(";\n"):
            continue
        asked, statement = statement, ""
        rows: Any = next((rows for words, rows in _answers(server).items() if words in asked), [])
        if " AS end_" in asked:
            rows = [{asked.split()[-1].rstrip(";"): asked.split()[1].strip("'")}]
        if isinstance(rows, str):
            sys.exit(f"ERROR {rows}")
        for row in rows[:1]:
            print("\t".join(row))
        for row in rows:
            print("\t".join(row.values()))
        sys.stdout.flush()


def _mysqlbinlog(server: Path, options: Sequence[str]) -> None:
    given = dict(each.removeprefix("--").split("=", 1) for each in options[:-1] if "=" in each)
    if not {"--raw", "--stop-never", "--read-from-remote-source=BINLOG-DUMP-NON-GTIDS"} <= set(options):
        sys.exit(f"ERROR: unknown way to be asked: {options}")
    name, start = options[-1], int(given["start-position"])
    while True:
        with open(given["result-file"] + name, "wb") as out:
            _copy(server, name, start, out)
        names = sorted(path.name for path in server.glob("binlog.*"))
        name, start = names[names.index(name) + 1], len(MAGIC)


def _copy(server: Path, name: str, start: int, out: BinaryIO) -> None:
    """Copy a growing file: its Format_description event, then everything from ``start``. Flush each event."""
    at = len(MAGIC)
    out.write(MAGIC)
    while True:
        over = any(path.name > name for path in server.glob("binlog.*"))
        data = (server / name).read_bytes()
        while at + 19 <= len(data):
            end = at + int.from_bytes(data[at + 9 : at + 13], "little")
            event = data[at:end]
            if at == len(MAGIC) < start:
                event = event[:13] + bytes(4) + event[17:-4]
                event += zlib.crc32(event).to_bytes(4, "little")
                out.write(event)
            elif at >= start:
                out.write(event)
            out.flush()
            at = end
        if over:
            return
        answers = _answers(server)
        if answers.get("refuses"):
            sys.exit(f"ERROR: Got error reading packet from server: {answers['refuses']}")
        if answers.get("deaf"):
            signal.pause()
        time.sleep(0.005)


def main(name: str, server: str, version: str, *options: str) -> None:
    if "--version" in options:
        print(f"{name}  {version}")
        return
    _login(options)
    if name == "mysql":
        _mysql(Path(server))
    else:
        _mysqlbinlog(Path(server), options)


if __name__ == "__main__":
    main(*sys.argv[1:])
