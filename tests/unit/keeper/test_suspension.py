# SPDX-License-Identifier: GPL-3.0-or-later
"""When the loop suspends connections, and when it resets them."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import handover, health_routes
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.fence_plan import PeerReport
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.suspension import RESTART_SECONDS
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member
from ansible_collections.lossless.mysql_ha.plugins.module_utils.services.http_service import Request

from .test_loop import ME, OTHER, TICK, VIP
from .test_port_lease import keeper


def serving(seconds=2.0):
    host, firewall = keeper([VIP])
    host.run(seconds)
    firewall.resets = 0
    return host, firewall


def suspended():
    host, firewall = serving()
    host.acknowledges = False
    while firewall.is_open:
        host.run(TICK)
    host.run(2 * TICK)
    assert host.suspended and not was_reset(host, firewall)
    return host, firewall


def was_reset(host, firewall):
    assert bool(firewall.resets) == any("released on" in line for line in host.journal)
    return bool(firewall.resets)


@pytest.mark.parametrize("fault", ["answers", "acknowledges"])
@pytest.mark.parametrize("phase", [0.0, 0.1, 0.2, 0.3, 0.4])
@pytest.mark.parametrize(("seconds", "reset"), [(1.6, False), (1.85, False), (2.6, True)])
def test_only_a_stall_that_could_cause_a_failover_resets_connections(fault, phase, seconds, reset):
    host, firewall = serving(2 + phase)
    setattr(host, fault, False)
    host.run(seconds)
    assert not host.has_it and not firewall.is_open
    assert reset or host.status["fence"]["action"] == "ask_peers"
    setattr(host, fault, True)
    host.run(2)
    assert host.has_it and firewall.is_open and was_reset(host, firewall) == reset


@pytest.mark.parametrize("change", [{"writable": False}, {"offline": True}, {"primary": OTHER}, {"term": 3}])
def test_a_change_of_the_server_ends_a_suspension(change):
    host, firewall = suspended()
    vars(host).update(change)
    host.run(TICK)
    assert was_reset(host, firewall)


@pytest.mark.parametrize(
    ("reports", "reset"),
    [
        ([{"receiver": "OFF"}, {"receiver": "ON", "source_uuid": ME}], False),
        ([{"receiver": "OFF"}, {"receiver": "ON", "source_uuid": OTHER}], True),
        ([{"receiver": "ON", "term": 2, "revision": 2, "primary_uuid": OTHER}], True),
    ],
)
def test_a_failover_ends_a_suspension_and_one_stopped_replica_does_not(reports, reset):
    host, firewall = suspended()
    host.fencing_state.put_row(ME, 1, tuple(Member(name, "", server_uuid=name) for name in "ab"))
    generation, _peers = host.fencing_state.wait_for_question(0)
    for name, values in zip("ab", reports, strict=False):
        host.fencing_state.put_report(generation, PeerReport(name, name, host.now, **values))
    host.run(TICK)
    assert was_reset(host, firewall) == reset


def test_a_vip_that_cannot_be_suspended_is_removed_with_the_lease():
    def fail(_vip):
        raise HaError("write_port_unavailable", "no nft")

    host, _firewall = serving()
    host.suspend, host.acknowledges = fail, False
    host.run(1.54)
    assert host.expires < host.now


def test_only_haproxy_gets_423_and_only_during_the_suspension():
    host, _firewall = suspended()

    def code(from_haproxy, later):
        return health_routes.answer(
            Request("GET", "/primary", from_haproxy=from_haproxy), host.status, host.now + later
        ).status

    assert [code(True, 0), code(False, 0), code(True, 1)] == [423, 503, 503]


@pytest.mark.parametrize(("pause", "term", "reset"), [(3, 1, False), (RESTART_SECONDS, 1, True), (1, 3, True)])
def test_a_successor_resumes_connections_only_in_time_and_in_the_same_term(tmp_path, pause, term, reset):
    old, firewall = serving()
    handover.offer(str(tmp_path), old.loop.end(restarting=True))
    assert not (old.has_it or firewall.is_open or was_reset(old, firewall)) and handover.pass_on(str(tmp_path))
    host, firewall = keeper([VIP])
    host.now, host.term, host.suspended = old.now + pause, term, True
    host.loop.begin(handover.accept(str(tmp_path)))
    host.run(1)
    assert host.has_it and firewall.is_open and was_reset(host, firewall) == reset
    assert not handover.pass_on(str(tmp_path)) and handover.accept(str(tmp_path)) is None


def test_a_stop_and_a_restart_without_the_lease_reset_the_connections():
    for (host, firewall), restarting in ((serving(), False), (suspended(), True)):
        assert host.loop.end(restarting=restarting) is None and was_reset(host, firewall)
