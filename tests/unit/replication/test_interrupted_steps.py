# SPDX-License-Identifier: GPL-3.0-or-later
"""A step that is killed leaves a state that is visible, and that the next run can continue from."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import steps
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.effects import (
    ExecutionOptions,
    StepExecutor,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.dialect import Dialect
from ansible_collections.lossless.mysql_ha.tests.unit.fake_batch import Batches
from ansible_collections.lossless.mysql_ha.tests.unit.replication.simulated_cluster import desired_state, lossless, uuid

CLOSE = "SET GLOBAL super_read_only = ON"
DISARM = steps.Disarm("s2", uuid(2))
REPOINT = steps.Repoint("s2", uuid(2), "s1", "lossless_repl_2", True, "it has no source")


class Server(Batches):
    """The replica s2, as both pool and session."""

    name = "s2"
    version = "9.7.4"
    dialect = Dialect((9, 7, 4))

    def __init__(self, **values: Any) -> None:
        self.values = {"server_uuid": uuid(2), "read_only": 1, "super_read_only": 1, "receiver": "ON", **values}
        self.said: list[str] = []

    def session(self, name: str) -> Server:
        return self

    def one(self, sql: str, values: Any = (), *, within: float) -> dict[str, Any]:
        channel = {"host": "h1", "auto_position": 1, "source_uuid": uuid(1), "applier": "ON", "follows": 1}
        return {**channel, "executed": "", "waiting": 0, "value": "ON", **self.values}

    def execute(self, sql: str, values: Any = (), *, within: float) -> None:
        self.said.append(sql)
        if sql == CLOSE:
            self.values["super_read_only"] = 1
        elif sql.startswith(("STOP REPLICA IO_THREAD", "START REPLICA FOR")):
            self.values["receiver"] = "OFF" if sql.startswith("STOP") else "ON"


def execute(step: steps.Step, server: Server, **observed: Any) -> None:
    world, desired = lossless(3), desired_state((1, 2, 3))
    world.hosts[2] = dataclasses.replace(world.hosts[2], **observed)
    StepExecutor(server, desired, ExecutionOptions()).do(step, world.observe(desired))  # type: ignore[arg-type]


def test_semi_sync_is_enabled_only_while_the_receiver_is_stopped() -> None:
    """The manager sees the setting, but not whether the running receiver uses it."""
    server = Server()
    execute(steps.Acknowledge("s2", uuid(2)), server)
    assert [sql.split()[0] for sql in server.said] == ["STOP", "SET", "START"]


@pytest.mark.parametrize("step", [DISARM, REPOINT])
def test_half_open_server_is_closed_before_it_becomes_a_replica(step: steps.Step) -> None:
    server = Server(super_read_only=0)
    execute(step, server, half_open=True)
    assert server.said[0] == CLOSE and len(server.said) > 1


@pytest.mark.parametrize("step", [DISARM, REPOINT])
@pytest.mark.parametrize(
    ("now", "observed"),
    [
        pytest.param({"read_only": 0}, {"half_open": True}, id="it has become writable"),
        pytest.param({"server_uuid": uuid(7)}, {"half_open": True}, id="it is another server"),
        pytest.param({}, {}, id="another run has begun to open it"),
    ],
)
def test_no_other_server_is_closed(step: steps.Step, now: dict[str, Any], observed: dict[str, Any]) -> None:
    server = Server(super_read_only=0, **now)
    with pytest.raises(HaError):
        execute(step, server, **observed)
    assert not server.said
