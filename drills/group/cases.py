"""Faults on an InnoDB Cluster under write load. It must recover without an operator unless a case says otherwise."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import status
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.desired_state import RECOVERED
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session, StatementFailed

from drills.core.checks import Check
from drills.group.judge import equal
from harness import innodb_cluster
from harness.innodb_cluster import ROUTER, ROUTER_UNIT, WITHIN, InnoDBCluster
from harness.manager import APPLICATION_HOST
from harness.writer import Writer
from lab.faults import UNIT

Case = Callable[[InnoDBCluster, Writer], Sequence[Check]]


def wait_for_more_writes(writer: Writer, count: int = 100) -> int:
    """Wait for ``count`` more acknowledged transactions, and return how many there were."""
    before = len(writer.elsewhere(""))
    return len(writer.wait_elsewhere("", before + count, WITHIN)) - before


def of_the_primary(fault: str) -> Case:
    def case(cluster: InnoDBCluster, writer: Writer) -> Sequence[Check]:
        name, uuid = cluster.primary()
        cluster.hosts.inject(name, fault)
        writer.wait_elsewhere(uuid, 100, WITHIN)
        cluster.hosts.heal(name, fault)
        return []

    return case


def _at_once(what: Callable[[str], object], names: Sequence[str]) -> None:
    with ThreadPoolExecutor(len(names)) as pool:
        list(pool.map(what, names))


def _refusal(cluster: InnoDBCluster) -> Check:
    try:
        cluster.converge(RECOVERED)
    except HaError as error:
        return equal("refused", error.code, "members_unread")
    return equal("refused", "done", "members_unread")


def _without_majority(cluster: InnoDBCluster, writer: Writer, lost: Sequence[str]) -> list[Check]:
    _at_once(cluster.hosts.kill, lost)
    cluster.until(status.NO_QUORUM)
    before = len(writer.elsewhere(""))
    refusal = _refusal(cluster)
    time.sleep(3)
    return [equal("blocked", len(writer.elsewhere("")) - before, 0), refusal]


def majority_comes_back(cluster: InnoDBCluster, writer: Writer) -> Sequence[Check]:
    """Lose the majority, including the primary, and restart it."""
    checks = _without_majority(cluster, writer, [cluster.primary()[0], *cluster.secondaries()[1:]])
    cluster.hosts.revive()
    return checks


def majority_given_up(cluster: InnoDBCluster, writer: Writer) -> Sequence[Check]:
    lost = cluster.secondaries()
    checks = _without_majority(cluster, writer, lost)
    output = cluster.converge(RECOVERED, accept_data_loss="the drill").as_result()["zero_loss"]
    wait_for_more_writes(writer)
    cluster.hosts.revive()
    cluster.converge(RECOVERED, expendable=frozenset(lost))
    return [*checks, equal("named", output, "unproven")]


def complete_outage(cluster: InnoDBCluster, writer: Writer) -> Sequence[Check]:
    """Stop all members. The first by name stops first and returns first."""
    first, *others = (each.name for each in cluster.access.members)
    cluster.hosts.kill(first)
    wait_for_more_writes(writer)
    _at_once(lambda name: cluster.hosts.inject(name, "host_gone"), others)
    cluster.hosts.heal(first)
    refusal = _refusal(cluster)
    _at_once(cluster.hosts.heal, others)
    return [refusal]


def started_by_name(cluster: InnoDBCluster, writer: Writer) -> Sequence[Check]:
    """Mutant of ``complete_outage``: restart the group from the first member by name."""
    first, *others = (each.name for each in cluster.access.members)
    cluster.hosts.kill(first)
    wait_for_more_writes(writer)
    _at_once(cluster.hosts.kill, others)
    cluster.hosts.heal(first)
    cluster.converge(RECOVERED, accept_data_loss="the mutant")
    cluster.hosts.revive()
    cluster.converge(RECOVERED, expendable=frozenset(others))
    return []


def slow_link(cluster: InnoDBCluster, writer: Writer) -> Sequence[Check]:
    name = cluster.secondaries()[0]
    rule = "type filter hook input priority 0; tcp dport 3306 limit rate over 50 kbytes/second drop;"
    cluster.hosts.run(name, "nft", f"table inet drill_slow {{ chain in {{ {rule} }}; }}")
    try:
        time.sleep(15)
        wait_for_more_writes(writer)
    finally:
        cluster.hosts.run(name, "nft", "delete table inet drill_slow")
    return []


def rolling_restart(cluster: InnoDBCluster, writer: Writer) -> Sequence[Check]:
    primary, secondaries = cluster.primary()[0], cluster.secondaries()
    for name in (*secondaries, primary):
        if name == primary:
            cluster.converge(primary=secondaries[0])
        cluster.hosts.run(name, "systemctl", "restart", UNIT)
        cluster.until(status.OK)
        wait_for_more_writes(writer)
    return []


def cloned(cluster: InnoDBCluster, _writer: Writer) -> Sequence[Check]:
    """Remove the last member (the fourth with LAB_DB_HOSTS=4), give it an errant transaction, and add it again."""
    name = cluster.access.members[-1].name
    cluster.converge(remove=frozenset({name}))
    cluster.hosts.inject(name, "errant_transaction")
    plan = cluster.converge(expendable=frozenset({name})).plan
    return [equal("cloned", sum("with a clone" in each for each in plan), 1)]


def router_killed(cluster: InnoDBCluster, writer: Writer) -> Sequence[Check]:
    def on_its_host(*command: str) -> str:
        return cluster.hosts.run(APPLICATION_HOST, *command, check=False)

    for _time in range(3):
        cluster.hosts.run(APPLICATION_HOST, "systemctl", "kill", "--signal=KILL", ROUTER_UNIT)
        wait_for_more_writes(writer)
    # Use the read port: an application login would reset the error count.
    probe = f"s = socket.create_connection({ROUTER[0], ROUTER[1] + 1}); s.recv(200); s.close()"
    on_its_host("python3", "-c", f"import socket\nfor _time in range(150): {probe}")
    output = on_its_host("mysql-ha-router-check", cluster.access.cluster)
    return [equal("probed", [line.split()[0] for line in output.splitlines()], ["ok", "ok"])]


@contextlib.contextmanager
def _on_each(cluster: InnoDBCluster) -> Iterator[list[Session]]:
    """Yield application sessions that see everything committed on any member."""
    settings = {"group_replication_consistency": "BEFORE"}
    with contextlib.ExitStack() as stack:
        opened = (
            Session.connect(m.name, m.host, m.replication_port, cluster.access.writer, within=10, settings=settings)
            for m in cluster.access.members[:3]
        )
        yield [stack.enter_context(contextlib.closing(each)) for each in opened]


def conflict(cluster: InnoDBCluster, _writer: Writer) -> Sequence[Check]:
    """Withdraw 70 of 100 on two members at once. Also check the AUTO_INCREMENT ids, one of which (9) is rolled back."""
    table = "lossless_drill.purse"
    for member in cluster.access.members:
        # The lab may be configured with SERIALIZABLE, which multi-primary mode rejects.
        admin = Session.connect(member.name, member.host, member.port, cluster.access.group, within=10)
        with contextlib.closing(admin):
            admin.execute("SET GLOBAL transaction_isolation = 'READ-COMMITTED'", within=10)
    cluster.converge(mode="multi_primary")

    def query(session: Session, sql: str) -> list[int]:
        return [value for row in session.query(sql, within=30) for value in row.values()]

    with _on_each(cluster) as sessions:
        one, two, three = sorted(sessions, key=lambda each: query(each, "SELECT @@auto_increment_offset"))
        query(one, f"DROP TABLE IF EXISTS {table}")
        query(one, f"CREATE TABLE {table} (id INT AUTO_INCREMENT PRIMARY KEY, balance INT NOT NULL)")
        for number, each in enumerate((one, one, two, two, three, one)):
            query(each, "BEGIN")
            query(each, f"INSERT INTO {table} (balance) VALUES (100)")
            query(each, "ROLLBACK" if number == 2 else "COMMIT")
        ids = query(two, f"SELECT id FROM {table} ORDER BY id")
        for each in (one, two):
            query(each, "BEGIN")
            query(each, f"UPDATE {table} SET balance = balance - 70 WHERE id = 1 AND balance >= 70")
        query(one, "COMMIT")
        outcome = "committed"
        try:
            query(two, "COMMIT")
        except StatementFailed as error:
            # By certification, or by the applier, which takes over the row lock.
            outcome = "rolled back" if error.errno in (1180, 1213, 3101) else error.message
        balances = [query(each, f"SELECT balance FROM {table} WHERE id = 1")[0] for each in sessions]
    cluster.converge(mode="single_primary")
    return [
        equal("conflict", (outcome, balances), ("rolled back", [30, 30, 30])),
        equal("gaps", ids, [1, 8, 16, 17, 22]),
    ]


def to_semi_sync(_cluster: InnoDBCluster, _writer: Writer) -> Sequence[Check]:
    innodb_cluster.dissolve()
    return []


def to_the_cluster(_cluster: InnoDBCluster, _writer: Writer) -> Sequence[Check]:
    innodb_cluster.deploy()
    return []
