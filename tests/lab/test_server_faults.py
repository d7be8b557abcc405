"""The faults of mysqld, its clients, replication and the keeper, on the deployed cluster."""

from __future__ import annotations

import contextlib
import itertools
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from harness.cluster import Cluster
from harness.hosts import Hosts
from harness.writer import Writer
from lab import faults
from tests.lab.fault_tools import (
    address,
    covers,
    faketime_traces,
    greeting,
    injected,
    pings,
    show,
    until,
    wait_answer,
    wait_reachable,
)

pytestmark = [pytest.mark.lab, pytest.mark.long]

MYSQLD, KEEPER, MANAGER = faults.UNIT, "lossless-mysql-ha-keeper", "lossless-mysql-ha-manager"
PORT = 3306
TABLE = faults.CLIENTS_TABLE
SCHEMA = TABLE.partition(".")[0]
USER, PASSWORD = "lab_faults", "Only-for-this-test-1"
IDS = itertools.count(1)


@pytest.fixture(scope="module")
def deployed():
    """Yield the cluster with an empty table and an account. Its managers are stopped: they would undo faults."""
    hosts = Hosts()
    hosts.heal()
    managers = [name for name in hosts.names if hosts.run(name, "systemctl", "show", "-P", "MainPID", MANAGER) != "0"]
    drop = f"DROP DATABASE IF EXISTS {SCHEMA}; DROP USER IF EXISTS {USER}"
    with contextlib.ExitStack() as stack:
        for name in managers:
            stack.callback(hosts.run, name, "systemctl", "start", MANAGER)
            hosts.run(name, "systemctl", "stop", MANAGER)
        opened = Cluster.open()
        hosts.sql(
            opened.primary().name,
            f"{drop}; CREATE DATABASE {SCHEMA}; CREATE TABLE {TABLE} (id BIGINT PRIMARY KEY);"
            f" CREATE USER {USER} IDENTIFIED WITH caching_sha2_password BY '{PASSWORD}'",
        )
        yield opened
        hosts.sql(opened.primary().name, drop)


@pytest.fixture
def cluster(deployed):
    yield deployed
    deployed.repair()


@pytest.fixture
def primary(cluster):
    return faults.Target(cluster.hosts.lab, cluster.primary().name)


@pytest.fixture
def replica(cluster, primary):
    """Return a replica that has applied everything."""
    found = next(one for one in (primary.at(each.name) for each in cluster.access.members) if one != primary)
    wait_applied(found, executed(primary))
    return found


def insert(primary):
    identifier = next(IDS)
    primary.sql(f"INSERT INTO {TABLE} VALUES ({identifier})")
    return identifier


def has_row(server, identifier):
    return server.sql(f"SELECT COUNT(*) FROM {TABLE} WHERE id = {identifier}") == "1"


def executed(server):
    return server.sql("SELECT @@GLOBAL.gtid_executed").replace("\\n", "")


def wait_applied(server, gtids):
    assert server.sql(f"SELECT WAIT_FOR_EXECUTED_GTID_SET('{gtids}', 60)") == "0"


def wait_received(replica, gtids):
    query = (
        f"SELECT GTID_SUBSET(GTID_SUBTRACT('{gtids}', @@GLOBAL.gtid_executed), RECEIVED_TRANSACTION_SET)"
        " FROM performance_schema.replication_connection_status"
    )
    until(f"{replica.host} receiving {gtids}", lambda: replica.sql(query) == "1")


def assert_replicates(primary, replica):
    identifier = insert(primary)
    wait_applied(replica, executed(primary))
    assert has_row(replica, identifier)


def status(server, name):
    return server.sql(f"SHOW GLOBAL STATUS LIKE '{name}'").split()[1]


def sessions(server, condition):
    return int(server.sql(f"SELECT COUNT(*) FROM performance_schema.processlist WHERE {condition}"))


def wait_state(target, unit, state):
    until(f"{unit} being {state}", lambda: show(target, unit, "ActiveState") == state)


def connect(server):
    """Log in from this machine, as an application does."""
    return pymysql.connect(
        host=address(server), user=USER, password=PASSWORD, ssl={"verify_mode": False}, read_timeout=30, autocommit=True
    )


# --- mysqld ---------------------------------------------------------------------------------------------------------


@covers("mysqld_kill")
def test_killed_mysqld_is_restarted_by_systemd(replica, fault):
    restarts, since = int(show(replica, MYSQLD, "NRestarts")), time.time()
    with injected(replica, fault):
        until("the restart", lambda: int(show(replica, MYSQLD, "NRestarts")) == restarts + 1, seconds=30)
        wait_answer(address(replica), PORT)
        assert "status=9/KILL" in replica.run("journalctl", "-u", MYSQLD, f"--since=@{since:.3f}")
    wait_state(replica, MYSQLD, "active")


@covers("mysqld_kill_no_restart")
def test_killed_mysqld_stays_down_until_healed(replica, fault):
    with injected(replica, fault):
        assert greeting(address(replica), PORT) == "no connection"
        wait_state(replica, MYSQLD, "failed")
        assert show(replica, MYSQLD, "ExecMainStatus") == "9"
    wait_answer(address(replica), PORT)
    assert show(replica, MYSQLD, "Restart") == "on-failure"


@covers("mysqld_stop")
def test_stopped_mysqld_has_ended_cleanly(replica, fault):
    with injected(replica, fault):
        assert greeting(address(replica), PORT) == "no connection"
        assert [show(replica, MYSQLD, name) for name in ("ActiveState", "Result")] == ["inactive", "success"]
    wait_answer(address(replica), PORT)


@covers("hang")
def test_hung_mysqld_accepts_connections_without_answering(replica, fault):
    pid = show(replica, MYSQLD, "MainPID")
    with injected(replica, fault):
        assert greeting(address(replica), PORT) == "silence"
    wait_answer(address(replica), PORT)
    assert show(replica, MYSQLD, "MainPID") == pid


@covers("shutdown_while_commits_wait")
def test_shutdown_finds_commits_that_no_replica_has_acknowledged(cluster, primary, replica, fault):
    log = primary.sql("SELECT @@log_error")
    logged = int(primary.run("stat", "--format=%s", log))
    with Writer(cluster.access) as writer:
        writer.wait(cluster.primary().server_uuid, 5, within=60)
        with injected(primary, fault):
            assert pings(primary, replica) == {False}
            until("mysqld ending", lambda: show(primary, MYSQLD, "MainPID") == "0")
            messages = primary.run("tail", f"--bytes=+{logged + 1}", log)
            assert "Received SHUTDOWN from user root" in messages
            assert "Some updates might not be replicated" in messages
    wait_reachable(primary, replica)
    wait_answer(address(primary), PORT)


@covers("clock_step")
@pytest.mark.parametrize(("role", "steps"), [("primary", (3600, -20)), ("replica", (-20, 3600))])
def test_clock_steps_in_both_directions_and_only_the_first_step_restarts(cluster, primary, replica, fault, role, steps):
    """The negative offset is small, because the certificates of a new lab were not valid a few minutes ago."""
    first, second = steps
    server = primary if role == "primary" else replica

    def assert_working_at(seconds):
        cluster.repair()
        assert_replicates(primary, replica)
        with connect(server) as connection, connection.cursor() as cursor:
            before = int(time.time())
            cursor.execute("SELECT UNIX_TIMESTAMP()")
            assert before <= cursor.fetchone()[0] - seconds <= time.time()
        until(
            f"the keeper's clock being {seconds} s ahead",
            lambda: abs(cluster.keeper_status(server.host)["updated_at"] - time.time() - seconds) < 5,
            seconds=10,
        )

    with injected(server, fault, seconds=first):
        assert_working_at(first)
        pids = [show(server, unit, "MainPID") for unit in (MYSQLD, KEEPER)]
        faults.inject(faults.Target(server.lab, server.host, seconds=second), fault)
        assert_working_at(second)
        assert [show(server, unit, "MainPID") for unit in (MYSQLD, KEEPER)] == pids
    assert_working_at(0)
    assert faketime_traces(server) == []


# --- replication ----------------------------------------------------------------------------------------------------

APPLIER_WAITS = "USER <> 'root' AND STATE IN ('Waiting for global read lock', 'Waiting for commit lock')"


@contextlib.contextmanager
def writing(primary):
    done = threading.Event()

    def write():
        while not done.wait(0.1):
            insert(primary)

    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write)
        try:
            yield
        finally:
            done.set()
        writer.result()


@covers("slow_applier")
def test_slow_applier_waits_for_the_lock_but_makes_progress(primary, replica, fault):
    with injected(replica, fault, percent=70), writing(primary):
        for _again in range(2):
            until("the applier waiting", lambda: sessions(replica, APPLIER_WAITS) > 0, seconds=20)
            assert_replicates(primary, replica)
    until("the client ending", lambda: sessions(replica, "USER = 'root'") == 1)
    assert_replicates(primary, replica)
    assert sessions(replica, APPLIER_WAITS) == 0


@covers("applier_held")
def test_held_applier_applies_nothing_that_it_receives(primary, replica, fault):
    with injected(replica, fault):
        identifier, gtids = insert(primary), executed(primary)
        wait_received(replica, gtids)
        assert replica.sql(f"SELECT WAIT_FOR_EXECUTED_GTID_SET('{gtids}', 2)") == "1"
        assert not has_row(replica, identifier)
    wait_applied(replica, gtids)
    assert has_row(replica, identifier)


@covers("applier_error")
def test_applier_stops_with_an_error_while_the_receiver_continues(primary, replica, fault):
    state = "SELECT SERVICE_STATE FROM performance_schema.replication_applier_status"
    with writing(primary), injected(replica, fault, table=TABLE):
        until("the applier stopping", lambda: replica.sql(state) == "OFF", seconds=20)
        assert "1146" in replica.sql("SHOW REPLICA STATUS").split("\t")
        insert(primary)
        wait_received(replica, executed(primary))
    assert_replicates(primary, replica)
    assert len({server.sql(f"CHECKSUM TABLE {TABLE}") for server in (primary, replica)}) == 1
    assert replica.sql("SELECT @@super_read_only") == "1"


@covers("replication_filter")
def test_filtering_replica_claims_transactions_without_their_rows(primary, replica, fault):
    with injected(replica, fault, table=TABLE):
        identifier = insert(primary)
        wait_applied(replica, executed(primary))
        applied = has_row(replica, identifier)
        # Both servers then have the same rows again, so the replica need not be cloned.
        primary.sql(f"DELETE FROM {TABLE} WHERE id = {identifier}")
        wait_applied(replica, executed(primary))
        assert not applied
    assert_replicates(primary, replica)


@covers("errant_transaction")
def test_errant_transaction_stays_until_the_server_is_cloned(cluster, primary, replica, fault):
    def errant():
        return primary.sql(f"SELECT GTID_SUBTRACT('{executed(replica)}', @@GLOBAL.gtid_executed)")

    assert not errant()
    with injected(replica, fault):
        assert errant().startswith(replica.sql("SELECT @@server_uuid"))
        assert replica.sql("SELECT @@super_read_only") == "1"
    assert errant()
    cluster.repair()
    assert not errant()


@covers("semi_sync_off")
def test_commit_without_semi_sync_waits_for_no_replica(primary, fault):
    def is_acknowledged():
        before = status(primary, "Rpl_semi_sync_source_yes_tx")
        insert(primary)
        return status(primary, "Rpl_semi_sync_source_yes_tx") != before

    with injected(primary, fault):
        assert not is_acknowledged()
    until("an acknowledged commit", is_acknowledged)


# --- clients --------------------------------------------------------------------------------------------------------


def login_error(server):
    try:
        connect(server).close()
    except pymysql.err.OperationalError as error:
        return error.args[0]
    return None


@covers("connections_exhausted")
def test_full_server_refuses_applications(replica, fault):
    with injected(replica, fault):
        assert login_error(replica) == 1040
    until("a login", lambda: login_error(replica) is None)


@covers("local_clients")
def test_local_clients_record_their_commits(primary, fault):
    def rows():
        return set(primary.sql(f"SELECT id FROM {TABLE}").split())

    before = rows()
    with injected(primary, fault):
        until("100 new rows", lambda: len(rows() - before) >= 100, seconds=30)
    until("the clients ending", lambda: sessions(primary, "USER = 'root'") == 1)
    recorded, written = set(primary.run("cat", faults.CLIENTS_NOTES).split()), rows() - before
    assert recorded <= written
    assert len(written - recorded) <= faults.clients.LOCAL_CLIENTS


@covers("long_transaction")
def test_long_transaction_holds_a_row_that_is_never_committed(primary, fault):
    def uncommitted():
        count = f"SELECT COUNT(*) FROM {TABLE}"
        committed, written = primary.sql(f"{count}; SET transaction_isolation = 'READ-UNCOMMITTED'; {count}").split()
        return int(written) - int(committed)

    before = primary.sql(f"CHECKSUM TABLE {TABLE}")
    with injected(primary, fault, table=TABLE):
        assert uncommitted() == 1
    until("the transaction ending", lambda: uncommitted() == 0)
    assert primary.sql(f"CHECKSUM TABLE {TABLE}") == before


@covers("authentication_cache_cold")
def test_login_needs_full_authentication_until_the_cache_is_filled(replica, fault):
    def is_cached():
        """Without TLS or the server's public key, a client can use only the cache."""
        login = ("--no-defaults", "--host=127.0.0.1", "--ssl-mode=DISABLED", f"--user={USER}", f"--password={PASSWORD}")
        return "requires secure connection" not in replica.run("mysql", *login, "-e", "DO 1", check=False)

    connect(replica).close()
    assert is_cached()
    with injected(replica, fault):
        assert not is_cached()
    connect(replica).close()
    assert is_cached()


# --- the keeper -----------------------------------------------------------------------------------------------------


def wait_endpoint(cluster, primary, *, is_open):
    """Wait until the VIP or the write port leads to the primary, or no longer does."""
    port = cluster.access.write_ports.get(primary.host)
    endpoint = (address(primary), port) if port else cluster.access.write_endpoint
    until(f"{endpoint} answering: {is_open}", lambda: (greeting(*endpoint) == "answer") == is_open, seconds=30)


@covers("keeper_killed")
def test_lease_of_a_killed_keeper_expires_without_cleanup(cluster, primary, fault):
    with injected(primary, fault):
        wait_endpoint(cluster, primary, is_open=False)
        wait_state(primary, KEEPER, "failed")
        assert [show(primary, KEEPER, name) for name in ("ExecMainStatus", "ExecStopPost")] == ["9", ""]
    wait_endpoint(cluster, primary, is_open=True)
    assert show(primary, KEEPER, "Restart") == "always" and "--release" in show(primary, KEEPER, "ExecStopPost")


@covers("keeper_frozen")
def test_frozen_keeper_loses_its_lease_until_the_watchdog_restarts_it(cluster, primary, fault):
    pid, since = show(primary, KEEPER, "MainPID"), time.time()
    with injected(primary, fault):
        wait_endpoint(cluster, primary, is_open=False)
        wait_endpoint(cluster, primary, is_open=True)
        assert show(primary, KEEPER, "MainPID") != pid
        assert "Watchdog timeout" in primary.run("journalctl", "-u", KEEPER, f"--since=@{since:.3f}")


@covers("keeper_frozen")
def test_frozen_keeper_continues_when_healed(replica, fault):
    pid = show(replica, KEEPER, "MainPID")

    def is_stopped():
        return replica.run("ps", "-o", "state=", pid, check=False) == "T"

    with injected(replica, fault):
        assert is_stopped()
    assert not is_stopped()
