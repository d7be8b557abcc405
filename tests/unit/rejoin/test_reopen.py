# SPDX-License-Identifier: GPL-3.0-or-later
"""Resuming writes on a restarted primary: what it waits for, and when it is done."""

from __future__ import annotations

import dataclasses
import json
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files import forced_term
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import config, reopen
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member, Observation, ServerState
from ansible_collections.lossless.mysql_ha.tests.unit.rejoin.test_gate import config_values_
from ansible_collections.lossless.mysql_ha.tests.unit.topology.situations import (
    bare,
    cut,
    frozen,
    gtids,
    no_answer,
    observe,
    primary,
    replica,
    term,
    uuid,
)

assert config_values_, "the fixture of that name"
ROW = term(3, 1)
NEXT = term(3, 1, primary=2, term=2, revision=2)
CLOSED = bare(1, executed=gtids("1:1-100"), term=ROW)


@pytest.mark.parametrize(
    ("observation", "names"),
    [
        (observe(replica(ROW, 2), replica(ROW, 3)), ["db2", "db3"]),
        (observe(replica(ROW, 2), no_answer(3)), ["db2"]),
        (observe(cut(replica(ROW, 2)), frozen(ROW, 3)), []),
        (observe(replica(term(2, 1), 9)), []),
    ],
)
def test_connected_semi_sync_replicas(observation: Observation, names: list[str]) -> None:
    assert reopen.attached(CLOSED, observation, ROW) == names


def test_asynchronous_replica_does_not_count() -> None:
    state = replica(ROW, 2)
    quiet = dataclasses.replace(state, semi_sync=dataclasses.replace(state.semi_sync, replica_active=False))
    assert reopen.attached(CLOSED, observe(quiet), ROW) == []


class Scene:
    """Each poll consumes one element of ``own`` and ``observation``; the last one repeats."""

    def __init__(self, config_values: dict[str, Any], monkeypatch: pytest.MonkeyPatch) -> None:
        self.own: list[ServerState] = [CLOSED]
        self.observation: list[Observation] = [observe(replica(ROW, 2), replica(ROW, 3))]
        self.lines: list[str] = []
        self.opened = 0
        self.errors: list[HaError] = []
        self.looks = 0
        scene = self

        class Pool:
            members: tuple[Member, ...] = ()

            def observe(self, *, within: float) -> Observation:
                scene.looks += 1
                return scene.observation.pop(0) if len(scene.observation) > 1 else scene.observation[0]

            def add(self, _members: Any) -> bool:
                return False

        def converge(members: Any, *_args: Any, **how: Any) -> Any:
            assert members[0].name == "db1"
            assert how["logins"]["db1"].unix_socket, "to itself through its socket"
            if scene.errors:
                raise scene.errors.pop(0)
            scene.opened += 1
            scene.own = [primary(ROW)]
            return SimpleNamespace(steps=({"sentence": "db1 takes writes"},))

        monkeypatch.setattr(reopen, "converge", converge)
        monkeypatch.setattr(
            reopen,
            "read_state",
            lambda _session, **_kwargs: scene.own.pop(0) if len(scene.own) > 1 else scene.own[0],
        )
        loaded = config.parse(json.dumps(config_values))
        self.reopening = reopen.WriteResumer(
            loaded,
            Pool(),
            lambda: None,
            self.lines.append,
            sleep=lambda _s: None,  # type: ignore[arg-type, return-value]
        )


@pytest.fixture(name="scene")
def scene_(config_values: dict[str, Any], monkeypatch: pytest.MonkeyPatch) -> Scene:
    return Scene(config_values, monkeypatch)


def test_writes_resume_with_k_replicas_connected(scene: Scene) -> None:
    assert scene.reopening.run()
    assert scene.opened == 1
    assert scene.lines == ["db1 takes writes", "this server is writable"]


def test_wait_is_unlimited_and_logged_once(scene: Scene) -> None:
    away = observe(no_answer(2), no_answer(3))
    scene.observation = [away] * 50 + scene.observation
    assert scene.reopening.run()
    assert scene.looks > 50
    assert sum("waiting to resume writes" in line for line in scene.lines) == 1


def test_another_run_may_resume_writes_first(scene: Scene) -> None:
    scene.observation = [observe(no_answer(2), no_answer(3))]
    scene.own = [CLOSED, CLOSED, primary(ROW)]
    assert scene.reopening.run()
    assert not scene.opened


def test_wait_ends_when_another_server_is_promoted(scene: Scene) -> None:
    scene.observation = [observe(no_answer(2), no_answer(3)), observe(primary(NEXT, 2), replica(NEXT, 3))]
    assert not scene.reopening.run()
    assert not scene.opened


@pytest.mark.parametrize(("own_term", "opened"), [(ROW.term, 0), (0, 0), (ROW.term + 1, 1)])
def test_a_remembered_forced_promotion_keeps_the_server_read_only(scene, tmp_path, own_term, opened):
    forced_term.store(str(tmp_path), CLOSED.server_uuid, own_term, 2004)
    scene.reopening._settings = dataclasses.replace(scene.reopening._settings, reports=str(tmp_path))
    scene.observation = [*scene.observation * 5, observe(primary(NEXT, 2), replica(NEXT, 3))]
    scene.reopening.run()
    assert scene.opened == opened
    assert any("promoted by force" in line for line in scene.lines) != opened


def test_held_lock_is_awaited(scene: Scene) -> None:
    scene.errors = [HaError("locked", "another run is at work on this cluster: db2: site") for _time in range(3)]
    assert scene.reopening.run()
    assert sum("another run is at work" in line for line in scene.lines) == 1


@pytest.mark.parametrize(
    ("own", "observation", "again"),
    [(ROW, None, True), (ROW, NEXT, False), (NEXT, ROW, False), (None, None, False), (None, ROW, True)],
)
def test_is_still_primary(own: Any, observation: Any, again: bool) -> None:
    assert reopen.is_still_primary(dataclasses.replace(CLOSED, term=own), observation) is again
    assert uuid(1) == CLOSED.server_uuid
