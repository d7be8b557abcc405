"""The cases of ``foreign_acknowledger``: a CDC client takes the place of a stopped receiver in MySQL's count."""

from __future__ import annotations

import contextlib
import secrets
from collections.abc import Iterator

from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.lease import ENTITLED
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.deadline import Deadline

from drills.core.service_mutant import Mutant, installed
from drills.operations.stage import Stage
from harness import cdc, keeper
from harness.binlog_client import SEMI_SYNC
from harness.manager import APPLICATION_HOST

NAME, USER = "foreign_acknowledger", "drill_cdc"
MUTANTS = {
    "only_counts": Mutant(NAME, "ended", keeper.UNIT, "server/acknowledgers.py", "term is None or not term.k", "True"),
    "trusts_any_commit": Mutant(NAME, "released", keeper.UNIT, "keeper/heartbeat.py", "doubt(beat, previous)", "beat"),
}
_ENDED_WITHIN, _WATCHED_FOR, _WITHIN = 2.0, 8.0, 30.0


@contextlib.contextmanager
def _clients(stage: Stage, retry: float | None) -> Iterator[bool]:
    """Stop a receiver, and connect an ordinary and a semi-sync reader. Yield whether the second was ended."""
    (primary, replicas), hosts, password = stage.roles(), stage.cluster.hosts, f"{secrets.token_hex(12)}+aA1"
    account = f"DROP USER IF EXISTS {USER}; CREATE USER {USER} IDENTIFIED BY '{password}'"
    hosts.put(
        primary, "/var/tmp", "cdc.sql", f"{account}; GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {USER}"
    )
    hosts.run(primary, "sh", "-c", "trap 'rm /var/tmp/cdc.sql' EXIT; mysql </var/tmp/cdc.sql")
    access, prefix = stage.cluster.access, hosts.network_of(APPLICATION_HOST)
    (source,) = (each for each in access.members if each.name == primary)
    login = {"host": source.host, "port": source.replication_port, "user": USER, "password": password}
    login["ssl_ca"] = access.ca
    stage.sql(replicas[-1], "STOP REPLICA IO_THREAD")
    try:
        with (
            cdc.Reader(login, prefix=prefix) as ordinary,
            cdc.Reader(login, SEMI_SYNC, acknowledges=True, retry=retry, prefix=prefix) as foreign,
        ):
            times = 1 if retry is None else 3
            ended = stage.expect("ended", f"{times} times", lambda: len(foreign.durations) >= times, _WITHIN)
            if ended:
                longest = max(foreign.durations)
                stage.expect("ended", f"within {longest:.2f} s", lambda: longest <= _ENDED_WITHIN)
                stage.expect_warning("acknowledged commits but is not a registered semi-sync replica")
                stage.expect("reader_stays", "with the same account", lambda: ordinary.reading, _WITHIN)
            yield ended
    finally:
        hosts.heal(primary, "cut")
        if stage.sql(replicas[-1], "SHOW REPLICA STATUS"):
            stage.sql(replicas[-1], "START REPLICA IO_THREAD")


def _partition(stage: Stage, outcome: str) -> None:
    """Cut the primary off from all but its applications, and expect the manager's outcome."""
    cluster, (old, replicas) = stage.cluster, stage.roles()
    known = [each["id"] for each in stage.manager.history()]
    for peer in (*(name for name in cluster.hosts.names if name.startswith("control")), *replicas):
        cluster.hosts.inject(old, "cut", {"peer": peer})

    def reported(text: str) -> bool:
        return any(each["outcome"] == outcome and text in str(each) for each in stage.manager.since(known))

    if outcome == "promoted":
        stage.expect("failover", f"from {old}", lambda: reported("'proven'"), _WITHIN)
    else:
        stage.expect("not_proven", "it is refused", lambda: reported("is not a registered semi-sync replica"), _WITHIN)

    def has_lease() -> bool:
        is_entitled = cluster.keeper_status(old)["standing"] == ENTITLED
        return is_entitled or cluster.holds_vip(old) or cluster.write_port_open(old)

    # Ending the foreign session delays each heartbeat. A lease that it renewed would therefore lapse now and then,
    # and might stop the fencing of sessions without ever reopening the port.
    renewed = Deadline(_WATCHED_FOR).wait_until(has_lease, 0.1)
    stage.expect("released", f"{old}, for {_WATCHED_FOR:g} s", lambda: not renewed)


@contextlib.contextmanager
def _incident(stage: Stage) -> Iterator[None]:
    old = stage.roles()[0]
    with installed(stage.cluster, MUTANTS[stage.mutant]) if stage.mutant else contextlib.nullcontext(), stage.writing():
        yield
    stage.write(f"DROP USER {USER}")
    # The warning would outlast the drill.
    stage.cluster.hosts.run(old, "systemctl", "restart", keeper.UNIT)


def keeps_reconnecting(stage: Stage) -> None:
    with _incident(stage), _clients(stage, retry=0.05) as ended:
        if ended:
            _partition(stage, "refused")


def connects_once(stage: Stage) -> None:
    with _incident(stage), _clients(stage, retry=None) as ended:
        if ended:
            primary, marked = stage.roles()[0], "SELECT 1 FROM lossless_ha.heartbeat WHERE clients >= 1000"
            marked += " AND server_uuid = @@server_uuid"
            stage.expect("ended", "the heartbeat is unmarked", lambda: not stage.sql(primary, marked), _WITHIN)
            _partition(stage, "promoted")
