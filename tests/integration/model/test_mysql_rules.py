# SPDX-License-Identifier: GPL-3.0-or-later
"""The rules of the simulated MySQL (``unit/simulation``). Each test runs on the model and on real servers."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.facts import DUMP_THREADS
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import schema
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.dialect import Dialect
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import StatementFailed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import CONNECTING, OFF, ON, TermRow
from mysql_twins import WITHIN, Real, Simulated

STOP, START = "STOP REPLICA IO_THREAD", "START REPLICA IO_THREAD"
GET_LOCK = "SELECT GET_LOCK(%s, %s) AS got"


@pytest.fixture(scope="module")
def real(farm):
    servers = Real(farm)
    yield servers
    farm.empty()


@pytest.fixture(params=["model", pytest.param("real", marks=pytest.mark.long)])
def db(request):
    servers = Simulated() if request.param == "model" else request.getfixturevalue("real")
    if request.param == "real":
        servers.reset()
    servers.begin()
    return servers


def waiting_commit(db):
    """Start a commit that server 2 acknowledges, and that waits for server 3."""
    db.sql(3, STOP)
    db.set(1, rpl_semi_sync_source_wait_for_replica_count=2)
    is_ok = db.write(1)
    db.until(lambda: db.state(1).semi_sync.wait_sessions and len(db.state(2).executed) == 2)
    return is_ok


def unapplied_transaction(db):
    db.sql(2, "STOP REPLICA SQL_THREAD")
    db.until(db.write(1))
    db.until(lambda: db.state(2).unapplied)
    assert db.sample(2).applier_stopped and not db.sample(3).applier_stopped


def write_record(db, number):
    session = db.session(number)
    session.dialect = getattr(session, "dialect", None) or Dialect((9, 7, 4))
    schema.write_term(session, TermRow(1, 1, db.state(number).server_uuid, (), 1), within=WITHIN)


def fails_with(db, number, state, errno):
    db.until(lambda: (db.state(number).receiver.state, db.state(number).receiver.error_number) == (state, errno))


# --- commits ----------------------------------------------------------------------------------------------------------
def test_commit_reaches_replicas_first_and_completes_with_k_acknowledgements(db):
    is_ok = waiting_commit(db)
    db.sleep(1)
    assert not is_ok() and len(db.state(1).executed) == 1 and db.state(1).semi_sync.source_active
    db.sql(3, START)
    db.until(is_ok)
    assert (len(db.state(1).executed), db.state(1).semi_sync.no_tx) == (2, 0)


def test_lowering_k_completes_a_commit_that_has_enough_acknowledgements(db):
    is_ok = waiting_commit(db)
    db.set(1, rpl_semi_sync_source_wait_for_replica_count=1)
    db.until(is_ok)


def test_acknowledgement_still_counts_after_its_replica_has_left(db):
    is_ok = waiting_commit(db)
    db.sql(2, STOP)
    db.until(lambda: not db.state(1).semi_sync.clients)
    db.sql(3, START)
    db.until(is_ok)


def test_replica_that_reconnects_acknowledges_nothing_before_the_next_commit(db):
    is_ok = waiting_commit(db)
    for acknowledges in (False, True):
        db.sql(3, STOP)
        db.set(3, rpl_semi_sync_replica_enabled=acknowledges)
        db.sql(3, START)
        db.until(lambda: len(db.state(3).executed) == 2 and db.state(3).receiver.state == ON)
    db.sleep(2)
    assert not is_ok()
    db.write(1)
    db.until(is_ok)


def test_two_replicas_with_one_server_id_acknowledge_once(db):
    is_ok = waiting_commit(db)
    db.set_server_id(3, 2)
    db.sql(3, START)
    db.until(lambda: len(db.state(3).executed) == 2)
    db.sleep(1)
    assert not is_ok() and db.state(1).semi_sync.clients == 2


def test_disabling_semi_sync_returns_ok_and_counts_the_commit(db):
    is_ok = waiting_commit(db)
    db.set(1, rpl_semi_sync_source_enabled=False)
    db.until(is_ok)
    assert (db.state(1).semi_sync.no_tx, db.state(1).semi_sync.source_active) == (1, False)


def test_commit_without_semi_sync_is_not_counted_but_replicas_are(db):
    db.set(1, rpl_semi_sync_source_enabled=False)
    db.until(db.write(1))
    assert (db.state(1).semi_sync.no_tx, db.state(1).semi_sync.clients) == (0, 2)


def test_commits_behind_a_waiting_one_are_sent_but_not_counted_as_waiting(db):
    waiting_commit(db)
    db.write(1)
    db.until(lambda: len(db.state(2).executed) == 3)
    db.sleep(0.5)
    assert db.state(1).semi_sync.wait_sessions == db.sample(1).wait_sessions == 1


def test_waiting_commit_outlives_its_client_and_keeps_its_row_locks(db):
    db.sql(3, STOP)
    db.set(1, rpl_semi_sync_source_wait_for_replica_count=2)
    for _heartbeat in range(2):
        with pytest.raises(StatementFailed, match="deadline_exceeded"):
            db.connect(1).execute(schema.WRITE_HEARTBEAT, (1,), within=1)
    db.until(lambda: db.state(2).heartbeats)
    assert len(db.state(2).stored) == 2
    db.sql(3, START)
    db.until(lambda: db.state(1).heartbeats)


# --- flags ------------------------------------------------------------------------------------------------------------
def test_read_only_flags_imply_each_other_and_only_one_stops_administrators(db):
    db.set(1, super_read_only=True)
    assert db.state(1).read_only and db.errno(1, schema.WRITE_HEARTBEAT, 1) == 1290
    db.set(1, super_read_only=False)
    assert db.state(1).read_only and not db.errno(1, schema.WRITE_HEARTBEAT, 1)
    db.set(1, super_read_only=True, read_only=False)
    assert db.state(1).writable


@pytest.mark.parametrize("flag", ["read_only", "super_read_only"])
def test_read_only_times_out_behind_a_waiting_commit(db, flag):
    waiting_commit(db)
    assert db.errno(1, f"SET GLOBAL {flag} = ON") == 1205 and db.state(1).writable


def test_offline_mode_ends_clients_and_replicas_but_no_waiting_commit(db):
    is_ok = waiting_commit(db)
    db.set(1, offline_mode=True)
    fails_with(db, 2, CONNECTING, 3032)
    db.until(lambda: db.state(1).semi_sync.clients == 0)  # the other replica's dump thread ends independently
    assert db.state(1).semi_sync.wait_sessions == 1
    db.set(1, rpl_semi_sync_source_enabled=False)
    db.until(lambda: len(db.state(1).executed) == 2)
    assert not is_ok()


# --- receivers --------------------------------------------------------------------------------------------------------
def test_locked_account_replicates_until_its_dump_thread_is_killed(db):
    user = "lossless_repl_2"
    db.sql(1, "ALTER USER IF EXISTS %s@%s ACCOUNT LOCK", user, "%")
    db.until(lambda: db.facts(2).replication_accounts[user])
    assert db.facts(1).dump_users == (user, "lossless_repl_3")
    db.sql(1, f"KILL {next(row['id'] for row in db.sql(1, DUMP_THREADS, user, user) if row['user'] == user)}")
    fails_with(db, 2, CONNECTING, 3118)
    db.sql(1, "ALTER USER IF EXISTS %s@%s ACCOUNT UNLOCK", user, "%")
    fails_with(db, 2, ON, 0)


def test_enabling_replica_side_semi_sync_needs_a_new_receiver(db):
    db.sql(2, STOP)
    assert not db.state(2).semi_sync.replica_active
    db.set(2, rpl_semi_sync_replica_enabled=False)
    db.sql(2, START)
    db.until(db.write(1))
    db.until(lambda: len(db.state(2).executed) == 2 and db.state(1).semi_sync.clients == 1)
    db.set(2, rpl_semi_sync_replica_enabled=True)
    db.sleep(1)
    assert not db.state(2).semi_sync.replica_active and db.state(1).semi_sync.clients == 1


def test_running_receiver_acknowledges_after_semi_sync_is_disabled_on_it(db):
    db.sql(3, STOP)
    db.set(2, rpl_semi_sync_replica_enabled=False)
    db.until(db.write(1))
    assert db.state(2).semi_sync.replica_active


def test_reconnecting_receiver_takes_up_enabled_semi_sync(db):
    db.sql(2, STOP)
    db.set(2, rpl_semi_sync_replica_enabled=False)
    db.set(1, offline_mode=True)
    db.sql(2, START)
    fails_with(db, 2, CONNECTING, 3032)
    db.set(2, rpl_semi_sync_replica_enabled=True)
    db.set(1, offline_mode=False)
    db.until(lambda: db.state(2).semi_sync.replica_active and db.state(1).semi_sync.clients == 2)


def test_semi_sync_is_active_on_a_receiver_that_has_not_connected_yet(db):
    db.sql(2, STOP)
    db.set(1, offline_mode=True)
    db.sql(2, START)
    fails_with(db, 2, CONNECTING, 3032)
    assert db.state(2).semi_sync.replica_active


def test_idle_source_sends_heartbeats_and_a_hung_one_is_dropped(db):
    before = db.state(2).receiver
    db.until(lambda: db.state(2).receiver.heartbeats > before.heartbeats + 1)
    assert db.state(2).receiver.last_heartbeat_at > db.state(2).receiver.last_queued_at == before.last_queued_at
    with db.hung(1):
        db.until(lambda: db.state(2).receiver.state == CONNECTING)
        assert db.state(2).clock - db.state(2).receiver.last_heartbeat_at > 3.9
    fails_with(db, 2, ON, 0)


def test_hung_replica_stays_a_client_but_does_not_acknowledge(db):
    db.set(1, rpl_semi_sync_source_wait_for_replica_count=2)
    with db.hung(3):
        is_ok = db.write(1)
        db.sleep(2)
        assert not is_ok() and db.state(1).semi_sync.clients == 2
    db.until(is_ok)


def test_source_refuses_a_replica_that_has_more_of_its_gtids(db):
    for number in (2, 3):
        db.sql(number, STOP)
    db.forget_transactions(1)
    db.sql(2, START)
    fails_with(db, 2, OFF, 13114)


def test_receiver_discards_the_transactions_of_its_own_server(db):
    for number in (2, 3):
        db.sql(number, STOP)
    db.set(1, rpl_semi_sync_source_enabled=False)
    db.forget_transactions(1)
    db.set(2, read_only=False)
    db.until(db.write(2))
    db.point(1, 2, SOURCE_AUTO_POSITION=1)
    db.sql(1, "START REPLICA")
    db.until(lambda: db.state(1).executed)
    assert db.state(1).stored == db.state(2).executed.of([db.state(2).server_uuid])


# --- channels and appliers --------------------------------------------------------------------------------------------
def test_statements_that_need_a_channel_or_stopped_threads(db):
    change = "CHANGE REPLICATION SOURCE TO SOURCE_{} = 1".format
    found = [db.errno(1, each) for each in ("START REPLICA", "STOP REPLICA", "RESET REPLICA ALL")]
    found += [db.errno(2, each) for each in (change("CONNECT_RETRY"), change("DELAY"), "RESET REPLICA ALL", STOP)]
    found += [db.errno(2, each) for each in (change("CONNECT_RETRY"), change("AUTO_POSITION"), "RESET REPLICA ALL")]
    assert found == [1200, 0, 0, 3021, 3085, 3081, 0, 0, 3081, 3081]


def test_delay_and_new_source_keep_the_relay_log_while_one_thread_runs(db):
    unapplied_transaction(db)
    db.sql(2, "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 3600")
    db.sql(2, "START REPLICA SQL_THREAD")
    db.until(lambda: db.state(2).receiver.heartbeats)
    db.sql(2, STOP)
    db.point(2, 1)
    assert db.state(2).source_uuid == db.state(1).server_uuid
    db.point(2, 3)
    assert db.state(2).receiver.heartbeats
    assert db.state(2).unapplied and db.state(2).receiver.last_queued_at and not db.state(2).source_uuid


def test_change_with_both_threads_stopped_deletes_the_relay_log(db):
    unapplied_transaction(db)
    db.sql(2, STOP)
    db.point(2, 1)
    assert not db.state(2).receiver.retrieved and not db.state(2).receiver.last_queued_at
    db.sql(2, "START REPLICA")
    db.until(lambda: len(db.state(2).executed) == 2)
    assert len(db.state(2).receiver.retrieved) == 1


def test_reset_removes_the_channel_with_its_relay_log(db):
    unapplied_transaction(db)
    db.sql(2, STOP)
    db.sql(2, "RESET REPLICA ALL")
    assert db.state(2).receiver is None and len(db.state(2).stored) == 1


def test_applier_waits_like_a_client_with_source_side_semi_sync(db):
    db.set(2, rpl_semi_sync_source_enabled=True)
    db.until(db.write(1))
    db.until(lambda: db.state(2).semi_sync.wait_sessions)
    assert db.state(2).unapplied
    db.set(2, rpl_semi_sync_source_enabled=False)
    assert db.sql(2, "SELECT WAIT_FOR_EXECUTED_GTID_SET(%s, %s) AS late", str(db.state(1).executed), 20) == [
        {"late": 0}
    ]


def test_duplicate_revision_fails_on_the_primary_and_stops_only_the_applier_of_a_replica(db):
    db.set(2, super_read_only=False)
    write_record(db, 2)
    write_record(db, 1)
    with pytest.raises(StatementFailed, match="1062"):
        write_record(db, 1)
    db.until(lambda: db.state(2).applier.state == OFF)
    assert db.state(2).applier.error_number == 1062
    db.sql(3, STOP)
    db.until(db.write(1))


def test_heartbeat_row_and_poll_report_the_semi_sync_state(db):
    write_record(db, 1)
    db.sql(1, schema.WRITE_HEARTBEAT, 1)
    db.until(lambda: db.sample(2).beat == (1, 2))
    (beat,), primary, replica = db.state(2).heartbeats, db.sample(1), db.sample(2)
    for each in (beat, primary):
        assert (each.source_active, each.clients, each.wait_count, each.no_tx) == (True, 2, 1, 0)
    assert (primary.executed, replica.last_queued) == (f"{beat.server_uuid}:1-3", f"{beat.server_uuid}:3")
    assert replica.attached_to(beat.server_uuid) and (replica.clients, replica.executed) == (None, "")


# --- advisory locks ---------------------------------------------------------------------------------------------------
@pytest.mark.parametrize("end", ["release", "close", "silence"])
def test_lock_is_exclusive_until_its_holder_ends_it(db, end):
    holder = db.connect(1)
    assert holder.one(GET_LOCK, (end, 0), within=WITHIN)["got"] and not db.sql(1, GET_LOCK, end, 0)[0]["got"]
    if end == "release":
        holder.execute("DO RELEASE_LOCK(%s)", (end,), within=WITHIN)
    elif end == "close":
        holder.close()
    else:
        db.fall_silent(holder)
        assert not db.sql(1, GET_LOCK, end, 1)[0]["got"]
    assert db.sql(1, GET_LOCK, end, 20)[0]["got"]


# --- restarts ---------------------------------------------------------------------------------------------------------
def test_crash_recovery_commits_what_waited_and_resets_the_flags(db):
    is_ok = waiting_commit(db)
    with db.crashed(1):
        fails_with(db, 2, CONNECTING, 2003)
    state = db.state(1)
    assert len(state.executed) == 2 and state.super_read_only and not is_ok()
    assert (state.semi_sync.source_enabled, state.semi_sync.wait_count, state.semi_sync.no_tx) == (False, 1, 0)
    fails_with(db, 2, ON, 0)


def test_crashed_replica_keeps_its_relay_log_and_source_but_not_its_progress(db):
    unapplied_transaction(db)
    with db.crashed(2):
        db.until(lambda: db.state(1).semi_sync.clients == 1)
    state = db.state(2)
    assert (state.receiver.state, state.applier.state, state.semi_sync.replica_enabled) == (OFF, OFF, False)
    assert (state.receiver.heartbeats, state.receiver.last_queued_at, len(state.unapplied)) == (0, 0, 1)
    assert state.source_uuid == db.state(1).server_uuid and db.sample(2).applier_stopped


def test_clone_keeps_its_identity_has_no_channel_and_cannot_serve_earlier_transactions(db):
    for number in (2, 3):
        db.sql(number, STOP)
    db.set(1, rpl_semi_sync_source_enabled=False)
    db.set(2, rpl_semi_sync_replica_enabled=False)
    db.until(db.write(1))
    uuid = db.state(2).server_uuid
    db.clone(2, 1)
    state = db.state(2)
    assert state.executed == state.purged == db.state(1).executed
    assert (state.server_uuid, state.receiver, state.super_read_only) == (uuid, None, True)
    db.point(3, 2)
    db.sql(3, START)
    fails_with(db, 3, OFF, 13114)
