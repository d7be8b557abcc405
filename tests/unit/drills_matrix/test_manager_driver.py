# SPDX-License-Identifier: GPL-3.0-or-later
"""The manager driver, against fake responses in the format of ``module_utils/manager/api.py``."""

from __future__ import annotations

import json
from types import SimpleNamespace
from typing import Any

import pytest

from drills import drivers
from drills.drivers import Done, Manager
from drills.steps import FAIL_OVER, KILLED, NOTHING, PLANNED, REFUSE, Act


class Hosts:
    """A fake control host whose manager history grows by one entry at each poll."""

    def __init__(self) -> None:
        self.histories: list[list[dict[str, Any]]] = [[]]
        self.verdict = "healthy"
        self.active = ["active"]
        self.commands: list[tuple[str, ...]] = []
        self.switchover: Any = {"outcome": "promoted"}

    def run(self, _name: str, *command: str, check: bool = True) -> str:
        self.commands.append(command)
        if command[:3] == ("mysql-ha", "--json", "history"):
            now = self.histories.pop(0) if len(self.histories) > 1 else self.histories[0]
            return json.dumps({"recoveries": now})
        if command[:3] == ("mysql-ha", "--json", "status"):
            return json.dumps({"clusters": {"lab": {"verdict": self.verdict, "reasons": ["it answers"]}}})
        if command[:3] == ("mysql-ha", "--json", "switchover"):
            return self.switchover if isinstance(self.switchover, str) else json.dumps(self.switchover)
        if command[:3] == ("mysql-ha", "--json", "ack"):
            return "{}"
        if command[0] == "cat":
            return '{"what": "begin"}\n{"what": "end", "report": {"new_primary": "db2", "zero_loss": "proven"}}\n'
        if command[:2] == ("systemctl", "is-active"):
            return self.active.pop(0) if len(self.active) > 1 else self.active[0]
        return ""


def recovery(number: int, outcome: str, **more: Any) -> dict[str, Any]:
    return {
        "id": f"r{number}",
        "outcome": outcome,
        "verdict": "dead",
        "refusal": [],
        "journal": "/journal",
        "acknowledged": None,
        **more,
    }


class SecondActor:
    """The other actor."""

    done = Done(REFUSE, messages=("locked: by the manager",))

    def ready(self, act: Act) -> None: ...
    def begin(self, act: Act) -> None: ...
    def close(self) -> None: ...

    def end(self, within: float, awaited: str) -> Done:
        return self.done


@pytest.fixture
def hosts(monkeypatch: pytest.MonkeyPatch) -> Hosts:
    monkeypatch.setattr(drivers, "_POLL_INTERVAL", 0.0)
    monkeypatch.setattr(drivers, "_MANAGER_REPORT_WITHIN", 0.05)
    return Hosts()


def driver(hosts: Hosts, second_actor: Any = None) -> Manager:
    cluster: Any = SimpleNamespace(hosts=hosts, access=SimpleNamespace(cluster="lab"))
    return Manager(cluster, second_actor or SecondActor())


def acted(hosts: Hosts, awaited: str, act: Act | None = None, within: float = 0.1, second_actor: Any = None) -> Done:
    one = driver(hosts, second_actor)
    one.ready(act or Act())
    one.begin(act or Act())
    return one.end(within, awaited)


def test_a_new_recovery_is_awaited_and_its_report_read_from_the_journal(hosts: Hosts) -> None:
    old = recovery(1, "promoted")
    hosts.histories = [[old], [old], [recovery(2, "running"), old], [recovery(2, "promoted"), old]]
    done = acted(hosts, FAIL_OVER, within=5.0)
    assert (done.outcome, done.promotions, done.report["new_primary"]) == (FAIL_OVER, 1, "db2")


def test_earlier_recovery_is_ignored(hosts: Hosts) -> None:
    hosts.histories = [[recovery(1, "promoted")]]
    done = acted(hosts, NOTHING)
    assert done.outcome == NOTHING and "verdict is healthy" in done.reasons[0]["message"]


def test_recovery_finished_before_begin_is_not_missed(hosts: Hosts) -> None:
    one = driver(hosts)
    one.ready(Act())
    hosts.histories = [[recovery(1, "promoted")]]
    one.begin(Act())
    assert one.end(5.0, FAIL_OVER).outcome == FAIL_OVER


def test_each_recovery_is_reported_once(hosts: Hosts) -> None:
    one = driver(hosts)
    one.ready(Act())
    one.begin(Act())
    hosts.histories = [[recovery(1, "refused", refusal=["1 of 2"])]]
    assert one.end(5.0, REFUSE).outcome == REFUSE
    one.begin(Act())
    hosts.histories = [hosts.histories[0], [recovery(2, "promoted"), *hosts.histories[0]]]
    done = one.end(5.0, FAIL_OVER)
    assert done.outcome == FAIL_OVER and len(done.messages) == 1


def test_refusal_is_waited_out_if_a_promotion_is_expected(hosts: Hosts) -> None:
    refused = recovery(1, "refused", refusal=["1 of 2 frozen"])
    hosts.histories = [[], [refused], [recovery(2, "promoted"), refused]]
    assert acted(hosts, FAIL_OVER, within=5.0).outcome == FAIL_OVER


def test_first_refusal_ends_the_wait_if_expected(hosts: Hosts) -> None:
    hosts.histories = [[], [recovery(1, "refused", refusal=["1 of 2 frozen"])]]
    done = acted(hosts, REFUSE, within=60.0)
    assert done.outcome == REFUSE and done.reasons == ({"message": "1 of 2 frozen"},)


def test_unexpected_promotion_is_not_missed(hosts: Hosts) -> None:
    hosts.histories = [[], [recovery(1, "promoted")]]
    assert acted(hosts, NOTHING).outcome == FAIL_OVER


def test_two_promotions_are_counted(hosts: Hosts) -> None:
    hosts.histories = [[], [recovery(2, "promoted"), recovery(1, "promoted")]]
    assert acted(hosts, FAIL_OVER, within=5.0).promotions == 2
    hosts.histories = [[], [recovery(2, "promoted"), recovery(1, "promoted")]]
    assert acted(hosts, NOTHING).promotions == 2


@pytest.mark.parametrize(
    "answer", ["mysql-ha: target_behind: it lags", {"outcome": "refused", "refusal": ["target_behind: it lags"]}]
)
def test_a_refused_switchover_is_a_refusal(hosts: Hosts, answer: Any) -> None:
    hosts.switchover = answer
    done = acted(hosts, REFUSE, Act(PLANNED), within=5.0)
    assert done.outcome == REFUSE and "target_behind" in done.messages[0]


def test_starting_manager_is_polled_again(hosts: Hosts) -> None:
    one = driver(hosts)
    one.ready(Act())
    one.begin(Act())
    answers = ["mysql-ha: nobody answers", json.dumps({"recoveries": [recovery(1, "promoted")]})]
    ordinary = hosts.run

    def run(name: str, *command: str, check: bool = True) -> str:
        if "history" in command:
            return answers.pop(0) if len(answers) > 1 else answers[0]
        return ordinary(name, *command, check=check)

    hosts.run = run  # type: ignore[method-assign]
    assert one.end(5.0, FAIL_OVER).outcome == FAIL_OVER


def test_manager_gets_its_fault_point_before_the_fault_and_stays_down(hosts: Hosts) -> None:
    one = driver(hosts)
    act = Act(points=("open:before",), finish=False)
    one.ready(act)
    assert any("LOSSLESS_MYSQL_HA_FAULT=open:before" in " ".join(command) for command in hosts.commands)
    hosts.active = ["active", "failed"]
    one.begin(act)
    assert one.end(5.0, KILLED).outcome == KILLED
    restarts = sum("restart" in command for command in hosts.commands)
    one.begin(Act())
    assert sum("restart" in command for command in hosts.commands) == restarts + 1, "then it goes on"


def test_of_two_actors_one_promotes(hosts: Hosts) -> None:
    hosts.histories = [[], [recovery(1, "promoted")]]
    assert acted(hosts, FAIL_OVER, Act(actors=2), within=5.0).promotions == 1
    first = SecondActor()
    first.done = Done(FAIL_OVER, {"new_primary": "db3"}, (), 1, ("promoted db3",))
    hosts.histories = [[], [recovery(1, "refused", refusal=["locked"])]]
    done = acted(hosts, FAIL_OVER, Act(actors=2), second_actor=first)
    assert (done.outcome, done.promotions, done.report["new_primary"]) == (FAIL_OVER, 1, "db3")
    hosts.histories = [[], [recovery(1, "promoted")]]
    assert acted(hosts, FAIL_OVER, Act(actors=2), second_actor=first).promotions == 2, "which is one too many"


def test_of_two_actors_the_report_is_of_the_one_that_promoted(hosts: Hosts) -> None:
    late = SecondActor()
    late.done = Done(FAIL_OVER, {"new_primary": "db3", "changed": False}, (), 0, ("nothing left to do",))
    hosts.histories = [[], [recovery(1, "promoted")]]
    done = acted(hosts, FAIL_OVER, Act(actors=2), second_actor=late)
    assert done.promotions == 1
    assert done.report.get("new_primary") != "db3"


def test_earlier_recoveries_are_acknowledged(hosts: Hosts) -> None:
    hosts.histories = [[recovery(2, "running"), recovery(1, "promoted")]]
    driver(hosts).ready(Act())
    acknowledged = [command for command in hosts.commands if command[2:3] == ("ack",)]
    assert acknowledged == [("mysql-ha", "--json", "ack", "r1", "--by", "drills")]
