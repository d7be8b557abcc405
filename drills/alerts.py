"""Verify that each alert fires in a real Prometheus and that each dashboard panel has data.

A dedicated manager monitors the lab cluster, which gets real faults. A fake backup host reports conditions that would
take days to develop. The rules have no ``for`` delay here, and the lag threshold is 3 s instead of 30 s. The manager's
only hook never responds.
"""

from __future__ import annotations

import contextlib
import functools
import http.server
import json
import re
import secrets
import shutil
import socket
import subprocess
import sys
import threading
import time
import uuid
from collections.abc import Iterator
from typing import Any

import requests
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import service

from drills.core.checks import Check, check
from drills.core.rounds import run_case, write_report
from drills.errors import DrillError
from drills.paths import REPORTS
from drills.withdrawal import incident
from harness import access, manager, prometheus, witnesses
from harness.cluster import Cluster
from harness.servers import DATA
from lab.config import CHECKOUT
from lab.process import wait_until

NAME = "alerts"
DESCRIPTION = "Each alert fires once in a real Prometheus"
TITLES = {
    "quiet": "No alert fires on a healthy cluster",
    "hook": "An unresponsive hook does not delay the failover",
    "panels": "Each panel of the dashboard has data",
    "fired": "Each alert has fired",
    "round": "The round ran to completion",
}
_PLACE = REPORTS / NAME
_LOCALHOST = "127.0.0.1"
_HOOK_SECONDS = 20
_WITNESS_ALERTS = ("WitnessFillingUp", "WitnessNotAcknowledging")
_WITHDRAWN = "ProofWithdrawn"
_STANDBY = "StandbyBehind"
"""It needs two cities. The drill ``standby_region`` checks the value that it watches."""
_FILLER = """SET autocommit = 1, binlog_transaction_compression = OFF; CREATE DATABASE lab_witness;
    CREATE TABLE lab_witness.filler (id SERIAL PRIMARY KEY, body LONGBLOB);"""


class _BackupHost(http.server.BaseHTTPRequestHandler):
    catalogue: Any = None

    def do_GET(self) -> None:
        self.send_response_only(200 if self.catalogue else 503)
        self.end_headers()
        self.wfile.write(json.dumps(self.catalogue).encode())


def _catalogue(cluster: str, unhealthy: bool) -> dict[str, Any]:
    now = time.time()
    then = now - 9 * 86400 * unhealthy
    return {
        "cluster": cluster,
        "at": now,
        "promise": {"days": 15, "state": "broken" if unhealthy else "kept"},
        "fulls": [{"finished_at": then, "proven_at": then, "verdict": "fail" if unhealthy else "pass"}],
        "stream": {"behind_s": 999 * unhealthy, "state": "streaming"},
        "offsite": {"whole_at": then, "rpo_s": 999 * unhealthy, "rpo_limit_s": 300},
        **{key: [{"start": then}] * unhealthy for key in ("gaps", "failed", "damages")},
    }


def _free_port() -> int:
    with socket.create_server((_LOCALHOST, 0)) as taken:
        return int(taken.getsockname()[1])


@contextlib.contextmanager
def _process(name: str, *command: str) -> Iterator[subprocess.Popen[bytes]]:
    environment = {**access.environment(), "PYTHONPATH": str(CHECKOUT / "build" / "collections")}
    with (_PLACE / f"{name}.log").open("w") as log, subprocess.Popen(command, stderr=log, env=environment) as process:
        try:
            yield process
        finally:
            process.kill()


class _Stage:
    def __init__(self, cluster: Cluster, stack: contextlib.ExitStack) -> None:
        self.fired: set[str] = set()
        self._token = secrets.token_hex()
        self._ports = _free_port(), _free_port()
        # An earlier round's alerts and history must not count.
        for name in ("data", "state", "journal"):
            if (_PLACE / name).exists():
                shutil.rmtree(_PLACE / name)
        backups = stack.enter_context(http.server.HTTPServer((_LOCALHOST, 0), _BackupHost))
        threading.Thread(target=backups.serve_forever, daemon=True).start()
        stack.callback(backups.shutdown)
        deaf = stack.enter_context(socket.create_server((_LOCALHOST, 0))).getsockname()[1]
        config = self._manager_config(cluster, backups.server_port, deaf)
        stack.callback((_PLACE / "manager.json").unlink)
        self.manager = stack.enter_context(
            _process("manager", sys.executable, "-m", service.__name__, "--config", config)
        )
        rules = (prometheus.MONITORING / "alerts.yml").read_text()
        self.alerts = set(re.findall(r"alert: (\w+)", rules))
        (_PLACE / "alerts.yml").write_text(re.sub(r" +for: .*\n", "", rules).replace("> 30\n", "> 3\n"))
        scraped = {"job_name": "mysql_ha", "static_configs": [{"targets": [f"{_LOCALHOST}:{self._ports[0]}"]}]}
        often = {"scrape_interval": "1s", "evaluation_interval": "1s"}
        prometheus_config = {"global": often, "rule_files": ["alerts.yml"], "scrape_configs": [scraped]}
        (_PLACE / "prometheus.yml").write_text(json.dumps(prometheus_config))
        options = [f"--config.file={_PLACE}/prometheus.yml", f"--storage.tsdb.path={_PLACE}/data"]
        options.append(f"--web.listen-address={_LOCALHOST}:{self._ports[1]}")
        stack.enter_context(_process("prometheus", prometheus.program("prometheus"), *options))

    def _manager_config(self, lab: Cluster, backups: int, deaf: int) -> str:
        reach, term = lab.access, lab.primary().term
        members = (*reach.members, *(term.witnesses if term else ()))
        given = ("name", "host", "port", "replication_port", "witness")
        hook = {"name": "deaf", "url": f"http://{_LOCALHOST}:{deaf}/", "timeout": _HOOK_SECONDS, "attempts": 5}
        cluster = {
            "name": reach.cluster,
            "members": [{key: getattr(each, key) for key in given} for each in members],
            "user": reach.admin.user,
            "password": reach.admin.password,
            "ca": reach.ca,
            "wake_after": 5,
            "replication": {"password": reach.replication.password},
            "backups": {"url": f"http://{_LOCALHOST}:{backups}", "token": "not asked for"},
            "hooks": {"after": [hook]},
        }
        places = {"state_directory": f"{_PLACE}/state", "journal_directory": f"{_PLACE}/journal", "listen_socket": ""}
        path = _PLACE / "manager.json"
        path.touch(0o600)
        path.write_text(
            json.dumps({"clusters": [cluster], "listen_port": self._ports[0], "token": self._token, **places})
        )
        return str(path)

    def post(self, path: str) -> None:
        url, headers = f"http://{_LOCALHOST}:{self._ports[0]}/api/{path}", {"Authorization": f"Bearer {self._token}"}
        requests.post(url, json={"by": "the drill", "reason": NAME}, headers=headers, timeout=90).raise_for_status()

    def query(self, expression: str) -> list[Any]:
        with contextlib.suppress(requests.RequestException):
            answer = requests.get(
                f"http://{_LOCALHOST}:{self._ports[1]}/api/v1/query", {"query": expression}, timeout=9
            )
            return list(answer.json().get("data", {}).get("result", ()))
        return []

    def firing(self) -> set[str]:
        return {each["metric"]["alertname"] for each in self.query('ALERTS{alertstate="firing"}')}

    def until(self, *names: str) -> None:
        wait_until(lambda: set(names) <= self.firing(), deadline=90, what=str(names), hint=lambda: str(self.firing()))
        self.fired.update(names)


@contextlib.contextmanager
def _running_out(cluster: Cluster, name: str) -> Iterator[None]:
    """Let a server trust a second CA that expires tomorrow, and fill its disk to 95 %."""
    ca, filler = "/etc/lossless-mysql-ha/tls/ca.pem", f"{DATA}/filler"
    if not cluster.hosts.run(name, "findmnt", "-no", "SOURCE", "-T", DATA).startswith("/dev/loop"):
        raise DrillError("this drill fills a disk, and needs LAB_DISK=loop")
    free = int(cluster.hosts.run(name, "df", "-B1", "--output=avail", DATA).split()[-1])
    expiring = "openssl req -x509 -newkey rsa:2048 -nodes -keyout /dev/null -days 1 -subj /CN=expiring"
    try:
        cluster.hosts.run(name, "sh", "-c", f"cp -p {ca} {ca}.saved && {expiring} >>{ca}")
        cluster.hosts.run(name, "fallocate", "-l", str(free * 95 // 100), filler)
        yield
    finally:
        cluster.hosts.run(name, "sh", "-c", f"rm -f {filler}; mv {ca}.saved {ca}")


def _round(cluster: Cluster) -> tuple[list[Check], dict[str, Any]]:
    name, hosts, primary = cluster.access.cluster, cluster.hosts, cluster.primary().name
    replicas = [each.name for each in cluster.access.members if each.name != primary]
    _BackupHost.catalogue = _catalogue(name, unhealthy=False)
    with manager.manager_paused(cluster), contextlib.ExitStack() as stack:
        stack.callback(cluster.repair)
        stack.callback(hosts.heal)
        stage = _Stage(cluster, stack)
        quiet = 'mysql_ha_backup_promise unless on () ALERTS{alertstate="firing"}'
        wait_until(lambda: bool(stage.query(quiet)), deadline=60, what="quiet", hint=lambda: str(stage.firing()))
        checks = [check("quiet", sorted(stage.firing()), "none")]
        _BackupHost.catalogue = _catalogue(name, unhealthy=True)
        for replica in replicas:
            hosts.inject(replica, "applier_held")
        stage.until("MemberBehind", "FailoverWouldBeSlow")
        hosts.heal()
        for action, undo, alert in (
            ("pause", "resume", "ClusterPausedForLong"),
            (f"members/{replicas[0]}/take-out", f"members/{replicas[0]}/bring-back", "MemberOutForLong"),
        ):
            stage.post(f"clusters/{name}/{action}")
            stage.until(alert)
            stage.post(f"clusters/{name}/{undo}")
        with _running_out(cluster, replicas[0]):
            stage.until("CertificateExpiresSoon", "CertificateExpiresNow", "DiskSpaceLow")
        unlogged = f"SET GLOBAL gtid_purged = '+{uuid.uuid4()}:1'"
        hosts.sql(primary, unlogged)
        try:
            stage.until("MemberLacksTransactions")
        finally:
            for replica in replicas:
                hosts.sql(replica, unlogged)
        stage.until(*(each for each in stage.alerts - {"BackupHostSilent"} if each.startswith("Backup")))
        _BackupHost.catalogue = None
        hosts.kill(primary)
        stage.until("RecoveryUnacknowledged", "ClusterNeedsAttention")
        outage = float(stage.query("mysql_ha_last_recovery_outage_seconds")[0]["value"][1])
        checks.append(check("hook", [f"{outage} s"] if outage >= _HOOK_SECONDS else [], f"outage {outage:.2f} s"))
        panels = json.loads((prometheus.MONITORING / "dashboard.json").read_text().replace("$cluster", name))["panels"]
        # Unknown after a failover until the next failover dry run.
        possible = "mysql_ha_cluster_failover_possible"
        wait_until(lambda: bool(stage.query(possible)), deadline=90, what=possible, hint=lambda: str(stage.firing()))
        empty = [each["title"] for each in panels if not stage.query(each["targets"][0]["expr"])]
        checks.append(check("panels", empty, f"{len(panels)} panels"))
        for each in stage.query("mysql_ha_member_attached == 1"):
            hosts.kill(each["metric"]["member"])
        stage.until("ClusterCannotFailOver", "ClusterNeedsPerson", "BackupHostSilent")
        stage.manager.kill()
        stage.until("ManagerDown")
    silent = stage.alerts - stage.fired - {*_WITNESS_ALERTS, _WITHDRAWN, _STANDBY}
    return [*checks, check("fired", sorted(silent), f"{len(stage.fired)} alerts")], {}


def _withdrawal_round(cluster: Cluster) -> tuple[list[Check], dict[str, Any]]:
    _BackupHost.catalogue = _catalogue(cluster.access.cluster, unhealthy=False)
    with manager.manager_paused(cluster), contextlib.ExitStack() as stack:
        stage = _Stage(cluster, stack)

        def wait_for(query: str) -> None:
            wait_until(lambda: bool(stage.query(query)), deadline=90, what=query, hint=lambda: str(stage.firing()))

        wait_for("mysql_ha_cluster_failover_possible == 1")
        checks = [check("quiet", sorted(stage.firing() & {_WITHDRAWN}), "none about a proof")]
        with incident.staged(cluster) as staged:
            incident.happen(staged, incident.CASES["host_dies"])
            stage.until(_WITHDRAWN)
        wait_for(f'mysql_ha_manager_up unless on () ALERTS{{alertname="{_WITHDRAWN}"}}')
    return [*checks, check("fired", sorted({_WITHDRAWN} - stage.fired), "it ended when the rows were given up")], {}


def _witness_round(lab: Cluster) -> tuple[list[Check], dict[str, Any]]:
    hosts, primary = lab.hosts, lab.primary().name
    replica = next(each.name for each in lab.access.members if each.name != primary)
    _BackupHost.catalogue = _catalogue(lab.access.cluster, unhealthy=False)
    deployed = witnesses.deployed(lab, witnesses.HOST, _PLACE / "playbooks", mysql_ha_witness_max_size=4)
    with deployed as (cluster, _playbooks), contextlib.ExitStack() as stack:
        stack.enter_context(manager.manager_paused(cluster))
        stage, size = _Stage(cluster, stack), "mysql_ha_witness_bytes"
        wait_until(lambda: bool(stage.query(size)), deadline=60, what=size, hint=lambda: str(stage.firing()))
        checks = [check("quiet", sorted(stage.firing() & set(_WITNESS_ALERTS)), "none about the witness")]
        hosts.inject(replica, "applier_held")
        rows = "INSERT INTO lab_witness.filler (body) VALUES (REPEAT(RANDOM_BYTES(1024), 200));" * 17
        hosts.sql(primary, f"{_FILLER}{rows} COMMIT; DROP DATABASE lab_witness")
        stage.until("WitnessFillingUp")
        hosts.heal(replica)
        stack.callback(hosts.run, witnesses.WITNESS_HOST, "systemctl", "start", witnesses.UNIT)
        hosts.run(witnesses.WITNESS_HOST, "systemctl", "stop", witnesses.UNIT)
        stage.until("WitnessNotAcknowledging")
    return [*checks, check("fired", sorted(set(_WITNESS_ALERTS) - stage.fired), f"{len(stage.fired)} alerts")], {}


def run(cluster: Cluster) -> int:
    """Run the drill and return the exit status: 0 if all checks pass."""
    shutil.rmtree(_PLACE, ignore_errors=True)
    _PLACE.mkdir(parents=True)
    version, began_at = cluster.primary().version, time.time()
    cases = {NAME: _round, "withdrawal": _withdrawal_round, "witness": _witness_round}
    rounds = [run_case(name, functools.partial(case, cluster), TITLES) for name, case in cases.items()]
    return write_report(
        rounds,
        TITLES,
        scenario=NAME,
        description=DESCRIPTION,
        all_cases=list(cases),
        server_version=version,
        began_at=began_at,
    )
