"""The cases of ``certificates``."""

from __future__ import annotations

import contextlib
import time
from pathlib import Path

from drills.core.service_mutant import Mutant, installed
from drills.operations.stage import Stage
from harness import keeper, manager
from harness.manager import APPLICATION_HOST

MUTANTS = {
    "never_loaded": Mutant(
        "certificates",
        "renewed",
        keeper.UNIT,
        "certificates/renewal.py",
        "reload_tls(session, connect, within=_WITHIN)",
        "pass",
    )
}
_LIFETIME, _RENEW_BEFORE, _DAY = 60, 45, 86400
_CA = "/etc/lossless-mysql-ha/tls/ca.pem"
_TIMER = "lossless-mysql-ha-renewal.timer"


def _expiry(stage: Stage) -> list[float]:
    """Return when the certificates expire that the servers and their witnesses present."""
    reports = [state.host_report for state in stage.cluster.observe()[0].states.values() if not state.witness]
    return [at for each in reports if each for name, at in each.certificates.items() if name != "CA"]


def _shorten_lifetime(stage: Stage) -> None:
    stage.playbooks.run("site", __server_renewal_days=_LIFETIME / _DAY, __server_renewal_before=_RENEW_BEFORE / _DAY)
    stage.expect("renewed", f"for {_LIFETIME} s", lambda: max(_expiry(stage)) <= time.time() + _LIFETIME, _LIFETIME)


def _renew(stage: Stage) -> bool:
    _shorten_lifetime(stage)
    with installed(stage.cluster, MUTANTS[stage.mutant]) if stage.mutant else contextlib.nullcontext():
        first_end = time.time() + _LIFETIME

        def renewed_since(moment: float, said: str) -> bool:
            return stage.expect("renewed", said, lambda: min(_expiry(stage), default=0) > moment, _RENEW_BEFORE)

        if not (renewed_since(first_end, "once") and renewed_since(time.time() + _LIFETIME, "twice")):
            return False
    return stage.expect("renewed", "the first ones have expired", lambda: time.time() > first_end, _LIFETIME)


def _trust_deployed_ca(stage: Stage) -> str:
    text = stage.cluster.hosts.run(APPLICATION_HOST, "cat", _CA)
    Path(stage.cluster.access.ca).write_text(text + "\n")
    return text


def renewal_and_rollover(stage: Stage) -> None:
    old = _trust_deployed_ca(stage)
    with stage.writing(flawless=True):
        renewed = False
        try:
            renewed = _renew(stage)
        finally:
            # Either restores the usual lifetime. The timer stays frequent for now: it may fetch one more short-lived
            # certificate during the run, which would expire before an hourly check.
            playbook = "rotate_ca" if renewed else "site"
            stage.playbooks.run(playbook, mysql_ha_ca_step="trust", __server_renewal_before=_RENEW_BEFORE / _DAY)
    if not renewed:
        stage.playbooks.run("site")
        return
    refused = stage.playbooks.attempt("rotate_ca", mysql_ha_ca_step="finish")
    stage.expect("refusal", "a skipped step", lambda: refused.status and "next step is switch" in refused.output)
    _trust_deployed_ca(stage)
    with stage.writing(flawless=True):
        for step in ("switch", "finish"):
            stage.playbooks.run("rotate_ca", mysql_ha_ca_step=step)
    new, hosts = _trust_deployed_ca(stage), stage.cluster.hosts
    everywhere = {hosts.run(name, "cat", _CA) for name in hosts.names}
    stage.expect("replaced", f"on {len(hosts.names)} hosts", lambda: everywhere == {new} and old not in new)
    with stage.writing():
        stage.fail_over()


def all_expired(stage: Stage) -> None:
    """The timers have failed unnoticed, and then the replicas and the manager must reconnect."""
    hosts, (primary, replicas) = stage.cluster.hosts, stage.roles()
    _trust_deployed_ca(stage)
    with stage.writing():
        _shorten_lifetime(stage)
        try:
            for name in stage.names:
                hosts.run(name, "systemctl", "stop", _TIMER, _TIMER.replace(".timer", ".service"))
            time.sleep(_LIFETIME + 1)
            dumps = "SELECT ID FROM performance_schema.processlist WHERE COMMAND LIKE 'Binlog Dump%'"
            for each in stage.sql(primary, dumps).split():
                stage.sql(primary, f"KILL {each}")
            hosts.run(manager.CONTROL_HOST, "systemctl", "restart", manager.UNIT)
            errors = "SELECT LAST_ERROR_MESSAGE FROM performance_schema.replication_connection_status"
            stage.expect(
                "expired",
                "no replica can connect",
                lambda: all("SSL" in stage.sql(name, errors) for name in replicas),
                _LIFETIME,
            )
        finally:
            stage.playbooks.run("site")
        stage.whole()
        stage.expect("reissued", "for over a day", lambda: min(_expiry(stage)) > time.time() + _DAY)
        stage.fail_over()
