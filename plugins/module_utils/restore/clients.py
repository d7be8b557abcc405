# SPDX-License-Identifier: BSD-2-Clause
"""Run MySQL client programs against a restored copy. Each is killed when this process exits or an error occurs."""

from __future__ import annotations

import concurrent.futures
import contextlib
import os
import subprocess
import tempfile
import threading
from typing import IO, Iterable, Iterator, Optional, Sequence, Union

from ..backup.programs import die_with_parent, environment, find
from ..errors import HaError

_MAX_ERROR_LINES = 5
"""Number of stderr lines included in an error."""
_FIX = "Fix the error that the program reports, then restore again. Only the copy was modified."

Stdio = Union[int, IO[bytes], None]


def mysql_command(socket: str, options: str = "") -> list[str]:
    """Return the mysql command line, in binary mode. It connects only to ``socket``, whatever option files specify.

    :param options: option file with the credentials; empty to connect as root.
    """
    login = [f"--defaults-file={options}"] if options else ["--no-defaults", "--user=root"]
    connection = ["--protocol=SOCKET", "--host=localhost", f"--socket={socket}", "--default-character-set=utf8mb4"]
    return [
        find("mysql"),
        *login,
        *connection,
        "--binary-mode",
        "--comments",
        "--loose-commands",
        "--max-allowed-packet=1G",
    ]


class Client:
    """A running client program."""

    def __init__(self, path: str, process: subprocess.Popen[bytes], stderr: IO[bytes]) -> None:
        self._path = path
        self.process = process
        self._stderr = stderr

    def stderr_lines(self) -> list[str]:
        """Return the program's stderr lines. Call it after the program has exited."""
        self._stderr.seek(0)
        return self._stderr.read().decode(errors="replace").splitlines()

    def check(self, next_step: str = _FIX) -> None:
        """Check the exit status.

        :raises HaError: ``restore_program_failed``: the program exited with a nonzero status.
        """
        code = self.process.poll()
        if code:
            stderr = self.stderr_lines()[-_MAX_ERROR_LINES:]
            raise HaError(
                "restore_program_failed",
                f"{os.path.basename(self._path)} failed ({code}): {' '.join(stderr)}",
                evidence={"program": self._path, "exit": code, "said": stderr},
                next_step=next_step,
            )


@contextlib.contextmanager
def running(
    command: Sequence[str], stdin: Stdio = subprocess.DEVNULL, out: Stdio = subprocess.DEVNULL
) -> Iterator[Client]:
    """Start a program, and kill it when the context exits. ``given`` and ``out`` are its stdin and stdout."""
    with tempfile.TemporaryFile() as stderr:
        # pylint: disable-next=ansible-bad-function
        process = subprocess.Popen(
            command,
            stdin=stdin,
            stdout=out,
            stderr=stderr,
            env=environment(),
            preexec_fn=die_with_parent,  # noqa: PLW1509 - one call, of a library that is loaded
        )
        try:
            yield Client(command[0], process, stderr)
        finally:
            process.kill()
            process.wait()
            for pipe in filter(None, (process.stdin, process.stdout)):
                with contextlib.suppress(BrokenPipeError):
                    pipe.close()


def feed(command: Sequence[str], pieces: Iterable[bytes] = (), *, may_fail: bool = False) -> list[str]:
    """Run a program to completion with ``pieces`` as its input.

    :returns: its stderr lines.
    :raises HaError: ``restore_program_failed``; any error raised by ``pieces``.
    """
    with running(command, subprocess.PIPE) as client:
        _write_and_wait(client, pieces)
        if not may_fail:
            client.check()
        return client.stderr_lines()


def feed_in_parallel(command: Sequence[str], scripts: Iterable[Iterable[bytes]], programs: int) -> None:
    """Run several copies of a program, each of which takes the next script. All are killed when one fails.

    :raises HaError: as ``feed``.
    """
    remaining, lock = iter(scripts), threading.Lock()

    def next_script() -> Optional[Iterable[bytes]]:
        with lock:
            return next(remaining, None)

    def work(client: Client) -> None:
        _write_and_wait(client, (piece for script in iter(next_script, None) for piece in script))
        client.check()

    with contextlib.ExitStack() as stack:
        started = [stack.enter_context(running(command, subprocess.PIPE)) for _each in range(programs)]
        with concurrent.futures.ThreadPoolExecutor(programs) as pool:
            try:
                for each in concurrent.futures.as_completed([pool.submit(work, client) for client in started]):
                    each.result()
            finally:
                for client in started:
                    client.process.kill()


def _write_and_wait(client: Client, pieces: Iterable[bytes]) -> None:
    stdin = client.process.stdin
    if stdin is None:
        raise AssertionError("stdin was opened as a pipe")
    # A broken pipe means that the program has exited; its stderr gives the cause.
    with contextlib.suppress(BrokenPipeError):
        stdin.writelines(pieces)
        stdin.close()
    client.process.wait()
