"""Runs ``binlog_client.py``, and reads its log."""

from __future__ import annotations

import itertools
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from harness import binlog_client
from harness.program import Program

_SERVER_IDS = itertools.count(4242)


class Reader:
    """``with Reader(...)`` reads a server's binlog. ``connect``: the arguments for PyMySQL."""

    def __init__(
        self,
        connect: Mapping[str, Any],
        *variables: str,
        acknowledges: bool = False,
        retry: float | None = None,
        prefix: Sequence[str] = (),
    ) -> None:
        config = {"connect": connect, "variables": variables, "acknowledges": acknowledges, "retry": retry}
        self._directory = tempfile.TemporaryDirectory(prefix="cdc-")
        self._program = Program(
            "cdc",
            Path(self._directory.name),
            {**config, "server_id": next(_SERVER_IDS)},
            output="log",
            prefix=prefix,
            script=Path(binlog_client.__file__),
        )
        self._lines: list[dict[str, Any]] = []

    def __enter__(self) -> Reader:
        self._program.start()
        return self

    def __exit__(self, *_exception: object) -> None:
        self._program.stop()
        self._directory.cleanup()

    def __repr__(self) -> str:
        return f"Reader({self._log()[-4:]} {Path(self._directory.name, 'cdc.stderr').read_text()[-500:]})"

    def _log(self) -> list[dict[str, Any]]:
        self._lines += self._program.new_lines()
        return self._lines

    @property
    def reading(self) -> bool:
        return bool(self._log()) and self._lines[-1]["event"] == "reading"

    @property
    def durations(self) -> list[float]:
        """The seconds for which each connection read before it was ended."""
        return [
            end["at"] - start["at"] for start, end in itertools.pairwise(self._log()) if start["event"] == "reading"
        ]
