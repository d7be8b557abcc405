"""Gray failures of an InnoDB Cluster: every mysqld keeps running and stays in the group, but clients suffer."""

from __future__ import annotations

import contextlib
import functools
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence

from ansible_collections.lossless.mysql_ha.plugins.module_utils.detection import DEFAULT_WRITE_STALL
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import status
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.desired_state import FAILED_OVER, SWITCHED_OVER
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.accounts import METADATA
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.pool import in_background
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member

from drills.core.checks import Check
from drills.group.cases import Case, wait_for_more_writes
from drills.group.judge import equal, longest_pause, within
from drills.recovery import LIBRARY
from harness import access
from harness.cluster import Cluster
from harness.innodb_cluster import WITHIN, InnoDBCluster
from harness.manager import APPLICATION_HOST, BY, PROMOTED, Manager
from harness.writer import Writer
from lab.process import wait_until

NAME = "cluster_gray_failures"
DESCRIPTION = "A group replaces a primary on which clients cannot commit, and names what it cannot fix"
LIMIT = DEFAULT_WRITE_STALL + 3
_SERVICE = "lossless-mysql-ha-group"
_UNDISTURBED = 3.0
"""The longest pause in seconds that a stalled secondary may cause."""
_CONNECTIONS = 60


def _until(cluster: InnoDBCluster, what: str, condition: Callable[[status.Status], object]) -> None:
    def hint() -> str:
        return "; ".join(cluster.observe().reasons)

    wait_until(lambda: bool(condition(cluster.observe())), deadline=WITHIN, what=what, hint=hint, every=0.5)


def _until_reported(cluster: InnoDBCluster, words: str) -> None:
    _until(cluster, f"the status says '{words}'", lambda found: any(words in each for each in found.reasons))


def _end_cooldown(cluster: InnoDBCluster) -> None:
    for member in cluster.access.members:
        cluster.hosts.run(member.name, "systemctl", "restart", _SERVICE)
    _until(cluster, "the group services run", lambda found: all(row.node and row.node.report for row in found.rows))
    cluster.until(status.OK)


def _pause(writer: Writer) -> float:
    return longest_pause(sorted(float(line["ended_wall"]) for line in writer.elsewhere("")))


def _connect(cluster: InnoDBCluster, member: Member) -> Session:
    return Session.connect(member.name, member.host, member.replication_port, cluster.access.writer, within=5)


def _moves_after(fault: str, options: Mapping[str, str] | None = None) -> Case:
    def case(cluster: InnoDBCluster, writer: Writer) -> Sequence[Check]:
        _end_cooldown(cluster)
        name, uuid = cluster.primary()
        cluster.hosts.inject(name, fault, options)
        writer.wait_elsewhere(uuid, 100, WITHIN)
        cluster.hosts.heal(name, fault)
        return [within("in_time", _pause(writer), LIMIT)]

    return case


@contextlib.contextmanager
def _innodb_occupied(cluster: InnoDBCluster, name: str) -> Iterator[None]:
    """Let a sleeping reader keep InnoDB's only thread slot. The service has no rule for this cause."""
    (member,) = (each for each in cluster.access.members if each.name == name)
    reader = Session.connect(name, member.host, member.port, cluster.access.group, within=5)
    reader.execute("SET GLOBAL innodb_thread_concurrency = 1", within=5)
    in_background(lambda: reader.query(f"SELECT SLEEP({WITHIN}) FROM {METADATA}.instances", within=WITHIN))
    try:
        yield
    finally:
        reader.abort()
        cluster.hosts.sql(name, "SET GLOBAL innodb_thread_concurrency = 0")


def unlisted_cause(cluster: InnoDBCluster, writer: Writer) -> Sequence[Check]:
    """Stall two primaries in turn. The second stays for the cooldown, until an operator replaces it."""
    _end_cooldown(cluster)
    name, uuid = cluster.primary()
    with _innodb_occupied(cluster, name):
        writer.wait_elsewhere(uuid, 100, WITHIN)
    checks = [within("in_time", _pause(writer), LIMIT)]
    cluster.until(status.OK)
    name = cluster.primary()[0]
    with _innodb_occupied(cluster, name):
        time.sleep(LIMIT + 2)
        checks.append(equal("stayed", cluster.primary()[0], name))
        cluster.converge(FAILED_OVER, replace_primary=name)
        wait_for_more_writes(writer)
    return checks


def locked(cluster: InnoDBCluster, writer: Writer) -> Sequence[Check]:
    """A global read lock keeps the primary. A switchover names the failover, which replaces it."""
    _end_cooldown(cluster)
    name, refusal = cluster.primary()[0], ""
    cluster.hosts.inject(name, "applier_held")
    time.sleep(LIMIT + 2)
    named = any("has taken the global read lock" in each for each in cluster.observe().reasons)
    checks = [equal("stayed", (cluster.primary()[0], named), (name, True))]
    try:
        cluster.converge(SWITCHED_OVER)
    except HaError as error:
        refusal = error.code
    access.play("lossless.mysql_ha.failover", mysql_ha_innodb_cluster=True, mysql_ha_replace_primary=name)
    wait_for_more_writes(writer)
    checks.append(equal("operated", (refusal, cluster.primary()[0] != name), ("group_primary_stalled", True)))
    cluster.hosts.heal(name, "applier_held")
    return checks


def through_the_manager(cluster: InnoDBCluster, writer: Writer) -> Sequence[Check]:
    """A pause keeps a stalled primary, ``mysql-ha failover`` replaces it, and ``mysql-ha ack`` ends a cooldown."""
    _end_cooldown(cluster)
    access.play("lossless.mysql_ha.manager", mysql_ha_innodb_cluster=True, mysql_ha_manager_hosts="mysql_control")
    manager, name = Manager(Cluster(cluster.access, cluster.hosts)), cluster.primary()[0]
    with contextlib.ExitStack() as stack:
        manager.pause()
        stack.callback(manager.resume)
        stack.enter_context(_innodb_occupied(cluster, name))
        time.sleep(LIMIT + 2)
        checks = [equal("stayed", cluster.primary()[0], name)]
        entry = manager.ask("failover", cluster.access.cluster, "--by", BY)
        checks.append(equal("operated", (entry.get("outcome"), entry.get("old_primary")), (PROMOTED, name)))
    for _move in range(2):
        cluster.until(status.OK)
        manager.acknowledge(manager.history()[0])
        stalled = cluster.primary()[0]
        with _innodb_occupied(cluster, stalled):
            _until(cluster, f"{stalled} is replaced", functools.partial(_has_other_primary, stalled))
            wait_for_more_writes(writer)
    return checks


def _has_other_primary(name: str, found: status.Status) -> bool:
    return found.primary is not None and found.primary.name != name


def ignores_locks(cluster: InnoDBCluster, writer: Writer) -> Sequence[Check]:
    """Mutant of ``locked``: no evidence holds a move back."""
    path = f"{LIBRARY}/ansible_collections/lossless/mysql_ha/plugins/module_utils/group/stall.py"
    with contextlib.ExitStack() as stack:
        for name in (each.name for each in cluster.access.members):
            cluster.hosts.run(name, "sed", "-i.original", "s/excuse = _excuse(.*/excuse = None/", path)
            restore = f"mv {path}.original {path} && systemctl restart {_SERVICE}"
            stack.callback(cluster.hosts.run, name, "sh", "-c", restore)
        return locked(cluster, writer)


def secondary_disk_hung(cluster: InnoDBCluster, writer: Writer) -> Sequence[Check]:
    primary, name = cluster.primary()[0], cluster.secondaries()[0]
    cluster.hosts.inject(name, "disk_hung")
    _until(cluster, f"{name} leaves", lambda found: any(row.state == status.MISSING for row in found.rows))
    wait_for_more_writes(writer)
    checks = [within("in_time", _pause(writer), _UNDISTURBED), equal("stayed", cluster.primary()[0], primary)]
    cluster.hosts.heal(name, "disk_hung")
    return checks


@contextlib.contextmanager
def _connection_storm(cluster: InnoDBCluster) -> Iterator[None]:
    """Take every free connection of every member with the application's account, and keep trying for more."""
    end = threading.Event()

    def fill(member: Member) -> None:
        with contextlib.ExitStack() as held:
            while not end.is_set():
                try:
                    held.callback(_connect(cluster, member).close)
                except HaError:
                    end.wait(0.1)

    with contextlib.ExitStack() as stack:
        for member in cluster.access.members:
            before = cluster.hosts.sql(member.name, "SELECT @@max_connections")
            cluster.hosts.sql(member.name, f"SET PERSIST max_connections = {_CONNECTIONS}")
            restore = f"RESET PERSIST max_connections; SET GLOBAL max_connections = {before}"
            stack.callback(cluster.hosts.sql, member.name, restore)
        for member in cluster.access.members:
            client = threading.Thread(target=fill, args=(member,), daemon=True)
            client.start()
            stack.callback(client.join)
        stack.callback(end.set)
        yield


def connections_full(cluster: InnoDBCluster, _writer: Writer) -> Sequence[Check]:
    """A secondary crashes and rejoins while clients fill all members. Afterwards the limits are the operator's."""
    primary, name = cluster.primary()[0], cluster.secondaries()[0]

    def all_full(found: status.Status) -> bool:
        return all(row.state == "ONLINE" and row.node and row.node.connections_full for row in found.rows)

    with _connection_storm(cluster):
        _until(cluster, "all members are full", all_full)
        _until_reported(cluster, "error 1040")
        cluster.hosts.run(name, "systemctl", "kill", "--signal=KILL", "mysql")
        _until(cluster, f"{name} is expelled", lambda found: any(row.state == status.MISSING for row in found.rows))
        _until(cluster, f"{name} rejoins", all_full)
    limit = cluster.hosts.sql(primary, "SELECT @@GLOBAL.max_user_connections")
    return [equal("stayed", (cluster.primary()[0], limit), (primary, "0"))]


def donors_full(cluster: InnoDBCluster, writer: Writer) -> Sequence[Check]:
    """Clients fill all members after one has joined, but before it has reached a donor."""
    primary, name, hosts = cluster.primary()[0], cluster.secondaries()[0], cluster.hosts
    donors = [each.name for each in cluster.access.members if each.name != name]
    with contextlib.ExitStack() as stack:

        def change(host: str, variable: str, value: str) -> None:
            before = hosts.sql(host, f"SELECT @@GLOBAL.{variable}; SET GLOBAL {variable} = {value}")
            stack.callback(hosts.sql, host, f"SET GLOBAL {variable} = {before if before.isdigit() else repr(before)}")

        hosts.run(name, "systemctl", "stop", _SERVICE)
        stack.callback(hosts.run, name, "systemctl", "start", _SERVICE)
        hosts.sql(name, "STOP GROUP_REPLICATION")
        wait_for_more_writes(writer)
        # Until the servers are full, the donors reject the compression that the member asks for.
        change(name, "replica_compressed_protocol", "OFF")
        for option, value in (("compression_algorithms", "'zstd'"), ("reconnect_interval", "5"), ("retry_count", "99")):
            change(name, f"group_replication_recovery_{option}", value)
        for donor in donors:
            change(donor, "protocol_compression_algorithms", "'zlib,uncompressed'")
        sessions = [stack.enter_context(contextlib.closing(_connect_as_admin(cluster, donor))) for donor in donors]
        hosts.sql(name, "START GROUP_REPLICATION")
        with _connection_storm(cluster):
            _until_reported(cluster, "Too many connections")
            for session in sessions:
                session.execute("SET GLOBAL protocol_compression_algorithms = DEFAULT", within=WITHIN)
            _until(cluster, f"{name} recovers", lambda found: all(row.state == "ONLINE" for row in found.rows))
    limit = hosts.sql(primary, "SELECT @@GLOBAL.max_user_connections")
    return [equal("stayed", (cluster.primary()[0], limit), (primary, "0"))]


def _connect_as_admin(cluster: InnoDBCluster, name: str) -> Session:
    member = next(each for each in cluster.access.members if each.name == name)
    return Session.connect(name, member.host, member.port, cluster.access.group, within=WITHIN)


def schemas_dropped(cluster: InnoDBCluster, _writer: Writer) -> Sequence[Check]:
    """Drop the collection's schema, and then the metadata. The repair is the two steps of site that matter here."""
    _end_cooldown(cluster)
    name = cluster.primary()[0]
    cluster.hosts.sql(name, "DROP DATABASE lossless_ha")
    cluster.until(status.OK)
    cluster.hosts.sql(name, f"DROP DATABASE {METADATA}")
    _until_reported(cluster, "are missing")
    state = cluster.observe().state
    cluster.converge()
    access.play("lossless.mysql_ha.router", mysql_ha_innodb_cluster=True)
    return [equal("stayed", (cluster.primary()[0], state), (name, status.NOT_WRITABLE))]


CASES: Mapping[str, Case] = {
    "disk_hung": _moves_after("disk_hung"),
    "routers_cut_off": _moves_after("cut", {"peer": APPLICATION_HOST, "direction": "both"}),
    **{
        each.__name__: each
        for each in (unlisted_cause, locked, through_the_manager, secondary_disk_hung, connections_full, donors_full)
    },
    "disk_slow": _moves_after("disk_slow"),
    "schemas_dropped": schemas_dropped,
}
