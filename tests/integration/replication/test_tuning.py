# SPDX-License-Identifier: GPL-3.0-or-later
"""Tuning without a restart, and the parts of flow control that talk to real servers."""

from __future__ import annotations

import contextlib
import dataclasses
import os

import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.flow_control.override import Override
from ansible_collections.lossless.mysql_ha.plugins.module_utils.flow_control.poller import Poller
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.flow_control import DELAY
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import tuning
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.pool import Pool
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member


def pool_of(*members):
    return contextlib.closing(Pool(members, Login(scratch.ADMIN, scratch.ADMIN_PASSWORD), connect_within=10))


def members_of(cluster):
    return [Member(**server.as_member()) for server in cluster.servers]


@pytest.mark.parametrize(("workers", "other"), [(6, ""), (4, "max_connections = 9\n")])
def test_workers_change_without_a_restart(lossless, tmp_path, workers, other):
    path, replica = tmp_path / "lossless.cnf", lossless.servers[1]
    old, new = "[mysqld]\nreplica_parallel_workers = 2\n", f"[mysqld]\nreplica_parallel_workers = {workers}\n{other}"
    path.write_text(old)
    os.utime(path, (1, 1))
    with pool_of(dataclasses.replace(members_of(lossless)[1], name=tuning.LOCAL)) as pool:
        tuning.tune(pool, "scratch", str(path), new)
    running = "SELECT 1 FROM performance_schema.replication_applier_status_by_worker WHERE SERVICE_STATE = 'ON'"
    assert len(replica.sql(running)) == workers
    assert (path.read_text(), path.stat().st_mtime) == (old if other else new, 1)


@pytest.mark.parametrize("meanwhile", [None, 7])
def test_another_process_restores_the_operators_delay(lossless, tmp_path, meanwhile):
    primary = lossless.servers[0]
    primary.sql(f"SET GLOBAL {DELAY} = 50")
    with pool_of(*members_of(lossless)) as pool:
        for factor in (10, 20):
            Override(DELAY, str(tmp_path)).set(pool.session("s1"), lambda own, factor=factor: own * factor)
        assert primary.value(f"@@{DELAY}") == 1000
        if meanwhile:
            primary.sql(f"SET GLOBAL {DELAY} = {meanwhile}")
        Override(DELAY, str(tmp_path)).restore(lambda: pool.session("s1"))
    assert primary.value(f"@@{DELAY}") == (meanwhile or 50)
    assert not list(tmp_path.iterdir())
    primary.sql(f"SET GLOBAL {DELAY} = 0")


@pytest.mark.parametrize("variable", [DELAY, "binlog_transaction_compression", "max_user_connections"])
def test_override_can_set_each_type_of_variable(lossless, tmp_path, variable):
    primary, override = lossless.servers[0], Override(variable, str(tmp_path))
    before = primary.value(f"@@GLOBAL.{variable}")
    wanted = 1 - before if variable == "binlog_transaction_compression" else before + 500
    with pool_of(*members_of(lossless)) as pool:
        override.set(pool.session("s1"), lambda _own: wanted)
        assert primary.value(f"@@GLOBAL.{variable}") == wanted
        override.restore(lambda: pool.session("s1"))
    assert primary.value(f"@@GLOBAL.{variable}") == before


def test_delay_that_the_operator_sets_during_an_override_stays(lossless, tmp_path):
    primary, override = lossless.servers[0], Override(DELAY, str(tmp_path))

    def overtaken(own):
        primary.sql(f"SET GLOBAL {DELAY} = 0")
        return own * 10

    primary.sql(f"SET GLOBAL {DELAY} = 50")
    with pool_of(*members_of(lossless)) as pool:
        override.set(pool.session("s1"), overtaken)
        override.restore(lambda: pool.session("s1"))
    assert primary.value(f"@@{DELAY}") == 0
    assert not list(tmp_path.iterdir())


def test_poller_counts_backlogs_and_leaves_out_who_does_not_answer(lossless):
    (s1, s2, s3), members = lossless.servers, members_of(lossless)
    members.append(dataclasses.replace(members[2], name="down", port=1))
    s2.sql("STOP REPLICA SQL_THREAD")
    try:
        s1.sql("CREATE DATABASE backlog", "DROP DATABASE backlog")
        s3.catches_up(s1)
        with pool_of(*members) as pool:
            pool.on_each(["s2", "s3"], lambda session: session, within=30)
            found = Poller(lambda member: pool.session(member.name)).poll(pool.session("s1"), members[1:])
    finally:
        s2.sql("START REPLICA SQL_THREAD")
    assert {name: each.transactions for name, each in found.items()} == {"s2": 2, "s3": 0}
