"""The balancer cases. Each starts from a healthy cluster under load and returns its own checks."""

from __future__ import annotations

import contextlib
import dataclasses
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import ServerState

from drills.balancer import applications, clients, judge
from drills.balancer.instance import wait_until
from drills.balancer.stage import BalancerStage
from drills.core.checks import Check
from drills.errors import DrillError
from harness import access, manager
from harness.access import Endpoint
from harness.haproxy import HAProxy
from harness.probe import mysql_responds

RESET_BOUND = 2.0
"""Seconds from the new primary's first commit until the old write port has ended its connections."""
MARK_DOWN_BOUND = 4.0
"""The role's defaults: five checks of 0.3 s, 0.3 s apart, and 1 s for a check that was waiting for its answer."""
DEAD_PEER_BOUND = 35.0
"""The role's ``haproxy_dead_peer_timeout``, and the keepalive's idle time."""
WATCHDOG_BOUND = 20.0
"""systemd's watchdog of 5 s, its stop timeout of up to 10 s, and the start."""
HELD_SECONDS = 5.0
SYSBENCH_SECONDS = 25
_HEALTH_UNIT, _KEEPER_UNIT = "lossless-mysql-ha-health", "lossless-mysql-ha-keeper"
_REJOIN_UNIT = "lossless-mysql-ha-rejoin.service"


@contextlib.contextmanager
def _rejoin_held(stage: BalancerStage, name: str) -> Iterator[None]:
    """Keep a server from replicating from the primary after its next start."""
    directory = f"/etc/systemd/system/{_REJOIN_UNIT}.d"
    stage.run(name, "mkdir", "-p", directory)
    stage.cluster.hosts.put(name, directory, "drill.conf", "[Unit]\nConditionPathExists=!/\n")
    try:
        yield
    finally:
        stage.run(name, "rm", f"{directory}/drill.conf")
        stage.run(name, "systemctl", "daemon-reload")
        stage.run(name, "systemctl", "start", "--no-block", _REJOIN_UNIT)


def rebooted_primary(stage: BalancerStage, old: ServerState) -> list[Check]:
    member = next(member for member in stage.cluster.access.members if member.name == old.name)
    direct = Endpoint(member.host, member.replication_port)
    with contextlib.ExitStack() as polled:
        with contextlib.ExitStack() as held:
            held.enter_context(_rejoin_held(stage, old.name))
            with stage.unplugged(old):
                stage.wait_for_failover(old.server_uuid)
                held.enter_context(manager.manager_paused(stage.cluster))
                wait_until(lambda: old.name not in stage.haproxy.status()["primary"], 30, "the mark-down")
                answers = polled.enter_context(clients.polling(stage.haproxy.reader, stage.cluster.access.admin))
            wait_until(lambda: mysql_responds(direct), 120, f"mysqld of {old.name} accepts connections")
            held_from = time.time()
            time.sleep(HELD_SECONDS)
            held_until = time.time()
            if clients.ask(direct, stage.cluster.access.admin).replicating:
                raise DrillError(f"{old.name} replicates although its rejoin was held back")
            if any(one.server_uuid == old.server_uuid for one in answers):
                # HAProxy routes wrongly, so waiting for its correct view would only hide this finding.
                return [judge.reads(list(answers), old.server_uuid, held_from, held_until)]
        stage.ready()
        wait_until(lambda: any(one.server_uuid == old.server_uuid for one in answers), 30, f"a read on {old.name}")
    return [judge.reads(answers, old.server_uuid, held_from, held_until)]


def all_backends_up(stage: BalancerStage, old: ServerState) -> list[Check]:
    def connect(primary: ServerState) -> Check:
        answers = [clients.ask(stage.haproxy.writer, stage.cluster.access.admin) for _attempt in range(30)]
        return judge.lease_holder(answers, primary.server_uuid)

    # HAProxy's first choice is the first member: the lease holder differs from it before or after the switchover.
    with HAProxy(stage.cluster).all_up():
        before = connect(old)
        return [before, connect(stage.switch_over(old))] if before["holds"] else [before]


def reload_then_switchover(stage: BalancerStage, old: ServerState) -> list[Check]:
    with clients.Waiting(stage.haproxy.writer, stage.cluster.access.writer) as waiting:
        began = time.time()
        stage.haproxy.reload()
        kept = judge.kept(waiting.ended(within=2.0), stage.writer_log(began))
        new = stage.switch_over(old)
        first_commit = stage.writer.acknowledged(new.server_uuid, after=began)[0]["ended_wall"]
        return [kept, judge.closed(waiting.ended(RESET_BOUND), first_commit, RESET_BOUND, "in the old process")]


def vanished_primary(stage: BalancerStage, old: ServerState) -> list[Check]:
    login = stage.cluster.access.writer
    with clients.Waiting(stage.haproxy.writer, login) as before_reload:
        stage.haproxy.reload()
        with clients.Waiting(stage.haproxy.writer, login) as current:
            if any([*before_reload.ended(), *current.ended(within=1.0)]):
                raise DrillError("a connection ended before the fault")
            with stage.unplugged(old) as since:
                checks = [
                    judge.closed(current.ended(MARK_DOWN_BOUND), since, MARK_DOWN_BOUND, "in the current process"),
                    judge.closed(before_reload.ended(DEAD_PEER_BOUND), since, DEAD_PEER_BOUND, "from before a reload"),
                ]
                stage.wait_for_failover(old.server_uuid)
    return checks


def _stuck(unit: str) -> Callable[[BalancerStage, ServerState], list[Check]]:
    def case(stage: BalancerStage, primary: ServerState) -> list[Check]:
        def pid() -> str:
            return stage.run(primary.name, "systemctl", "show", "-P", "MainPID", unit)

        def routed() -> bool:
            return (
                pid() not in (frozen, "0")
                and bool(stage.haproxy.status()["primary"])
                and mysql_responds(stage.haproxy.writer)
            )

        frozen = pid()
        if frozen == "0":
            raise DrillError(f"{unit} does not run on {primary.name}")
        stage.run(primary.name, "kill", "-STOP", frozen)
        try:
            seconds = wait_until(routed, 3 * WATCHDOG_BOUND, f"{unit} is replaced, and HAProxy has a primary")
        finally:
            stage.run(primary.name, "systemctl", "kill", "--signal=CONT", unit)
        return [judge.recovered(unit, seconds, WATCHDOG_BOUND)]

    return case


def jdbc_pool(stage: BalancerStage, first: ServerState) -> list[Check]:
    table = applications.POOL_TABLE
    stage.sql(first.name, f"DROP TABLE IF EXISTS {table}; CREATE TABLE {table} (id BIGINT PRIMARY KEY)")
    with applications.Pool(stage.cluster, stage.haproxy.writer.port, stage.directory) as pool:

        def warm(primary: ServerState) -> float:
            began = time.time()
            wait_until(lambda: sum(w.server_uuid == primary.server_uuid for w in pool.writes(began)) > 50, 90, "JDBC")
            return began

        def judged(old: ServerState, began: float, event: str) -> Check:
            time.sleep(judge.SETTLE + HELD_SECONDS)
            return judge.pool(pool.writes(began), old.server_uuid, event)

        began = warm(first)
        stage.switch_over(first)
        checks = [judged(first, began, "switchover")]
        second = stage.ready()
        began = warm(second)
        with stage.crashed(second):
            checks.append(judged(second, began, "failover"))
        acknowledged = [write.identifier for write in pool.writes() if write.server_uuid]
    primary = stage.ready()
    checks.append(judge.stored(acknowledged, stage.column(f"SELECT id FROM {table}")))
    stage.sql(primary.name, f"DROP TABLE {table}")
    return checks


def sysbench(stage: BalancerStage, old: ServerState) -> list[Check]:
    table = applications.SYSBENCH_TABLE
    count = f"SELECT COUNT(*) FROM {table}"
    stage.sql(old.name, f"DROP TABLE IF EXISTS {table}")
    with applications.sysbench(stage.cluster, old.name, stage.haproxy.writer.port, SYSBENCH_SECONDS) as process:
        wait_until(lambda: int(stage.sql(old.name, count)) > 50, SYSBENCH_SECONDS / 2, "sysbench has committed")
        with stage.crashed(old):
            try:
                output = process.communicate(timeout=SYSBENCH_SECONDS + 30)[0]
            except subprocess.TimeoutExpired as error:
                raise DrillError("sysbench hangs after the failover") from error
    (stage.directory / "sysbench.log").write_text(output)
    primary = stage.ready()
    rows = {name: found[0] for name, found in stage.column(count).items()}
    stage.sql(primary.name, f"DROP TABLE {table}; DROP USER {applications.SYSBENCH_USER}")
    return judge.sysbench(process.returncode, output, rows)


def member_change(stage: BalancerStage, primary: ServerState) -> list[Check]:
    members, login = stage.cluster.access.members, stage.cluster.access.writer
    leaving = next(member.name for member in members if member.name != primary.name)

    def deploy(names: list[str]) -> None:
        listed = [dataclasses.asdict(member) for member in members if member.name in names]
        access.play("lossless.mysql_ha.haproxy", haproxy_members=listed)
        found = list(stage.haproxy.status()["backends"]["reader"])
        if found != names:
            raise DrillError(f"HAProxy should have the members {names}, and has {found}")

    # The readers are spread over all replicas, the one that leaves among them.
    with (
        clients.Waiting(stage.haproxy.writer, login) as writers,
        clients.Waiting(stage.haproxy.reader, login, 2 * len(members)) as readers,
    ):
        began = time.time()
        try:
            deploy([member.name for member in members if member.name != leaving])
        finally:
            deploy([member.name for member in members])
        return [judge.kept([*writers.ended(), *readers.ended()], stage.writer_log(began))]


@dataclasses.dataclass(frozen=True)
class Case:
    run: Callable[[BalancerStage, ServerState], list[Check]]
    description: str


CASES: Mapping[str, Case] = {
    "rebooted_primary": Case(rebooted_primary, "the old primary reboots and does not replicate yet (ProxySQL 5135)"),
    "all_backends_up": Case(all_backends_up, "HAProxy believes that every backend is up (HAProxy 3298)"),
    "reload_then_switchover": Case(reload_then_switchover, "a reload, then a switchover (HAProxy 3330)"),
    "vanished_primary": Case(vanished_primary, "the primary's host vanishes under open connections (Patroni 421)"),
    "stuck_health_service": Case(_stuck(_HEALTH_UNIT), "the primary's health service freezes (Patroni 2263)"),
    "stuck_keeper": Case(_stuck(_KEEPER_UNIT), "the primary's keeper freezes (Patroni 2263)"),
    "jdbc_pool": Case(jdbc_pool, "a HikariCP pool through a switchover and a failover (HikariCP 2185)"),
    "sysbench": Case(sysbench, "sysbench through a failover"),
    "member_change": Case(member_change, "the playbook haproxy removes a member and adds it again, under load"),
}


@dataclasses.dataclass(frozen=True)
class Mutant:
    """A change to HAProxy's configuration with which ``case`` must fail."""

    case: str
    pattern: str
    replacement: str


MUTANTS: Mapping[str, Mutant] = {
    "no_replica_check": Mutant("rebooted_primary", r"GET /replica\S*", "GET /health"),
    "no_write_port": Mutant("all_backends_up", r":3307\b", ":3306"),
    "no_shutdown_sessions": Mutant("vanished_primary", "on-marked-down shutdown-sessions", ""),
    "hard_stop": Mutant("reload_then_switchover", "noreuseport", "noreuseport\n    hard-stop-after 100ms"),
}
