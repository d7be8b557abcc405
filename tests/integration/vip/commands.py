# SPDX-License-Identifier: GPL-3.0-or-later
"""Run commands in a container through a persistent process, because ``docker exec`` costs more than most commands."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Sequence

_INSIDE = """
import json, subprocess, sys
for line in sys.stdin:
    command, given = json.loads(line)
    done = subprocess.run(["env", *command], input=given, capture_output=True, text=True, errors="replace")
    print(json.dumps([done.returncode, done.stdout, done.stderr]), flush=True)
"""


class Commands:
    """A thread-safe command runner."""

    def __init__(self, container: str) -> None:
        self._enter = ["docker", "exec", "-i", container, "python3", "-c", _INSIDE]
        self._idle: list[subprocess.Popen[str]] = []

    def run(self, command: Sequence[str], stdin: str) -> subprocess.CompletedProcess[str]:
        try:
            inside = self._idle.pop()
        except IndexError:
            inside = subprocess.Popen(self._enter, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        print(json.dumps([command, stdin]), file=inside.stdin, flush=True)
        answer = inside.stdout.readline()
        if not answer:
            inside.communicate()
            return subprocess.CompletedProcess(command, 1, "", "the container does not run")
        self._idle.append(inside)
        return subprocess.CompletedProcess(command, *json.loads(answer))

    def close(self) -> None:
        while self._idle:
            self._idle.pop().communicate()
