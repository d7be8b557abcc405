"""The faults of a zone or a city, on a small routed lab of their own."""

from __future__ import annotations

import os
import socket

import pytest

from lab import faults, router
from tests.lab.fault_tools import (
    address,
    covers,
    greeting,
    injected,
    own_lab,
    pings,
    until,
    wait_answer,
    wait_reachable,
)

pytestmark = [
    pytest.mark.lab,
    pytest.mark.long,
    pytest.mark.skipif(os.geteuid() != 0, reason="only root adds forwarding rules"),
]

ZONES = {"db1": "a/one", "db2": "a/one", "control1": "b/one", "app1": "c/two"}
WITH_DB1 = {"zone": ["db1", "db2"], "city": ["db1", "db2", "control1"]}


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    zones = ",".join(map("=".join, ZONES.items()))
    variables = {"LAB_ROUTED": "yes", "LAB_DB_HOSTS": "2", "LAB_DISK": "volume", "LAB_ZONES": zones}
    with own_lab(tmp_path_factory.mktemp("places"), **variables) as created:
        yield created


def sides(lab, fault):
    """Return the hosts in the place of db1, and the others."""
    inside = WITH_DB1[fault.partition("_")[0]]
    return [[faults.Target(lab, host) for host in ZONES if (host in inside) == wanted] for wanted in (True, False)]


def wait_healed(inside, outside):
    assert router.purposes(inside[0].lab.config) == []
    for host in inside:
        wait_answer(address(host), 22)
        wait_reachable(outside[0], host)


@covers("zone_partitioned", "city_partitioned")
def test_partitioned_place_reaches_only_its_own_hosts(lab, fault):
    inside, outside = sides(lab, fault)
    with injected(inside[0], fault):
        for host in inside[1:]:
            wait_reachable(inside[0], host)
            assert greeting(address(host), 22) == "no connection"
        for host in outside:
            assert pings(host, inside[-1]) == {False}
            wait_reachable(outside[0], host)
            wait_answer(address(host), 22)
    wait_healed(inside, outside)


@covers("zone_lost", "city_lost")
def test_lost_place_stops_without_closing_a_connection(lab, fault):
    inside, outside = sides(lab, fault)
    with socket.create_connection((address(inside[-1]), 22), timeout=10) as connection:
        assert connection.recv(1000).startswith(b"SSH-")
        with injected(inside[0], fault):
            assert not any(host.running for host in inside)
            until("the other hosts answering", lambda: all(greeting(address(one), 22) == "answer" for one in outside))
            connection.setblocking(False)
            with pytest.raises(BlockingIOError):
                connection.recv(1)
    wait_healed(inside, outside)
