"""Large transactions alongside the small ones of a run, started one at a time, each by its own client."""

from __future__ import annotations

import json
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from drills import judge
from drills.errors import DrillError
from drills.large_client import TABLE
from drills.steps import Large
from harness.access import Access
from harness.program import Program

__all__ = ["MEGABYTES", "TABLE", "LargeTransactions"]

MEGABYTES = 1024
_SCRIPT = Path(__file__).with_name("large_client.py")
_ENDS = ("acknowledged", "unknown")


class LargeTransactions:
    """The large transactions of one run. ``prefix``: a command that runs a program in the application's network."""

    def __init__(self, reach: Access, directory: Path, prefix: Sequence[str], megabytes: int) -> None:
        self._reach = reach
        self._directory = directory
        self._prefix = prefix
        self._megabytes = megabytes
        self._clients: list[Program] = []
        self._notes: dict[str, list[dict[str, Any]]] = {}

    def go(self, step: Large, small: Path) -> list[Any]:
        """Start a large transaction and wait until it reaches the state that the step names.

        :param small: the log of the small clients.
        :returns: findings.
        :raises DrillError: it did not reach that state.
        """
        batch = f"{self._directory.name}-{int(time.time())}"
        config = {
            "address": self._reach.write_endpoint.address,
            "port": self._reach.write_endpoint.port,
            "user": self._reach.writer.user,
            "password": self._reach.writer.password,
            "tls_ca": self._reach.ca,
            "megabytes": self._megabytes,
            "batch": batch,
        }
        name = f"large-{len(self._clients) + 1}"
        client = Program(name, self._directory, config, output="notes", prefix=self._prefix, script=_SCRIPT)
        self._clients.append(client)
        client.start()
        ends = time.monotonic() + step.within
        while True:
            notes = self._notes.setdefault(batch, [])
            notes += client.new_lines()
            states = [note["what"] for note in notes]
            if step.until in states or "unknown" in states:
                break
            if time.monotonic() > ends or client.ended:
                raise DrillError(f"a large transaction is not {step.until}: {', '.join(states) or 'no output'}")
            time.sleep(0.02)
        if step.until != "acknowledged":
            return []
        evidence = f"{states[-1]} after {notes[-1]['at'] - notes[0]['at']:.1f} s {notes[-1]['error']}".rstrip()
        lines = [json.loads(line) for line in small.read_text().splitlines() if line.endswith("}")]
        return [
            judge.Finding("large_transaction_acknowledged", states[-1] == "acknowledged", evidence),
            judge.no_session_ended(lines, notes[0]["at"], notes[-1]["at"]),
        ]

    def outcomes(self) -> dict[str, tuple[str, int]]:
        """Return the client's outcome and the row count of each; ``unknown`` if it has not ended."""
        for client, notes in zip(self._clients, self._notes.values(), strict=True):
            notes += client.new_lines()
        return {
            batch: (next((note["what"] for note in notes if note["what"] in _ENDS), "unknown"), self._megabytes)
            for batch, notes in self._notes.items()
        }

    def stop(self) -> None:
        for client in self._clients:
            client.stop()
