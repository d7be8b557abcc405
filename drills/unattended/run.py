"""An ordinary month: one event after the other under load, and nobody comes. A report at the end, and after each."""

from __future__ import annotations

import json
import shutil
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from drills.comeback import page, report
from drills.comeback.stage import TROUBLE
from drills.programs import checker
from drills.two_phase.run import RESULTS
from drills.unattended import judge, upgrades
from drills.unattended.events import EVENTS, Event
from drills.unattended.stage import Stage
from harness import manager
from harness.cluster import Cluster
from harness.machine import Watch
from harness.progress import say
from harness.writer import Writer

NAME = "ordinary_month"
ALONE = ("power_cut", "second_crash")
"""Events that are drills of their own, too."""
MONTH = "What a cluster meets in a month, in turn; each time it serves again by itself, and is whole again"
DRILLS: Mapping[str, tuple[str, Mapping[str, Event]]] = {
    NAME: (MONTH, EVENTS),
    **dict.fromkeys(ALONE, (MONTH, EVENTS)),
    upgrades.NAME: ("A new release on every server, under load, and the cluster serves throughout", upgrades.UPGRADES),
}
"""What each is about, and the events that it has."""
LOAD = {"connections": 6, "fresh_connections": 2, "pause_ms": 15, "read_timeout": 3.0}
LEAST_BEFORE = 100
WHOLE_WITHIN = 150.0


def run(cluster: Cluster, names: Sequence[str], scenario: str = NAME) -> int:
    """
    :returns: an exit status: 0 when everything holds.
    :raises HarnessError: there is no manager.
    """
    manager.expect_deployed(cluster)
    description, events = DRILLS[scenario]
    asked = list(names or events)
    directory = RESULTS / scenario
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    version = cluster.primary().version
    began_at = time.time()
    rounds: list[dict[str, Any]] = []
    prefix = ("nice", "-n", "-5", *cluster.hosts.network_of(manager.APPLICATION_HOST))
    writer = Writer(cluster.access, directory, prefix=prefix, load=LOAD)
    stage = Stage(cluster, writer)
    say(f"{scenario}: {', '.join(asked)}")
    try:
        with writer:
            writer.wait(cluster.primary().server_uuid, LEAST_BEFORE, 60)
            for name in asked:
                rounds.append(_one(stage, name, events[name]))
                judge.tell(rounds[-1], say)
                if not judge.passed(rounds[-1]):
                    break  # what comes next would not begin from a whole cluster
        rounds.append(check_rows(cluster, writer, directory))
    finally:
        stage.close()
    found = report.document(
        rounds,
        scenario=scenario,
        description=description,
        asked=[*asked, judge.ROWS],
        all_cases=[*events, judge.ROWS],
        settings={},
        mutant="",
        server_version=version,
        began_at=began_at,
        ended_at=time.time(),
        titles=judge.TITLES,
    )
    report.write(found, RESULTS, _page)
    say(f"{found['verdict']}; written: {RESULTS / 'report.json'} and report.html")
    return 0 if found["verdict"] == "pass" else 1


def _page(found: Mapping[str, Any]) -> str:
    return page.render(found)


def _one(stage: Stage, name: str, event: Event) -> dict[str, Any]:
    began, began_at = time.monotonic(), time.time()
    checks: list[dict[str, Any]] = []
    facts: dict[str, Any] = {}
    with Watch() as watch:
        try:
            event.do(stage)
            facts["writes_after_s"] = round(stage.writes_go_on(event.writes_within), 2)
            checks.append(judge.writes(facts["writes_after_s"]))
            if event.longest_pause:
                facts["longest_pause_s"] = round(stage.longest_pause(began_at), 2)
                checks.append(judge.pause(facts["longest_pause_s"], event.longest_pause))
            facts["whole_after_s"] = round(stage.whole_again(WHOLE_WITHIN), 1)
            checks.append(judge.whole(facts["whole_after_s"]))
        except TROUBLE as error:
            checks.append(judge.trouble("whole" if checks else "writes", f"{type(error).__name__}: {error}"))
    return {
        "case": name,
        "said": event.said,
        "seconds": round(time.monotonic() - began, 1),
        "condition": watch.condition.as_dict(),
        "checks": checks,
        "facts": facts,
    }


def check_rows(cluster: Cluster, writer: Writer, directory: Path) -> dict[str, Any]:
    """Whatever any client was told OK for, in all of it, is on every server."""
    began = time.monotonic()
    reach = cluster.access
    with Watch() as watch:
        try:
            primary = cluster.primary().name
            document = {
                "writer_log": str(writer.program.lines_file),
                "output": str(directory / "checked.json"),
                "user": reach.writer.user,
                "password": reach.writer.password,
                "tls_ca": reach.ca,
                "servers": [
                    {
                        "name": m.name,
                        "address": m.host,
                        "port": m.replication_port,
                        "role": "primary" if m.name == primary else "replica",
                    }
                    for m in reach.members
                ],
            }
            found = checker.check(document)
            (directory / "checked.json").write_text(json.dumps(found, indent=1))
            checks = [judge.rows(found)]
        except (*TROUBLE, checker.CheckError, OSError) as error:
            checks = [judge.trouble("rows", f"{type(error).__name__}: {error}")]
    return {
        "case": judge.ROWS,
        "said": "every row that a client was told OK for, on every server",
        "seconds": round(time.monotonic() - began, 1),
        "condition": watch.condition.as_dict(),
        "checks": checks,
        "facts": {},
    }
