"""The replay server: it starts empty and applies each binlog file of the first server once, as it is on disk."""

from __future__ import annotations

import shlex
from collections.abc import Sequence

from harness.side_server import Server
from lab.errors import LabError

_PACKET = "--max-allowed-packet=1G"


class Replay:
    """Incremental replay: a file replayed in one round is not replayed in the next."""

    def __init__(self, source: Server, target: Server) -> None:
        self._source = source
        self._target = target
        self._done: set[str] = set()

    def take(self) -> list[str]:
        """Replay the new closed files: all but the last, which the running server has just opened.

        :returns: error messages.
        """
        new = [path for path in self._source.indexed()[:-1] if path.name not in self._done]
        if not new:
            return []
        self._done |= {path.name for path in new}
        names = " ".join(shlex.quote(self._source.inside(path)) for path in new)
        # The client's own commands are off by default; DELIMITER is one of them. A comment is a statement to MySQL 8.4,
        # and none may stand within CREATE TABLE ... SELECT.
        command = (
            f"set -o pipefail; mysqlbinlog --no-defaults --verify-binlog-checksum {names}"
            f" | mysql --no-defaults --loose-commands --skip-comments {_PACKET} --binary-mode"
            f" -u root -S {self._target.socket}"
        )
        try:
            self._target.shell(command)
        except LabError as error:
            return [f"cannot replay the binlog: {error}"]
        return []

    @property
    def files(self) -> Sequence[str]:
        return sorted(self._done)
