# SPDX-License-Identifier: GPL-3.0-or-later
"""The manager's idle connections: opened only where they save time, never shared, and never leaked."""

from __future__ import annotations

import dataclasses
import json

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import config
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.failover_connections import (
    REFRESH_EVERY,
    FailoverConnections,
)

from .config_samples import cluster_file, manager_file

ONE_CITY = config.parse(json.dumps(manager_file(clusters=[cluster_file(hooks=None)]))).clusters[0]
ONE_CITY = dataclasses.replace(ONE_CITY, members=tuple(dataclasses.replace(m, city="a") for m in ONE_CITY.members))
CITIES = dataclasses.replace(ONE_CITY, members=tuple(dataclasses.replace(m, city=m.name) for m in ONE_CITY.members))
NAMES = [member.name for member in CITIES.members]


@dataclasses.dataclass
class Connection:
    name: str
    pings: int = 0
    broken: bool = False
    closed: bool = False

    def query(self, sql, *, within):
        self.pings += 1
        if self.broken:
            raise HaError("connection_lost", "gone")

    def close(self):
        self.closed = True


class Scene:
    def __init__(self):
        self.now, self.opened, self.jobs = 0.0, [], []
        self.kept = FailoverConnections(open_session=self.open, start=self.jobs.append, clock=lambda: self.now)

    def open(self, member, login, *, within):
        self.opened.append(Connection(member.name))
        return self.opened[-1]

    def finish(self):
        while self.jobs:
            self.jobs.pop(0)()

    def tick(self, cluster=CITIES, reachable=NAMES, *, after=0.5):
        self.now += after
        self.kept.tick(cluster, reachable)
        self.finish()

    def still_open(self):
        return sorted(each.name for each in self.opened if not each.closed)


@pytest.fixture
def scene():
    return Scene()


def test_cluster_in_one_city_gets_none(scene):
    scene.tick(ONE_CITY)
    assert not scene.opened


def test_connections_are_kept_pinged_and_handed_over_once(scene):
    for _tick in range(3):
        scene.tick()
    scene.tick(after=REFRESH_EVERY)
    assert [(each.name, each.pings) for each in scene.opened] == [(name, 1) for name in NAMES]
    assert list(scene.kept.take(CITIES.name).values()) == scene.opened
    assert not scene.kept.take(CITIES.name) and scene.still_open() == NAMES


def test_broken_connection_is_replaced(scene):
    scene.tick()
    scene.opened[0].broken = True
    scene.tick(after=REFRESH_EVERY)
    assert scene.still_open() == NAMES[1:]
    scene.tick(after=REFRESH_EVERY)
    assert scene.still_open() == NAMES


def test_connection_to_an_unreachable_member_is_closed(scene):
    scene.tick()
    scene.tick(reachable=NAMES[1:])
    assert sorted(scene.kept.take(CITIES.name)) == scene.still_open() == NAMES[1:]


def test_new_password_replaces_the_connections(scene):
    scene.tick()
    scene.tick(dataclasses.replace(CITIES, login=dataclasses.replace(CITIES.login, password="new")))
    assert [each.closed for each in scene.opened] == [True] * len(NAMES) + [False] * len(NAMES)


def test_connection_that_is_being_pinged_is_not_handed_over(scene):
    scene.tick()
    scene.now += REFRESH_EVERY
    scene.kept.tick(CITIES, NAMES)
    assert not scene.kept.take(CITIES.name)
    scene.finish()
    assert not scene.still_open()
