# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the keeper journal parser."""

from __future__ import annotations

import json

from harness.keeper import Acquisition, lines, vip_acquisition

VIP = "10.213.1.100"


def journal(*entries: tuple[float, str]) -> str:
    return "\n".join(
        json.dumps({"__REALTIME_TIMESTAMP": str(round(at * 1e6)), "MESSAGE": text, "_BOOT_ID": "x"})
        for at, text in entries
    )


def test_first_vip_acquisition_is_returned() -> None:
    text = journal(
        (1.0, "nobody: term 4 names another primary (u)"),
        (2.0, "candidate: no heartbeat of term 5 has been acknowledged yet"),
        (2.5, f"fd00::{VIP} taken on eth0: x"),
        (2.75, f"{VIP} taken on eth0: primary of term 5, heartbeat 214 acknowledged, sent 47 ms ago"),
        (4.0, f"{VIP} released on eth0: no commit has been acknowledged for 1.51 s"),
        (4.25, "candidate: no commit has been acknowledged"),
        (4.5, f"{VIP} taken on eth0: primary of term 5"),
    )
    assert vip_acquisition(lines(text), VIP) == Acquisition(2.0, 2.75)


def test_vip_never_acquired_returns_none() -> None:
    assert vip_acquisition(lines(journal((1.0, "candidate: x"))), VIP) is None
    assert vip_acquisition(lines("-- No entries --\n"), VIP) is None


def test_candidate_time_defaults_to_acquisition_time() -> None:
    assert vip_acquisition(lines(journal((3.0, f"{VIP} taken on eth0: x"))), VIP) == Acquisition(3.0, 3.0)
