# SPDX-License-Identifier: GPL-3.0-or-later
"""Servers with unusual global session defaults, on which the collection's sessions must not depend."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import schema, session_variables
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.read import read_state
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session, StatementFailed

HOSTILE = {
    "autocommit": "0",
    "completion_type": "2",
    "transaction_isolation": "'READ-UNCOMMITTED'",
    "sql_mode": "'ANSI_QUOTES,NO_BACKSLASH_ESCAPES,PIPES_AS_CONCAT,PAD_CHAR_TO_FULL_LENGTH'",
    "time_zone": "'+09:00'",
    "sql_select_limit": "1",
    "max_join_size": "1",
    "group_concat_max_len": "4",
    "max_execution_time": "1",
    "lc_messages": "'fr_FR'",
    "character_set_results": "latin1",
    "wait_timeout": "2",
}


OF_THE_PRIMARY = {**HOSTILE, "transaction_read_only": "1", "max_execution_time": "0"}
"""MySQL's own receivers also inherit some of these, and stop: with the first on a replica, and with error 3024 if their
source limits a SELECT to 1 ms and is busy.
"""


@pytest.fixture
def hostile(lossless: Any) -> Iterator[Any]:
    with_privilege = [server.connected() for server in lossless.servers]
    opened = [each.__enter__() for each in with_privilege]
    try:
        for connection, values in zip(opened, (OF_THE_PRIMARY, HOSTILE, HOSTILE), strict=True):
            with connection.cursor() as cursor:
                cursor.execute("SET " + ", ".join(f"GLOBAL {name} = {value}" for name, value in values.items()))
                cursor.execute("SET SESSION wait_timeout = 3600")
        yield lossless
    finally:
        for connection, each in zip(opened, with_privilege, strict=True):
            with connection.cursor() as cursor:
                cursor.execute("SET " + ", ".join(f"GLOBAL {name} = DEFAULT" for name in OF_THE_PRIMARY))
            each.__exit__(None, None, None)


def connect(cluster: Any, server: scratch.Server, **settings: Any) -> Session:
    return Session.connect(server.name, server.address, 33062, cluster.login, within=5, settings=settings)


def test_session_inherits_no_setting_that_statements_depend_on(hostile: Any) -> None:
    shown = ", ".join(f"@@SESSION.{name} AS {name}" for name in session_variables.VARIABLES)
    for server in hostile.servers:
        session = connect(hostile, server)
        assert session.one(f"SELECT {shown}", within=5) == dict(session_variables.VARIABLES)
        assert session.one("SELECT @@version AS version", within=5)["version"] == session.version
        assert read_state(session, within=5).semi_sync.source_active == (server is hostile.servers[0])
        session.close()


def test_a_heartbeat_returns_only_when_it_was_acknowledged(hostile: Any) -> None:
    primary, *replicas = hostile.servers
    session = connect(hostile, primary)
    schema.write_heartbeat(session, 1, within=5)
    # Connect first: new sessions would also inherit the setting that commits nothing.
    stopping = [connect(hostile, replica) for replica in replicas]
    for replica in stopping:
        replica.execute("STOP REPLICA IO_THREAD", within=5)
    try:
        with pytest.raises(StatementFailed) as caught:
            schema.write_heartbeat(session, 1, within=2)
        assert caught.value.code == "deadline_exceeded"
    finally:
        for replica in stopping:
            replica.execute("START REPLICA IO_THREAD", within=5)
            replica.close()


def test_a_second_convergence_finds_nothing_to_do(hostile: Any) -> None:
    assert not hostile.converge().steps


def test_receiver_with_limited_retries_is_reconfigured_once(lossless: Any) -> None:
    replica = lossless.servers[1]
    assert replica.replica()["Source_Retry_Count"] == 4294967295
    replica.sql(
        "STOP REPLICA IO_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_RETRY_COUNT = 10", "START REPLICA IO_THREAD"
    )
    assert len(lossless.converge().steps) == 1
    assert replica.replica()["Source_Retry_Count"] == 4294967295
    assert not lossless.converge().steps
