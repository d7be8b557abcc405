"""The cases of ``gray_failures``. ``Stage.play`` adds the checks that all of them share."""

from __future__ import annotations

import time
from contextlib import ExitStack, closing, suppress

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import JOURNAL_DIRECTORY
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.deadline import Deadline
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.locks import lock_name
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.write_stall import CRAWL_FACTOR, CRAWL_SECONDS

from drills.errors import DrillError
from drills.gray import judge, obstacles
from drills.gray.stage import LONGEST_STALL, OVERDUE, Stage
from harness import manager, witnesses
from harness.hosts import KILLED
from harness.manager import APPLICATION_HOST, CONTROL_HOST, PROMOTED
from lab import disk_freeze, extra_disks
from lab.faults import Target
from lab.faults.disk import sync_seconds
from lab.names import short_name

UNDELAYED = 4.0
"""The longest pause in seconds where nothing may wait for a timeout."""
_HUNG = "disk_hung"
_PATIENT_CLIENTS = 2
_ACCOUNT_LIMIT = 15
_MANAGER_STATE = "/var/lib/lossless-mysql-ha-manager"


def disk_hung(stage: Stage) -> None:
    """The primary's disk hangs while clients without a timeout wait for it."""
    reach, uuid = stage.cluster.access, stage.old.server_uuid
    stage.write()
    patient = [
        stage.write(endpoint, connections=_PATIENT_CLIENTS, fresh_connections=0, read_timeout=600, stop_timeout=3)
        for endpoint in dict.fromkeys((reach.haproxy_writer, reach.write_endpoint))
    ]
    stage.inject(stage.old.name, _HUNG)
    stage.expect_move()

    def count_waiting() -> int:
        return sum(_PATIENT_CLIENTS - len({line["writer"] for line in each.elsewhere(uuid)}) for each in patient)

    waiting = Deadline(UNDELAYED).wait_until(count_waiting, 0.2, lambda count: not count)
    stage.expect("released", not waiting, f"{waiting} of {_PATIENT_CLIENTS * len(patient)} clients still wait")
    thawed = time.time()
    stage.faults.close()
    stage.wait_until_whole()
    late = sum(len(each.acknowledged(uuid, thawed)) for each in stage.writers)
    stage.expect("no_false_ok", not late, f"{late} commits")


def disk_slow(stage: Stage) -> None:
    """The primary's disk crawls."""
    stage.write(read_timeout=LONGEST_STALL)
    stage.inject(stage.old.name, "disk_slow")
    slow, *others = (sync_seconds(Target(stage.hosts.lab, name)) for name in (stage.old.name, *stage.replicas))
    said = f"{slow * 1000:.0f} ms for a sync, against {min(others) * 1000:.1f} ms"
    stage.expect("crawl", slow > CRAWL_FACTOR * min(others), said)
    stage.expect_move(after=CRAWL_SECONDS)
    stage.facts["moved_after_s"] = round(time.monotonic() - stage.began, 1)


def keeper_down(stage: Stage) -> None:
    """The primary's keeper stays down."""
    stage.write()
    stage.inject(stage.old.name, "keeper_killed")
    stage.expect_move()
    stage.expect_cause("keeper")


def clients_cut_off(stage: Stage) -> None:
    """The proxy cannot reach the primary's host."""
    stage.write()
    stage.inject(stage.old.name, "cut", peer=APPLICATION_HOST)
    stage.expect_move()
    stage.expect_cause(APPLICATION_HOST)


def write_port_blocked(stage: Stage) -> None:
    """A firewall drops the proxy's packets to the primary's write port, and passes its health checks."""
    stage.write()
    _block_write_port(stage, stage.old.name)
    stage.expect_move()
    stage.expect_cause(APPLICATION_HOST)


def clients_reach_nothing(stage: Stage) -> None:
    """The proxy reaches no write port, so no move would help."""
    stage.write()
    for name in (*stage.replicas, stage.old.name):
        _block_write_port(stage, name)
    stage.expect_no_move()
    stage.expect_cause(APPLICATION_HOST)


def lost_acknowledgement(stage: Stage) -> None:
    """The acknowledgement of a heartbeat is lost on an idle cluster, whose manager is paused."""
    hosts, primary = stage.hosts, stage.old.name
    senders = ", ".join(str(hosts.lab.where.host(short_name(each))) for each in (*stage.replicas, APPLICATION_HOST))
    dump_threads = "SELECT ID FROM performance_schema.processlist WHERE COMMAND LIKE 'Binlog Dump%'"
    stage.faults.enter_context(manager.manager_paused(stage.cluster))
    with obstacles.firewall(hosts, primary, f"ip saddr {{ {senders} }} tcp dport {{ 3306, 33062 }} drop"):
        time.sleep(3.0)
        for thread in hosts.sql(primary, dump_threads).split():
            hosts.sql(primary, f"KILL {thread}")
        time.sleep(2.0)
    stage.began = time.monotonic()
    stage.write()
    stage.expect_outage(LONGEST_STALL)
    stage.expect_no_move(1.0)


def lock_held(stage: Stage) -> None:
    """The primary dies while an application holds the cluster's advisory lock on the replicas."""
    stage.write()
    for name in stage.replicas:
        session = stage.faults.enter_context(closing(obstacles.connect_as_application(stage.cluster, name)))
        if not session.one("SELECT GET_LOCK(%s, 10) AS ok", (lock_name(stage.cluster.access.cluster),), within=15)[
            "ok"
        ]:
            raise DrillError(f"the application did not get the lock on {name}")
    stage.inject(stage.old.name, KILLED)
    stage.expect_move(UNDELAYED)


def names_unresolved(stage: Stage) -> None:
    """The primary dies while the manager knows the members by name, and DNS is down."""
    stage.faults.enter_context(obstacles.members_by_name(stage.cluster))
    stage.manager.ready(stage.old.name)
    stage.write()
    with ExitStack() as resolvers:
        for name in (CONTROL_HOST, *stage.replicas):
            resolvers.enter_context(obstacles.addresses_pinned(stage.hosts, name))
            resolvers.enter_context(obstacles.no_name_resolution(stage.hosts, name))
        time.sleep(2.0)  # the pins take the place of the lab's static names
        stage.inject(stage.old.name, KILLED)
        stage.expect_move(UNDELAYED)
    # Restoring the addresses restarts the manager, which must not interrupt the rejoin.
    stage.hosts.heal(stage.old.name, KILLED)
    stage.wait_until_whole()


def connections_full(stage: Stage) -> None:
    """The primary dies while an application fills max_connections everywhere, until the promotion."""
    stage.write()
    with ExitStack() as storm:
        for name in (*stage.replicas, stage.old.name):
            storm.enter_context(obstacles.connections_full(stage.cluster, name))
        time.sleep(judge.NOTICED_WITHIN + 1.0)
        stage.expect_cause("connections")
        stage.inject(stage.old.name, KILLED)
        Deadline(LONGEST_STALL + OVERDUE).wait_until(
            stage.recoveries, 0.5, lambda found: any(each["outcome"] == PROMOTED for each in found)
        )
    stage.expect_move()


def logins_fail(stage: Stage) -> None:
    """The primary's init_connect fails for an application that connects for each request."""
    stage.write(connections=0)
    _set_on_primary(stage, "init_connect", "'CALL missing.routine()'")
    stage.expect_move()
    stage.expect_cause("init_connect")


def account_at_limit(stage: Stage) -> None:
    """Idle sessions keep the application's account at max_user_connections, which is a deliberate limit."""
    stage.write(connections=0)
    # MySQL counts only the sessions that connect while there is a limit.
    _set_on_primary(stage, "max_user_connections", str(_ACCOUNT_LIMIT))
    for _attempt in range(2 * _ACCOUNT_LIMIT):
        with suppress(HaError):
            stage.faults.enter_context(closing(obstacles.connect_as_application(stage.cluster, stage.old.name)))
    stage.expect_no_move()
    stage.expect_cause("max_user_connections")


def restarted_cut_off(stage: Stage) -> None:
    """The primary restarts during a pause of the manager, and its replicas cannot reconnect to it."""
    stage.write()
    replicas = ", ".join(str(stage.hosts.lab.where.host(short_name(each))) for each in stage.replicas)
    with manager.manager_paused(stage.cluster):
        stage.inject(stage.old.name, KILLED)
        stage.faults.enter_context(obstacles.firewall(stage.hosts, stage.old.name, f"ip saddr {{ {replicas} }} drop"))
        stage.hosts.heal(stage.old.name, KILLED)
        Deadline(60).wait_until(lambda: stage.manager.status()["members"][stage.old.name]["answer"] == "ok", 0.5)
    stage.expect_move(round(time.monotonic() - stage.began + LONGEST_STALL, 1))


def replica_disk_hung(stage: Stage) -> None:
    """A replica's disk hangs. Later, a switchover elects its target."""
    stage.write()
    stage.inject(stage.replicas[0], _HUNG)
    stage.expect_no_move()
    stage.expect_cause(stage.replicas[0], writes_go_on=True)
    entry = stage.manager.switchover()
    if stage.cluster.access.k == 1 and entry.get("code") == "too_few_acknowledgers":
        # With k=1, the proof needs every replica.
        stage.expect("not_elected", stage.replicas[0] in entry["next_step"], f"refused: {entry['next_step']}")
        stage.expect_outage(UNDELAYED)
        return
    stage.expect("not_elected", entry.get("new_primary") in stage.replicas[1:], str(entry.get("new_primary") or entry))
    stage.expect_move(UNDELAYED)


def witness_disk_hung(stage: Stage) -> None:
    """The disk of a witness hangs."""
    host = witnesses.WITNESS_HOST if witnesses.layout_of(stage.hosts) == witnesses.HOST else stage.replicas[0]
    _hang_service_disk(stage, host, witnesses.UNIT, witnesses.DIRECTORY)
    stage.expect_no_move()
    stage.expect_outage(UNDELAYED)


def manager_disk_hung(stage: Stage) -> None:
    """The primary dies while the disk with the manager's history and journals hangs."""
    _hang_service_disk(stage, CONTROL_HOST, manager.UNIT, _MANAGER_STATE, JOURNAL_DIRECTORY)
    stage.inject(stage.old.name, KILLED)
    stage.expect_move()


def manager_disk_full(stage: Stage) -> None:
    """The primary dies while the disk with the manager's history and journals is full."""
    target, filler = Target(stage.hosts.lab, CONTROL_HOST), f"{_MANAGER_STATE}/filler"
    stage.faults.enter_context(extra_disks.attached(target, manager.UNIT, (_MANAGER_STATE, JOURNAL_DIRECTORY)))
    stage.manager.ready(stage.old.name)
    stage.write()
    stage.hosts.run(CONTROL_HOST, "sh", "-c", f"fallocate -l 1T {filler}; cat /dev/zero >> {filler}", check=False)
    try:
        stage.inject(stage.old.name, KILLED)
        stage.expect_move(UNDELAYED)
    finally:
        stage.hosts.run(CONTROL_HOST, "rm", filler)
    Deadline(OVERDUE).wait_until(lambda: "history" not in stage.statuses[-1].text, 0.5)


def read_lock(stage: Stage) -> None:
    """An administrator holds the global read lock on the primary."""
    stage.write()
    stage.inject(stage.old.name, "applier_held")
    stage.expect_no_move()
    stage.expect_cause("global read lock")
    stage.faults.close()
    stage.expect_no_move(2.0)


def operator_failover(stage: Stage) -> None:
    """The primary's disk hangs while the manager is paused, until an operator runs mysql-ha failover."""
    stage.write()
    stage.faults.enter_context(manager.manager_paused(stage.cluster))
    stage.inject(stage.old.name, _HUNG)
    stage.expect_no_move()
    waited = time.monotonic() - stage.began
    answer = stage.manager.ask("failover", stage.cluster.access.cluster, "--by", manager.BY)
    if answer.get("outcome") != PROMOTED:
        raise DrillError(f"mysql-ha failover: {answer}")
    stage.expect_move(round(waited + UNDELAYED, 1))


def _set_on_primary(stage: Stage, variable: str, value: str) -> None:
    before = stage.hosts.sql(stage.old.name, f"SELECT QUOTE(@@GLOBAL.{variable})")
    before = before.strip("'") if value.isdigit() else before
    stage.faults.callback(stage.hosts.sql, stage.old.name, f"SET GLOBAL {variable} = {before}")
    stage.hosts.sql(stage.old.name, f"SET GLOBAL {variable} = {value}")
    stage.began = time.monotonic()


def _block_write_port(stage: Stage, name: str) -> None:
    proxy, port = stage.hosts.lab.where.host(APPLICATION_HOST), stage.cluster.access.write_ports[name]
    stage.began = time.monotonic()
    stage.faults.enter_context(obstacles.firewall(stage.hosts, name, f"ip saddr {proxy} tcp dport {port} drop"))


def _hang_service_disk(stage: Stage, host: str, unit: str, *directories: str) -> None:
    disk = stage.faults.enter_context(extra_disks.attached(Target(stage.hosts.lab, host), unit, directories))
    stage.manager.ready(stage.old.name)
    stage.write()
    stage.began = time.monotonic()
    disk_freeze.freeze(stage.hosts.lab.config, disk)


TOTAL_STALLS = (
    disk_hung,
    keeper_down,
    clients_cut_off,
    write_port_blocked,
    lost_acknowledgement,
    lock_held,
    names_unresolved,
    connections_full,
    logins_fail,
    manager_disk_hung,
    manager_disk_full,
)
WITHOUT_WITNESSES = (
    *TOTAL_STALLS,
    disk_slow,
    replica_disk_hung,
    clients_reach_nothing,
    account_at_limit,
    restarted_cut_off,
    read_lock,
    operator_failover,
)
WITH_WITNESSES = (disk_hung, keeper_down, lost_acknowledgement, connections_full, replica_disk_hung, witness_disk_hung)
"""The cases in which it matters what acknowledges."""
CASES = {each.__name__: each for each in (*WITHOUT_WITNESSES, witness_disk_hung)}
