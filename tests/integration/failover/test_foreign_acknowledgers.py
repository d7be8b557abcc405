# SPDX-License-Identifier: GPL-3.0-or-later
"""The keeper's guard and its observer, with a real replica, a witness and CDC clients."""

import dataclasses
import time
from unittest import mock

import pytest
import test_witness
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import heartbeat
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.foreign_ack import AcknowledgerGuard
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import acknowledgers, dump_threads, schema
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.pool import in_background
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session
from waiting import eventually

from harness.binlog_client import SEMI_SYNC
from harness.cdc import Reader

pytestmark = pytest.mark.long
witnessed = test_witness.witnessed


class Primary:
    """The first server, with heartbeats on demand."""

    def __init__(self, cluster):
        self.cluster, self.server = cluster, cluster.servers[0]
        self.server.sql("CREATE USER cdc", "GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc")
        self.login = {"host": self.server.address, "user": "cdc"}
        self.session, self.guard = self.connect(), AcknowledgerGuard(time.monotonic, print)

    def connect(self):
        member = self.cluster.members()[0]
        return Session.connect(member.name, member.host, member.port, self.cluster.login, within=20, batches=True)

    def clients(self):
        return self.server.value("clients FROM lossless_ha.heartbeat")

    def beat(self):
        revision = self.server.value("MAX(revision) FROM lossless_ha.term")
        return self.guard.commit_heartbeat(self.session, 1, revision, within=120)[1], self.clients()

    def counts(self, number):
        eventually(lambda: self.server.status("Rpl_semi_sync_source_clients") == str(number))


def test_witness_is_a_member(witnessed):
    primary = Primary(witnessed()[0])
    primary.counts(2)
    eventually(lambda: primary.beat() == (True, 2))
    assert not primary.guard.problems


def test_only_members_acknowledge(fresh):
    cluster = fresh(3)
    cluster.converge()
    primary, (_s1, s2, s3) = Primary(cluster), cluster.servers
    lease_starts_between_the_scan_and_the_commit(primary)
    reconnected_replica_counts_once(primary, s2)
    s3.sql("STOP REPLICA IO_THREAD")
    eventually(lambda: primary.beat() == (True, 1))
    with Reader(primary.login, "@rpl_semi_sync_slave = 0") as ordinary:
        eventually(lambda: ordinary.reading, 30, ordinary)
        for variables in (SEMI_SYNC, "@RPL_SEMI_SYNC_REPLICA = '1', @replica_uuid = X'ff'"):
            client_is_ended(primary, variables)
        assert ordinary.reading
    client_between_two_scans_is_noticed(primary, s2)
    unregistered_replica_is_ended_until_it_follows_the_advice(primary, s3)
    rest_ends_with_read_only_and_with_a_shutdown(primary)


def lease_starts_between_the_scan_and_the_commit(primary):
    with mock.patch.object(primary.session, "batch", wraps=primary.session.batch) as batch:
        guard = AcknowledgerGuard(lambda: batch.call_count, print)
        sent_at = guard.commit_heartbeat(primary.session, 1, 0, within=120)[2]
    commits = ["INSERT" in call.args[0][0][0] for call in batch.call_args_list]
    assert sent_at == commits.index(True) == 1


def reconnected_replica_counts_once(primary, replica):
    def counted_twice():
        replica.sql("STOP REPLICA IO_THREAD", "START REPLICA IO_THREAD", "DO SLEEP(0.1)")
        dumps = dump_threads.read(primary.session, within=20)
        return len(dumps) > 2

    eventually(counted_twice)
    assert primary.beat()[1] == 2
    eventually(counted_twice)
    schema.write_heartbeat(primary.session, 1, within=20)
    assert primary.clients() == 2 and not primary.guard.problems


def client_is_ended(primary, variables):
    primary.guard = AcknowledgerGuard(time.monotonic, print)
    with Reader(primary.login, variables, acknowledges=True) as client:
        eventually(lambda: client.reading, 30, client)
        primary.counts(2)
        primary.server.sql("FLUSH LOCAL STATUS")
        schema.write_heartbeat(primary.session, 1, within=20)
        assert primary.beat() == (False, acknowledgers.FOREIGN + 1)
        eventually(lambda: client.durations)
    schema.write_heartbeat(primary.session, 1, within=20)
    assert primary.clients() > acknowledgers.FOREIGN, "only the keeper removes its mark"
    eventually(lambda: primary.beat() == (True, 1))
    assert primary.guard.problems[0].message.startswith("cdc@")


def client_between_two_scans_is_noticed(primary, replica):
    """It acknowledges a heartbeat alone, and leaves by itself."""
    write = schema.write_keeper_heartbeat

    def with_a_visit(*arguments, within, then):
        with Reader(primary.login, SEMI_SYNC, acknowledges=True):
            primary.counts(1)
            write(*arguments, within=within)
            for each in dump_threads.read(primary.session, within=20):
                primary.server.sql(f"KILL {each.id}")
        eventually(lambda: not dump_threads.read(primary.session, within=20))
        return primary.session.batch(then, within=within)

    eventually(lambda: primary.beat() and len(dump_threads.read(primary.session, within=20)) == 1)
    replica.sql("STOP REPLICA IO_THREAD")
    eventually(lambda: not dump_threads.read(primary.session, within=20))
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(schema, "write_keeper_heartbeat", with_a_visit)
        assert not primary.beat()[0]
    replica.sql("START REPLICA IO_THREAD")


def unregistered_replica_is_ended_until_it_follows_the_advice(primary, replica):
    term = schema.term_from_row(primary.session.one(schema.SELECT_TERM, within=20))
    members = tuple(dataclasses.replace(m, acknowledges=m.name != replica.name) for m in term.members)
    schema.write_term(primary.session, schema.revised(term, members=members), within=20)
    guard = primary.guard = AcknowledgerGuard(time.monotonic, print)
    replica.sql("START REPLICA IO_THREAD")
    eventually(lambda: primary.beat() and "keeps reconnecting" in str(guard.problems))
    replica.sql(*guard.problems[0].message.partition("MySQL replica: ")[2].split(";"))
    eventually(lambda: primary.beat() == (True, 1))
    replica.catches_up(primary.server)


def rest_ends_with_read_only_and_with_a_shutdown(primary):
    def rest(seconds):
        result = in_background(lambda: heartbeat.rest(primary.session, seconds, ["a"], within=20))
        eventually(
            lambda: primary.server.value("COUNT(*) FROM performance_schema.processlist WHERE STATE = 'User sleep'")
        )
        return result

    assert heartbeat.rest(primary.session, 0.01, ["a"], within=20)
    result = rest(5)
    primary.server.sql("SET GLOBAL read_only = ON")
    assert not result.result(), "the flags are read after the wait"
    primary.server.sql("SET GLOBAL read_only = OFF")
    result, began = rest(60), time.monotonic()
    primary.server.sql("SHUTDOWN")
    assert result.exception(30) or not result.result()
    assert time.monotonic() - began < 2, "mysqld closes idle connections only after two seconds"
