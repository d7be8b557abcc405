# SPDX-License-Identifier: BSD-2-Clause
"""Log output of the services, for the systemd journal: one line for each record, flushed at once.

The loggers are not part of the ``logging`` hierarchy, so the configuration of the root logger does not affect them.
"""

from __future__ import annotations

import atexit
import contextlib
import logging
import os
import queue
import sys
import threading
from typing import Callable, Optional, TextIO

INFO, WARNING, ERROR = 6, 4, 3
"""Syslog priorities. journald reads them from a line prefix such as ``<6>``."""

_LEVELS = {INFO: logging.INFO, WARNING: logging.WARNING, ERROR: logging.ERROR}

Stream = Callable[[], Optional[TextIO]]
"""Returns the current standard stream; None if the process was started without it."""


class _LineHandler(logging.Handler):
    """Writes each record as one line, and drops a line that cannot be written.

    ``logging.StreamHandler`` is not suitable: it catches every exception, including the ``HaError`` that the SIGTERM
    handler of a backup raises in whatever code is running.
    """

    def __init__(self, stream: Stream) -> None:
        super().__init__()
        self._stream = stream

    def handle(self, record: logging.LogRecord) -> bool:
        """Emit without the handler's lock, which an exception from a signal handler could leave held."""
        self.emit(record)
        return True

    def emit(self, record: logging.LogRecord) -> None:
        stream = self._stream()
        if stream is None:
            return
        line = " ".join(self.format(record).splitlines())
        # A log failure must not end the keeper, the stop guard or the pre-start check halfway through its work.
        with contextlib.suppress(OSError):
            try:
                stream.write(f"{line}\n")
                stream.flush()
            except ConnectionError:
                _discard_output(stream)


class BackgroundHandler(logging.Handler):
    """Writes to a file descriptor in a thread. While that blocks, lines beyond ``capacity`` are counted and dropped."""

    def __init__(self, descriptor: int, capacity: int = 10_000) -> None:
        super().__init__()
        self._descriptor, self._capacity, self._dropped = descriptor, capacity, 0
        self._lines: queue.SimpleQueue[Optional[str]] = queue.SimpleQueue()
        self._thread = threading.Thread(target=self._write, name="log", daemon=True)
        self._thread.start()

    def emit(self, record: logging.LogRecord) -> None:
        if self._lines.qsize() >= self._capacity:
            self._dropped += 1
            return
        if self._dropped:
            self._lines.put(f"<{WARNING}>{self._dropped} lines were dropped while the log was blocked")
            self._dropped = 0
        self._lines.put(" ".join(self.format(record).splitlines()))

    def finish(self) -> None:
        """Wait up to a second for the remaining lines."""
        self._lines.put(None)
        self._thread.join(1.0)

    def _write(self) -> None:
        for line in iter(self._lines.get, None):
            # Not through sys.stderr, whose lock a blocked thread would keep from the exiting interpreter.
            data = f"{line}\n".encode(errors="backslashreplace")
            with contextlib.suppress(OSError):
                while data:
                    data = data[os.write(self._descriptor, data) :]


def _discard_output(stream: TextIO) -> None:
    """Redirect a stream that has no reader to /dev/null. Otherwise the flush at exit fails, with exit code 120."""
    with open(os.devnull, "wb") as null:
        os.dup2(null.fileno(), stream.fileno())


def _logger(line_format: str, stream: Stream) -> logging.Logger:
    handler = _LineHandler(stream)
    handler.setFormatter(logging.Formatter(line_format))
    logger = logging.Logger("lossless-mysql-ha")
    logger.addHandler(handler)
    return logger


_WITH_PRIORITY = _logger("<%(priority)d>%(message)s", lambda: sys.stderr)
_PLAIN = _logger("%(message)s", lambda: sys.stderr)


def log(priority: int, text: str) -> None:
    """Log a line to stderr, with the prefix of a syslog priority."""
    _WITH_PRIORITY.log(_LEVELS.get(priority, logging.INFO), text, extra={"priority": priority})


def write_in_background() -> None:
    """Write the log in the background from now on, so that ``log`` never blocks.

    journald stops reading when its disk hangs.
    """
    (direct,), handler = _WITH_PRIORITY.handlers, BackgroundHandler(2)
    handler.setFormatter(direct.formatter)
    _WITH_PRIORITY.handlers = [handler]
    atexit.register(handler.finish)


def log_plain(text: str) -> None:
    """Log a line to stderr without a prefix, with each run of whitespace reduced to one space."""
    log_escaped(" ".join(text.split()))


def log_escaped(text: str) -> None:
    """Log a line that the caller has already escaped to stderr, without a prefix and with its spaces intact."""
    _PLAIN.info(text)


def stdout_log(program: str) -> Callable[[str], None]:
    """Return a function that logs a line to stdout with the program's name, to set it apart from mysqld's lines."""
    logger = _logger(f"lossless-mysql-ha {program}: %(message)s", lambda: sys.stdout)

    def log_line(text: str) -> None:
        logger.info(text)

    return log_line
