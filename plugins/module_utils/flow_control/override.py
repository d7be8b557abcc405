# SPDX-License-Identifier: BSD-2-Clause
"""A temporary value for a numeric global variable, which another process can take back if this one dies."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
from typing import Callable

from ..errors import HaError
from ..files import atomic_json
from ..server.session import Session

_WITHIN = 2.0


@dataclasses.dataclass(frozen=True)
class Override:
    """A temporary override of one global variable.

    A file in ``directory`` holds the operator's value, and the values that replaced it.

    Any other value on the server is the operator's too: it was set in the meantime, or mysqld has restarted.
    """

    variable: str
    directory: str

    @property
    def _path(self) -> str:
        return os.path.join(self.directory, f"{self.variable}.json")

    @property
    def active(self) -> bool:
        return os.path.exists(self._path)

    def set(self, session: Session, wanted: Callable[[int], int]) -> None:
        """Set the variable to a function of the operator's value.

        :raises HaError: ``record_unwritable``, or a statement failed.
        """
        current = int(session.one(f"SELECT @@GLOBAL.{self.variable} AS value", within=_WITHIN)["value"])
        own = self._operators_value(current)
        value = wanted(own)
        if value != current:
            if value != own:
                self._record(own, [current, value])
            # If the operator has set another value since it was read, that stays, and the next call finds it.
            name = f"@@GLOBAL.{self.variable}"
            statement = f"SET GLOBAL {self.variable} = CAST(IF({name} = %s, %s, {name}) AS UNSIGNED)"
            session.execute(statement, (current, value), within=_WITHIN)
        if value == own:
            with contextlib.suppress(FileNotFoundError):
                os.unlink(self._path)

    def restore(self, session: Callable[[], Session]) -> None:
        """Set the operator's value again. Connect only if it was replaced."""
        if self.active:
            self.set(session(), lambda own: own)

    def _operators_value(self, current: int) -> int:
        with contextlib.suppress(OSError, KeyError, TypeError, ValueError), open(self._path, "rb") as file:
            record = json.load(file)
            return int(record["own"]) if current in record["temporary"] else current
        return current

    def _record(self, own: int, temporary: list[int]) -> None:
        try:
            os.makedirs(self.directory, exist_ok=True)
            values = {"own": own, "temporary": temporary}
            atomic_json.write(self._path, values, temporary=f"{self._path}.new", mode=0o600)
        except OSError as error:
            raise HaError(
                "record_unwritable",
                f"cannot write {self._path}: {error.strerror or error}",
                evidence={"path": self._path, "errno": error.errno},
                next_step="Free space on that file system. Until then, flow control is off.",
            ) from error
