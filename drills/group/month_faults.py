"""The faults of the drill cluster_month. The drill heals whatever an event leaves, and waits for all members."""

from __future__ import annotations

import time
from collections.abc import Sequence

from drills.core.checks import Check
from drills.group.judge import equal, within
from drills.group.month_stage import Stage
from harness.innodb_cluster import ROUTER
from harness.manager import APPLICATION_HOST
from lab.faults import UNIT

RECOVERY_SECONDS = 20.0
_LINK_CUT_SECONDS = 92.0
_LOCKED_SECONDS = 15.0
_EVENTS = "lossless_month"
_TICK = f"ON SCHEDULE EVERY 1 SECOND {{}} DO BEGIN INSERT INTO {_EVENTS}.tick (job) VALUES ('{{}}'); COMMIT; END"


def _recorded(stage: Stage, old: str, after: float, verdict: str) -> Check:
    entry = stage.election(old, after)
    found = (entry["trigger"], entry["verdict"], entry["outage_ms"] is not None, [h["ok"] for h in entry["hooks"]])
    return equal("recorded", found, ("automatic", verdict, True, [True]))


def election(stage: Stage) -> Sequence[Check]:
    """Crash the primary. Of its two scheduled events, the enabled one must go on, and only that."""
    old = stage.primary
    stage.sql(
        old,
        f"DROP DATABASE IF EXISTS {_EVENTS}; CREATE DATABASE {_EVENTS};"
        f" CREATE TABLE {_EVENTS}.tick (id INT AUTO_INCREMENT PRIMARY KEY, job VARCHAR(9));\nDELIMITER //\n"
        f"CREATE EVENT {_EVENTS}.fees {_TICK.format('ENABLE', 'fees')}//\n"
        f"CREATE EVENT {_EVENTS}.retired {_TICK.format('DISABLE', 'retired')}//",
    )
    recorded = f"SELECT COUNT(*) FROM lossless_ha.event_state WHERE event_schema = '{_EVENTS}'"
    exists = "SHOW TABLES FROM lossless_ha LIKE 'event_state'"
    stage.seconds_until("events are recorded", lambda: stage.sql(old, exists) and stage.sql(old, recorded) == "2")
    began = time.time()
    stage.hosts.inject(old, "mysqld_kill")
    checks = [within("in_time", stage.until_writes(), RECOVERY_SECONDS), _recorded(stage, old, began, "dead")]
    new, ticks = stage.primary, f"SELECT COUNT(*) FROM {_EVENTS}.tick"
    before = int(stage.sql(new, ticks))
    stage.seconds_until("the event runs on the new primary", lambda: int(stage.sql(new, ticks)) > before + 2)
    checks.append(equal("followed", stage.sql(new, f"SELECT DISTINCT job FROM {_EVENTS}.tick"), "fees"))
    stage.sql(new, f"DROP DATABASE {_EVENTS}")
    return checks


def primary_locked(stage: Stage) -> Sequence[Check]:
    """A client holds a global read lock on the primary. That is an outage, but no reason for an election."""
    primary = stage.primary
    stage.hosts.inject(primary, "applier_held")
    time.sleep(_LOCKED_SECONDS)
    seen = stage.status()
    named = any("global read lock" in each for each in seen["reasons"])
    return [equal("reported", (seen["writes"]["state"], named, seen["primary"]), ("waiting", True, primary))]


def primary_disk_full(stage: Stage) -> Sequence[Check]:
    old, began = stage.primary, time.time()
    stage.hosts.inject(old, "disk_full")
    recorded = _recorded(stage, old, began, "disk_full")
    return [recorded, within("in_time", time.time() - began, RECOVERY_SECONDS)]


def secondary_disk_full(stage: Stage) -> Sequence[Check]:
    """Fill the disk of the member that would be elected, and then crash the primary."""
    old, (full, *_others) = stage.primary, stage.successors()
    stage.hosts.inject(full, "disk_full")
    stage.until_reported(full, "is full")
    time.sleep(10)
    used = _readers_reach(stage, full)
    stage.hosts.inject(old, "mysqld_kill")
    stage.until_writes()
    errant = [each for each in stage.status()["reasons"] if "errant" in each]
    return [equal("avoided", (used, stage.primary == full, errant), (False, False, []))]


def secondary_stuck(stage: Stage) -> Sequence[Check]:
    """Block the applier of the member that would be elected, and then crash the primary."""
    old, (stuck, *_others) = stage.primary, stage.successors()
    stage.hosts.inject(stuck, "applier_held")
    stage.until_reported(stuck, "it lags")
    stage.seconds_until(f"Router stops using {stuck}", lambda: not _readers_reach(stage, stuck))
    lag = stage.status()["members"][stuck]["lag_s"]
    stage.hosts.inject(old, "mysqld_kill")
    stage.until_writes()
    checks = [equal("reported", lag > 5, True), equal("avoided", stage.primary == stuck, False)]
    stage.hosts.heal(stuck)
    stage.seconds_until(f"Router uses {stuck} again", lambda: _readers_reach(stage, stuck))
    return checks


def backlog(stage: Stage) -> Sequence[Check]:
    """Crash the primary while all secondaries lag. The advice must be to wait."""
    old, secondaries = stage.primary, stage.successors()
    for name in secondaries:
        stage.hosts.inject(name, "applier_held")
    time.sleep(3)
    stage.hosts.kill(old)
    stage.seconds_until("an election", lambda: stage.status()["primary"] in secondaries)
    stage.until_reported(stage.status()["primary"], "it was elected")
    seen = stage.status()
    advice = f"Wait for {seen['primary']} to apply its backlog" in seen["advice"]["text"]
    for name in secondaries:
        stage.hosts.heal(name, "applier_held")
    return [equal("reported", (seen["writes"]["state"], advice), ("closed", True))]


def _readers_reach(stage: Stage, name: str) -> bool:
    """Return whether one of several connections to Router's read port reaches this member."""
    login = stage.cluster.access.writer
    directory, file = "/root", "month.cnf"
    stage.hosts.put(APPLICATION_HOST, directory, file, f'[client]\nuser={login.user}\npassword="{login.password}"\n')
    ask = f"mysql --defaults-file={directory}/{file} -h {ROUTER[0]} -P {ROUTER[1] + 1} -Ne 'SELECT @@report_host'"
    loop = f"for n in 1 2 3 4 5 6; do {ask} || exit; done; rm {directory}/{file}"
    (host,) = (each.host for each in stage.cluster.access.members if each.name == name)
    return host in stage.hosts.run(APPLICATION_HOST, "sh", "-c", loop).split()


def _one_stopped_then_crash(stage: Stage, stopped: str, crashed: str) -> None:
    stage.hosts.inject(stopped, "mysqld_stop")
    stage.until_writes()
    stage.hosts.inject(crashed, "mysqld_kill")


def one_stopped_one_crashes(stage: Stage) -> Sequence[Check]:
    stopped, crashed, *_others = stage.successors()
    _one_stopped_then_crash(stage, stopped, crashed)
    return [within("in_time", stage.until_writes(), RECOVERY_SECONDS)]


def one_stopped_primary_crashes(stage: Stage) -> Sequence[Check]:
    _one_stopped_then_crash(stage, stage.successors()[0], stage.primary)
    return [within("in_time", stage.until_writes(), RECOVERY_SECONDS)]


def _rejoins(stage: Stage, name: str, fault: str) -> Check:
    """Heal the network, and check how soon all members are in the group. Catching up depends on the load."""
    stage.hosts.heal(name, fault)

    def all_joined() -> bool:
        return all(each.state in ("ONLINE", "RECOVERING") for each in stage.cluster.observe().rows)

    return within("in_time", stage.seconds_until("all members rejoin", all_joined), RECOVERY_SECONDS)


def link_cut(stage: Stage) -> Sequence[Check]:
    """Cut the link between the primary and one secondary."""
    primary = stage.primary
    stage.hosts.inject(primary, "cut", {"peer": stage.successors()[0], "direction": "both"})
    time.sleep(_LINK_CUT_SECONDS)
    return [_rejoins(stage, primary, "cut")]


def primary_isolated(stage: Stage) -> Sequence[Check]:
    old, began = stage.primary, time.time()
    stage.hosts.inject(old, "isolate")
    recorded = _recorded(stage, old, began, "dead")
    time.sleep(max(began + _LINK_CUT_SECONDS - time.time(), 0))
    return [recorded, _rejoins(stage, old, "isolate")]


def stopped_on_purpose(stage: Stage) -> Sequence[Check]:
    """An operator's STOP GROUP_REPLICATION holds until mysqld is restarted."""
    name = stage.successors()[0]
    stage.sql(name, "STOP GROUP_REPLICATION")
    stage.until_reported(name, "stopped on purpose")
    time.sleep(5)
    state = stage.status()["members"][name]["group_state"]
    stage.hosts.run(name, "systemctl", "restart", UNIT)
    return [equal("reported", state, "(MISSING)")]


EVENTS = (
    *(election, primary_locked, primary_disk_full, secondary_disk_full, secondary_stuck, backlog),
    *(one_stopped_one_crashes, one_stopped_primary_crashes, link_cut, primary_isolated, stopped_on_purpose),
)
