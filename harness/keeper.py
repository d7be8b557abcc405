"""Parser of a keeper's systemd journal: when it acquired the VIP or opened the write port."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import dataclass

UNIT = "lossless-mysql-ha-keeper"


@dataclass(frozen=True)
class Line:
    """One journal line and the Unix time at which journald received it."""

    at: float
    text: str


@dataclass(frozen=True)
class Acquisition:
    """When the keeper learned that its server is primary (``candidate_at``) and acquired the VIP (``taken_at``)."""

    candidate_at: float
    taken_at: float


def command(since: float) -> tuple[str, ...]:
    """Return the command that prints a keeper's journal in the format that ``lines`` parses."""
    fields = "--output-fields=MESSAGE"
    return ("journalctl", "--no-pager", "-o", "json", fields, "-u", UNIT, "--since", f"@{since:.3f}")


def lines(text: str) -> list[Line]:
    """Parse the output of ``command``."""
    found = [json.loads(line) for line in text.splitlines() if line.startswith("{")]
    return [Line(int(entry["__REALTIME_TIMESTAMP"]) / 1e6, str(entry["MESSAGE"])) for entry in found]


def vip_acquisition(journal: Sequence[Line], address: str) -> Acquisition | None:
    """Return the first acquisition of the VIP in these journal lines, or None."""
    return _first(journal, f"{address} taken")


def write_port_opening(journal: Sequence[Line], port: int) -> Acquisition | None:
    """Return the first opening of the write port in these journal lines, or None."""
    return _first(journal, f"write port {port} opened")


def _first(journal: Sequence[Line], start: str) -> Acquisition | None:
    candidate_at = None
    for line in journal:
        if line.text.startswith("candidate:") and candidate_at is None:
            candidate_at = line.at
        if line.text.startswith(start):
            return Acquisition(line.at if candidate_at is None else candidate_at, line.at)
    return None
