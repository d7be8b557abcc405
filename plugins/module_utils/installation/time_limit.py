# SPDX-License-Identifier: BSD-2-Clause
"""Read a source of a support bundle in a child process, which can be abandoned.

A thread would not do: while it waits for a disk that hangs, its process cannot exit.
"""

from __future__ import annotations

import contextlib
import os
import select
import signal
from typing import Callable, Iterable, NoReturn

from ..errors import HaError
from ..server.deadline import Deadline
from . import redaction

Source = Callable[[], Iterable[str]]


def read_within(source: Source, within: float) -> list[str]:
    """Return the lines that the source has produced in time. If it failed or hung, a last line says so."""
    reader, writer = os.pipe()
    child = os.fork()
    if not child:
        _send(source, writer)
    os.close(writer)
    deadline, pieces = Deadline(within), []
    with open(reader, "rb", buffering=0) as pipe:
        while not deadline.over and select.select([pipe], [], [], deadline.left)[0]:
            pieces.append(pipe.read(1 << 16))
            if not pieces[-1]:
                status = os.waitpid(child, 0)[1]
                return _split(pieces) + ["not available: the reader has crashed"] * bool(status)
    # The child first: it may not have made its process group yet.
    os.kill(child, signal.SIGKILL)
    with contextlib.suppress(ProcessLookupError):
        os.killpg(child, signal.SIGKILL)
    return [*_split(pieces), f"not available: no answer within {within:.0f} s"]


def _split(pieces: list[bytes]) -> list[str]:
    return b"".join(pieces).decode(errors="replace").split("\n")[:-1]


def _send(source: Source, writer: int) -> NoReturn:
    status = 1
    try:
        os.setsid()
        # Otherwise Ansible would wait for an abandoned child to close the module's output.
        for number in range(3):
            os.dup2(os.open(os.devnull, os.O_RDWR), number)
        with open(writer, "w", buffering=1, encoding="utf-8", errors="replace") as pipe:
            try:
                for line in source():
                    pipe.write(f"{line}\n")
            except (HaError, OSError, ValueError) as error:
                pipe.write(f"not available: {redaction.text(str(error))}\n")
        status = 0
    finally:
        os._exit(status)
