"""Run the drill programs (roles/drill/files) on this machine. Each reads a config file and writes JSON lines."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from lab.config import CHECKOUT

FILES = CHECKOUT / "roles" / "drill" / "files"
_STOP_SECONDS = 15.0


class Program:
    """A drill program, run from ``start()`` to ``stop()``. Its output can be read during and after the run.

    :param output: the configuration key that names the output file.
    :param prefix: a wrapper command, such as one that enters a network namespace.
    :param script: the path of the program, if it is not one of the drill's.
    """

    def __init__(
        self,
        name: str,
        directory: Path,
        config: Mapping[str, Any],
        *,
        output: str,
        prefix: Sequence[str] = (),
        script: Path | None = None,
    ) -> None:
        self.name = name
        self.directory = directory
        self.lines_file = directory / f"{name}.jsonl"
        self._config_file = directory / f"{name}.json"
        self._config = {**config, output: str(self.lines_file)}
        self._prefix = prefix
        self._script = script or FILES / f"{name}.py"
        self._process: subprocess.Popen[bytes] | None = None
        self._read_to = 0

    def start(self) -> None:
        descriptor = os.open(self._config_file, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
        with os.fdopen(descriptor, "w") as file:
            json.dump(self._config, file)
        command = [*self._prefix, sys.executable, str(self._script), "--config", str(self._config_file)]
        with (self.directory / f"{self.name}.stderr").open("w") as errors:
            self._process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stderr=errors)

    def stop(self) -> None:
        """Terminate the program and wait for it; kill it on timeout. Idempotent."""
        if self._process is None:
            return
        self._process.send_signal(signal.SIGTERM)
        try:
            self._process.wait(_STOP_SECONDS)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
        self._process = None
        self._config_file.unlink(missing_ok=True)  # it holds a password

    @property
    def ended(self) -> bool:
        """Whether the program is not running. It should never exit by itself."""
        return self._process is None or self._process.poll() is not None

    def new_lines(self) -> list[dict[str, Any]]:
        """Return the complete lines written since the previous call."""
        if not self.lines_file.exists():
            return []
        with self.lines_file.open("rb") as file:
            file.seek(self._read_to)
            whole, newline, _rest = file.read().rpartition(b"\n")
        self._read_to += len(whole) + len(newline)
        return [json.loads(text) for text in whole.splitlines()]
