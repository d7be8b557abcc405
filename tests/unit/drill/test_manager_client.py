# SPDX-License-Identifier: GPL-3.0-or-later
"""The drill's manager client: which recovery is the drill's, when to stop waiting, and what it may acknowledge."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import manager_client as client
import pytest

NOW = 1_790_000_000.0
CONFIG = {"dry_run": False, "clusters": [{"name": "ledger"}]}


def entry(identity: str, outcome: str, **changes: Any) -> dict[str, Any]:
    return {
        "id": identity,
        "trigger": "automatic",
        "outcome": outcome,
        "at": NOW + 1,
        "old_primary_uuid": "old",
        "old_term": 4,
        "zero_loss": "proven" if outcome == "promoted" else None,
        "acknowledged": None,
        "codes": ["too_few_frozen"],
        "refusal": ["1 of 2 receivers is stopped"],
        "phases": [],
        **changes,
    }


class FakeManager:
    """A healthy cluster. Each read of the history advances to the next of `histories`; the last one repeats."""

    def __init__(self, *histories: list[dict[str, Any]], held_by: tuple[str, ...] = (), **changes: Any) -> None:
        self._histories = list(histories) or [[]]
        self._status = {
            "now": NOW,
            "verdict": "healthy",
            "action": "none",
            "reasons": [],
            "primary": "db1",
            "primary_uuid": "old",
            "term": 4,
            "n": 2,
            "last_recovery": None,
            "cooldown_until": None,
            "failover": {"held_by": list(held_by), "obstacles": []},
            **changes,
        }

    def status(self) -> dict[str, Any]:
        return dict(self._status)

    def recoveries(self) -> list[dict[str, Any]]:
        return self._histories.pop(0) if len(self._histories) > 1 else self._histories[0]

    def acknowledge(self, recovery: str) -> None:
        next(one for one in self._histories[0] if one["id"] == recovery)["acknowledged"] = {"by": "failover_drill"}


@pytest.fixture(autouse=True)
def quick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(client, "POLL_INTERVAL", 0.001)


def run_step(step: str, manager: Any, config: Any = None, before: Any = None, **changes: Any) -> dict[str, Any]:
    request = {
        "host": "ha1",
        "cluster": "ledger",
        "primary_uuid": "old",
        "healthy": True,
        "timeout": 0,
        "attempts": 3,
        "recovery": "drill",
        "n": 2,
        "baseline": client.baseline_of((before or FakeManager()).status(), dry_run=False),
        **changes,
    }
    return client.STEPS[step](manager, CONFIG if config is None else config, request)


def promoted(place: Path, identity: str = "drill") -> dict[str, Any]:
    records = [{"what": "begin"}, {"what": "end", "how": "promoted", "report": {"proof": {"k": 1}}}]
    (place / "run.jsonl").write_text("".join(json.dumps(record) + "\n" for record in records))
    return entry(identity, "promoted", journal=str(place / "run.jsonl"))


@pytest.mark.parametrize(
    ("manager", "config", "note"),
    [
        (FakeManager(held_by=("paused by anna: disks",)), CONFIG, "does not act: paused by anna: disks."),
        (FakeManager(), {**CONFIG, "dry_run": True}, "does not act: dry run."),
        (FakeManager(), {"clusters": [{"name": "ledger", "dry_run": True}]}, "does not act: dry run."),
        (client.Manager("/nonexistent/manager.sock", "ledger"), CONFIG, "is not running."),
    ],
)
def test_inspect_reports_why_a_manager_will_not_act(manager: Any, config: Any, note: str) -> None:
    found = run_step("inspect", manager, config)
    assert (found["acts"], found["notes"]) == (False, [f"The manager on ha1 {note}"])


def test_inspect_ignores_managers_of_other_clusters() -> None:
    assert run_step("inspect", FakeManager())["acts"] is True
    assert run_step("inspect", FakeManager(), {"clusters": [{"name": "shop"}]})["watches"] is False


@pytest.mark.parametrize("changes", [{"primary_uuid": "other"}, {"verdict": "controller_cut"}])
def test_inspect_stops_the_drill_if_the_manager_disagrees(changes: dict[str, Any]) -> None:
    with pytest.raises(client.ManagerError, match="No fault was injected"):
        run_step("inspect", FakeManager(**changes))


def test_outcome_waits_past_a_transient_refusal_and_reads_proof_from_journal(tmp_path: Path) -> None:
    refused = entry("first", "refused")
    manager = FakeManager([], [refused], [entry("drill", "running"), refused], [promoted(tmp_path), refused])
    found = run_step("outcome", manager, timeout=5)
    assert (found["recovery"], found["result"]) == ("drill", {"proof": {"k": 1}, "refused": False})


def test_outcome_waits_for_a_running_recovery_beyond_the_timeout(tmp_path: Path) -> None:
    manager = FakeManager(*[[entry("drill", "running")]] * 4, [promoted(tmp_path)])
    assert run_step("outcome", manager)["outcome"] == "promoted"


@pytest.mark.parametrize(("outcome", "refused"), [("refused", True), ("failed", False)])
def test_a_failed_attempt_is_not_a_refusal(outcome: str, refused: bool) -> None:
    result = run_step("outcome", FakeManager([entry("drill", outcome)]), attempts=1)["result"]
    assert result["refused"] is refused and result["reasons"][0]["code"] == "too_few_frozen"


@pytest.mark.parametrize(
    "changes", [{"at": NOW - 1}, {"old_term": 5}, {"old_primary_uuid": "other"}, {"trigger": "switchover"}]
)
def test_unrelated_recovery_is_neither_the_result_nor_acknowledged(changes: dict[str, Any]) -> None:
    manager = FakeManager([entry("real", "refused", **changes)])
    assert run_step("outcome", manager)["recovery"] is None
    assert run_step("finish", manager)["acknowledged"] == []


def test_manager_that_yielded_is_finished_once_the_term_ends() -> None:
    yielded = [entry("second", "yielded")]
    assert not client.is_finished(yielded, term_ended=False, limit=1)
    assert client.is_finished(yielded, term_ended=True, limit=1) and client.final_attempt(yielded) is None


def test_finish_acknowledges_only_refusals_and_the_evaluated_proven_promotion() -> None:
    history = [entry("later", "promoted"), entry("drill", "promoted"), entry("bad", "failed"), entry("no", "refused")]
    found = run_step("finish", FakeManager(history))
    assert found["acknowledged"] == ["drill", "no"] and "keeps later, bad unacknowledged" in found["notes"][0]
    assert run_step("finish", FakeManager([entry("drill", "promoted", zero_loss="unproven")]))["acknowledged"] == []


@pytest.mark.parametrize("earlier", [{"last_recovery": entry("real", "promoted")}, {"cooldown_until": NOW + 60}])
def test_finish_acknowledges_nothing_while_an_earlier_event_is_open(earlier: dict[str, Any]) -> None:
    found = run_step("finish", FakeManager([entry("drill", "promoted")]), before=FakeManager(**earlier))
    assert found["acknowledged"] == [] and found["ready"] and "an earlier recovery" in found["notes"][0]


@pytest.mark.parametrize(
    "changes",
    [
        {"n": 1},
        {"verdict": "degraded"},
        {"action": "acting"},
        {"held_by": ("the last failover failed",)},
        {"failover": {"held_by": [], "obstacles": ["db3 is not attached"]}},
    ],
)
def test_manager_that_cannot_fail_over_again_is_not_ready(changes: dict[str, Any]) -> None:
    found = run_step("finish", FakeManager(**changes))
    assert not found["ready"] and found["reasons"]


def test_a_pause_from_before_the_drill_does_not_fail_it() -> None:
    paused = FakeManager(held_by=("paused by anna: disks",))
    assert run_step("finish", paused, before=paused)["ready"]
