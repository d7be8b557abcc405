"""``proof_withdrawn``: every interface reports the loss, and the rows stay until an operator gives them up."""

from __future__ import annotations

import contextlib
import functools
import json
import re
import shutil
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import PurePosixPath
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import seed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.effects import ExecutionOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.situation import DesiredState

from drills.comeback.stage import Stage
from drills.core import service_mutant
from drills.core.checks import Check, check
from drills.core.rounds import run_case, write_report
from drills.errors import DrillError
from drills.paths import REPORTS
from drills.withdrawal import incident
from drills.withdrawal.incident import CASES, TABLE, Case
from harness import keeper
from harness.cluster import Cluster
from harness.manager import CONTROL_HOST, UNIT, Manager
from harness.playbooks import Playbooks

NAME = "proof_withdrawn"
DESCRIPTION = "A proven failover has lost acknowledged rows, and the returning primary exposes that"
TITLES = {
    "false_proof": "The failover was reported as proven, and the new primary lacks the rows",
    "withdrawn": "The proof is withdrawn exactly if a client received OK",
    "binlog": "The binlog is truncated only if it holds no evidence",
    "reported": "Both status commands, the page, the history, the report, a hook and the alert's metric say so",
    "rows": "The archive has the rows",
    "protected": "Nothing overwrites the old primary",
    "given_up": "The command in the status ends the alert, and the history keeps the loss",
    "whole": "Every server is registered again and has the primary's rows",
    "round": "The round ran to completion",
}
MUTANTS = {
    # The returning primary trusts the proof.
    "evidence_ignored": service_mutant.Mutant(
        NAME, "withdrawn", keeper.UNIT, "rejoin/withdraw.py", "if not found.acknowledged:", "if found:"
    )
}
_PLACE = REPORTS / NAME
_CONFIG = PurePosixPath("/etc/lossless-mysql-ha/manager.json")
_HOOK_LOG = "/var/lib/lossless-mysql-ha-manager/drill-hook.log"
_NOTICED_WITHIN = 20.0
_GET = "import sys, urllib.request as r; print(r.build_opener(r.ProxyHandler({})).open(sys.argv[1]).read().decode())"


@contextlib.contextmanager
def _with_hook(cluster: Cluster) -> Iterator[int]:
    """Give the deployed manager a hook that logs its summary, and yield the manager's port."""

    def configure(text: str) -> None:
        cluster.hosts.put(CONTROL_HOST, str(_CONFIG.parent), "drill.json", text + "\n")
        script = f"cat drill.json >{_CONFIG} && rm -f drill.json {_HOOK_LOG} && systemctl restart {UNIT}"
        cluster.hosts.run(CONTROL_HOST, "sh", "-c", f"cd {_CONFIG.parent} && {script}")

    original = cluster.hosts.run(CONTROL_HOST, "cat", str(_CONFIG))
    config = json.loads(original)
    program = ["/bin/sh", "-c", f'echo "$LOSSLESS_MYSQL_HA_SUMMARY" >>{_HOOK_LOG}']
    for each in config["clusters"]:
        each["hooks"] = {"after": [{"name": "drill", "run": program, "outcomes": ["withdrawn"]}]}
    try:
        configure(json.dumps(config))
        yield int(config["listen_port"])
    finally:
        configure(original)


def _expect(name: str, conditions: Mapping[str, bool]) -> Check:
    return check(name, [f"not so: {what}" for what, holds in conditions.items() if not holds], ", ".join(conditions))


def _refusal(operation: Callable[[], object]) -> str:
    try:
        operation()
    except HaError as error:
        return f"{error.code} {error.evidence}"
    return ""


class _Round:
    def __init__(self, stage: Stage, manager: Manager, port: int) -> None:
        self._stage, self._manager, self._port = stage, manager, port
        self._old = stage.old.name
        self._playbooks = Playbooks(_PLACE)

    def run(self, case: Case) -> tuple[list[Check], dict[str, Any]]:
        stage = self._stage
        acknowledged = incident.happen(stage, case)
        proof = stage.hosts.sql(stage.new, "SELECT proof FROM lossless_ha.term ORDER BY revision DESC LIMIT 1")
        checks = [_expect("false_proof", {"proven": proof == "proven", "no rows": not self._rows(stage.new)})]
        stage.until(lambda: stage.answers(self._old), incident.WITHIN, "the start of the old primary")
        stage.until_decided()
        lost = self._withdrawals(until=True)
        said = lost[0]["evidence"] if lost else f"{len(acknowledged)} rows were acknowledged, and the proof stands"
        checks.append(check("withdrawn", [said] if bool(lost) != bool(acknowledged) else [], said))
        truncated = "truncated" if any(each.endswith(".cut") for each in stage.kept()) else "intact"
        checks.append(check("binlog", [truncated] if (truncated != "intact") != case.truncates else [], truncated))
        if lost:
            checks += [self._reported(lost[0]), self._archived(lost[0], acknowledged), self._protected(acknowledged)]
            checks.append(self._given_up(lost[0]))
        if lost or not acknowledged:
            wrong = [stage.until_lossless(), f"{self._old} still has the rows" if self._rows(self._old) else ""]
            checks.append(check("whole", [each for each in wrong if each], "lossless"))
        return checks, {"withdrawn": lost, "journal": stage.rejoin_log()}

    def _rows(self, name: str) -> tuple[int, ...]:
        return tuple(map(int, self._stage.hosts.sql(name, f"SELECT id FROM {TABLE} ORDER BY id").split()))

    def _on_control(self, *command: str) -> str:
        return self._stage.hosts.run(CONTROL_HOST, *command, check=False)

    def _get(self, path: str) -> str:
        return self._on_control("python3", "-c", _GET, f"http://127.0.0.1:{self._port}{path}")

    def _metric(self) -> list[str]:
        return re.findall(r"^mysql_ha_cluster_withdrawn_proofs\S* (\d+)", self._get("/metrics"), re.MULTILINE)

    def _withdrawals(self, *, until: bool) -> list[dict[str, Any]]:
        """Return those in the manager's status, as soon as there are any (or none), or after the time limit."""
        ends = time.monotonic() + _NOTICED_WITHIN
        while True:
            found = list(self._manager.status()["withdrawn_proofs"])
            if bool(found) == until or time.monotonic() > ends:
                return found
            time.sleep(1.0)

    def _failover(self) -> dict[str, Any]:
        for each in self._manager.history():
            if (each["outcome"], each["term"]) == ("promoted", self._stage.term):
                return each
        raise DrillError(f"the manager's history has no failover to term {self._stage.term}")

    def _reported(self, lost: Mapping[str, Any]) -> Check:
        archive, status = lost["archive"], self._on_control("mysql-ha", "status")
        conditions = {
            "mysql-ha status": status.startswith("CRITICAL") and archive in status,
            "playbook status": archive in self._playbooks.run("status").output,
            "page": archive in self._get("/"),
            "history": archive in self._on_control("mysql-ha", "history"),
            "report": self._manager.report(self._failover()).zero_loss == "withdrawn",
            "one hook": self._on_control("cat", _HOOK_LOG).count(archive) == 1,
            "metric": self._metric() == ["1"],
        }
        return _expect("reported", conditions)

    def _archived(self, lost: Mapping[str, Any], acknowledged: Sequence[int]) -> Check:
        changes = map(
            json.loads,
            self._stage.hosts.run(self._old, "mysql-ha-decrypt", f"{lost['archive']}/rows.jsonl").splitlines(),
        )
        rows = sorted(each["after"]["id"] for each in changes if each["schema"] == incident.SCHEMA)
        return check("rows", [f"it has {rows}"] if rows != list(acknowledged) else [], str(rows))

    def _protected(self, acknowledged: tuple[int, ...]) -> Check:
        cluster, reach = self._stage.cluster, self._stage.cluster.access
        self._stage.restart()
        request, options = seed.Request(self._old, expendable=True), ExecutionOptions("", reach.clone)
        clone = functools.partial(
            seed.seed, reach.members, reach.admin, request, DesiredState(reach.members), options, cluster=reach.cluster
        )
        rejoin = self._playbooks.attempt("rejoin", mysql_ha_returning=self._old, mysql_ha_way="clone")
        conditions = {
            "rejoin refuses": rejoin.status != 0 and NAME in rejoin.output.rpartition("fatal: ")[2],
            "convergence with expendable refuses": NAME in _refusal(lambda: cluster.converge(frozenset({self._old}))),
            "a clone with expendable refuses": NAME in _refusal(clone),
            "the rows are there after another restart": self._rows(self._old) == acknowledged,
        }
        return _expect("protected", conditions)

    def _given_up(self, lost: Mapping[str, Any]) -> Check:
        self._playbooks.run(*lost["next_step"].rpartition("lossless.mysql_ha.")[2].split())
        conditions = {
            "not in the status": not self._withdrawals(until=False),
            "metric 0": self._metric() == ["0"],
            "in the history": lost["archive"] in self._on_control("mysql-ha", "history"),
            "the failover stays withdrawn": self._failover()["zero_loss"] == "withdrawn",
        }
        return _expect("given_up", conditions)


def _run_round(cluster: Cluster, case: Case, port: int) -> tuple[list[Check], dict[str, Any]]:
    manager = Manager(cluster)
    manager.ready(cluster.primary().name)
    with incident.staged(cluster) as stage:
        return _Round(stage, manager, port).run(case)


def run(cluster: Cluster, names: Sequence[str], mutant: str) -> int:
    """Run the drill and return the exit status: 0 if all checks pass."""
    shutil.rmtree(_PLACE, ignore_errors=True)
    version, began_at = cluster.primary().version, time.time()
    with contextlib.ExitStack() as stack:
        port = stack.enter_context(_with_hook(cluster))
        if mutant:
            stack.enter_context(service_mutant.installed(cluster, MUTANTS[mutant]))
        cluster.repair()
        rounds = [
            run_case(name, functools.partial(_run_round, cluster, CASES[name], port), TITLES) for name in names or CASES
        ]
    about = {"scenario": NAME, "description": DESCRIPTION, "all_cases": list(CASES), "mutant": mutant}
    return write_report(rounds, TITLES, server_version=version, began_at=began_at, **about)
