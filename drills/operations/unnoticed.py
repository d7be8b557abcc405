"""The case of ``unnoticed_maintenance``: planned work beside real applications that do not retry."""

from __future__ import annotations

import contextlib
import secrets
import time
from collections.abc import Iterator

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session

from drills.core import service_mutant
from drills.core.checks import check
from drills.operations.stage import Stage
from drills.recovery import LIBRARY
from harness import keeper
from harness.applications import run as applications
from harness.applications.programs import REAL
from harness.applications.run import TABLE, Application, Running, sidecar
from lab import config

NAME = "unnoticed_maintenance"
MUTANTS = {
    "no_suspension": service_mutant.Mutant(
        NAME, "unnoticed", keeper.UNIT, "keeper/suspension.py", "max(self.until - facts.now, 0.0)", "0.0"
    )
}
_REPORT, _PERSISTENT = "report", ("persistent", "persistent_vip")
_CHANGED_PASSWORDS = ("keeper", "manager")
"""Those that the drill itself does not use."""


def maintenance(stage: Stage) -> None:
    cluster, access = stage.cluster, stage.cluster.access
    writer = sidecar(access.haproxy_writer)
    chosen = {name: Application(name, writer) for name in REAL}
    chosen[_REPORT] = Application(_REPORT, sidecar(access.haproxy_reader))
    # Without a pool, these notice every broken connection.
    for name, endpoint in zip(_PERSISTENT, (writer, access.write_endpoint), strict=True):
        chosen[name] = Application("persistent", endpoint)
    mutant = service_mutant.installed(cluster, MUTANTS[stage.mutant]) if stage.mutant else contextlib.nullcontext()
    with mutant, applications.running(cluster, chosen) as running:
        with _unnoticed(stage, running, "a pause of mysqld of 1.6 s"):
            applications.pause_mysqld(cluster, stage.roles()[0], 1.6)
        if stage.mutant:
            return  # site would remove it
        with _unnoticed(stage, running, "an update of the collection"):
            _update(stage)
        with _unnoticed(stage, running, "change_passwords"):
            for account in _CHANGED_PASSWORDS:
                (config.load().state / "secrets" / account).write_text(f"{secrets.token_hex(12)}\n")
            stage.playbooks.run("change_passwords")
        with _unnoticed(stage, running, "rolling_restart", switchovers=1), _idle_reader(stage):
            stage.playbooks.run("rolling_restart", mysql_ha_reboot=False)
        done = {each.row for name in set(chosen) - {_REPORT} for each in running.requests(name) if not each.error}
    stage.write("DO 0")
    for name in stage.names:
        missing = done - set(map(int, stage.sql(name, f"SELECT id FROM {TABLE} WHERE done").split()))
        stage.checks.append(check("rows", [f"{name} lacks {len(missing)}"] if missing else [], f"{len(done)} rows"))


def _update(stage: Stage) -> None:
    """Make the installed library differ, so that site replaces it and restarts the services."""
    for name in stage.names:
        stage.cluster.hosts.run(name, "sh", "-c", f"echo >>$(find {LIBRARY}/ -name version.py)")
    began = stage.playbooks.run("site").began
    started = [stage.cluster.keeper_status(name)["started_at"] for name in stage.names]
    stage.expect("updated", "every keeper was restarted", lambda: min(started) > began)


@contextlib.contextmanager
def _idle_reader(stage: Stage) -> Iterator[None]:
    access = stage.cluster.access
    with contextlib.closing(Session.connect("reader", *access.write_endpoint, access.writer, within=10)) as session:
        for statement in ("BEGIN", f"SELECT COUNT(*) FROM {TABLE}"):
            session.execute(statement, within=10)
        yield


@contextlib.contextmanager
def _unnoticed(stage: Stage, running: Running, what: str, switchovers: int = 0) -> Iterator[None]:
    """Allow no error, except one in each switchover on a connection that outlives its requests."""
    began, before = time.time(), stage.cluster.primary().term
    yield
    running.await_success()
    stage.whole()
    after, wrong, seen = stage.cluster.primary().term, [], []
    if not (before and after and after.term - before.term == switchovers):
        wrong.append(f"{what}: the primary should have moved {switchovers} times")
    for name in running.processes:
        errors = running.errors(name, began)
        allowed = 0 if name in ("pdo", _REPORT) else switchovers
        seen += [f"{name}: {each.error} ({each.stage})" for each in errors[:2]]
        if len(errors) > allowed or not all(each.is_harmless for each in errors):
            wrong.append(f"{what}: {len(errors)} errors, {seen[-1]}")
    longest = max(each.ended - each.began for name in REAL for each in running.requests(name, began))
    stage.checks.append(check("unnoticed", wrong, f"{what}: {', '.join(seen) or 'no error'}; at most {longest:.1f} s"))
