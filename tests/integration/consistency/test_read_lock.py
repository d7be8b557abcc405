# SPDX-License-Identifier: GPL-3.0-or-later
"""The global read lock does not block applications behind a long statement or a dead holder."""

from __future__ import annotations

import contextlib
import time

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import read_lock
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.pool import Pool, in_background
from waiting import eventually

POLICY = read_lock.LockPolicy(attempts=1, long_statement=1, alternative="nothing")


@pytest.fixture(scope="module")
def cluster(farm, new_cluster):
    (server,) = farm.fresh(1)
    server.sql("SET GLOBAL read_only = OFF", "CREATE DATABASE d", "CREATE TABLE d.t (n INT)", "INSERT d.t VALUES (1)")
    return new_cluster(farm, [server])


@pytest.fixture
def session(cluster):
    with contextlib.closing(Pool(cluster.members(), cluster.login)) as pool:
        yield pool.session("s1")


def test_commits_resume_while_the_holder_hangs_and_the_holder_notices(cluster, session, monkeypatch):
    monkeypatch.setattr(read_lock, "HOLDER_TIMEOUT", 3)
    with read_lock.commits_blocked(session, POLICY, 10, time.sleep):
        cluster.servers[0].sql("SET lock_wait_timeout = 20", "INSERT d.t VALUES (2)")
        with pytest.raises(HaError, match="connection was lost"):
            session.query("SELECT @@gtid_executed", within=10)


def test_session_may_be_idle_again_afterwards(session):
    session.execute("SET wait_timeout = 86400", within=10)
    with read_lock.commits_blocked(session, POLICY, 10, time.sleep):
        pass
    assert session.one("SELECT @@wait_timeout AS seconds", within=10) == {"seconds": 86400}


def test_table_stays_usable_during_a_long_select(cluster, session):
    (server,) = cluster.servers
    in_background(lambda: server.sql("SELECT SLEEP(120) FROM d.t"))
    reader = "(SELECT ID FROM performance_schema.processlist WHERE STATE = 'User sleep' AND TIME >= 1)"
    number = eventually(lambda: server.value(reader))
    with pytest.raises(HaError, match="long-running"), read_lock.commits_blocked(session, POLICY, 10, time.sleep):
        pass
    server.sql("SET lock_wait_timeout = 1", "INSERT d.t VALUES (3)", f"KILL {number}")
