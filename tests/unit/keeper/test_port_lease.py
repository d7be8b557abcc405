# SPDX-License-Identifier: GPL-3.0-or-later
"""The write port, routed VIPs and the health checks in the keeper's loop, with a simulated kernel and clock."""

from __future__ import annotations

import dataclasses
import math
import random

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import health, port_rules
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.lease import Timing
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.loop import Loop, Routing
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.port_lease import PortLease
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.port_rules import WritePort

from .test_loop import ME, OTHER, TICK, VIP, Host

LEASE = Timing().lease


class Firewall:
    port = WritePort(3307, 3306)

    def __init__(self, host):
        self.host, self.expires, self.resets, self.broken, self.delay = host, math.inf, 0, "", 0.0
        self.failing_resets = 0

    @property
    def is_open(self):
        return self.host.now < self.expires

    def reserve(self):
        if self.broken:
            raise HaError("write_port_unavailable", self.broken)

    def open(self, seconds):
        self.reserve()
        self.host.now += self.delay
        self.expires = self.host.now + seconds

    def close(self):
        self.reserve()
        self.expires = -math.inf

    def suspend(self, seconds):
        self.close()

    def reset_connections(self):
        assert not self.is_open
        if self.failing_resets:
            self.failing_resets -= 1
            raise HaError("write_port_unavailable", "timed out")
        self.resets += 1


def keeper(vips=(), *, port=True):
    host = Host()
    firewall = Firewall(host)
    lease = PortLease(firewall, Timing(), lambda: host.now, lambda _priority, text: host.journal.append(text))
    routing = Routing(write_port=lease if port else None)
    host.loop = Loop(vips, Timing(), host.local_state, host.loop._env, host.fencing_state, host.quorum, routing)
    host.loop.begin()
    return host, firewall


def is_primary(host):
    return health.check_primary(host.status, host.now).passed


def test_a_port_left_open_is_closed_at_start_and_opens_two_ticks_after_the_promotion():
    host, firewall = keeper()
    host.primary = OTHER
    host.run(TICK)
    assert not firewall.is_open and firewall.resets == 1 and not is_primary(host)
    host.primary, host.term = ME, 2
    host.run(2.5 * TICK)
    assert firewall.is_open and is_primary(host) and host.status["holding"]
    assert host.status["addresses"] == {} and not host.sent


@pytest.mark.parametrize("change", [{"writable": False}, {"offline": True}, {"primary": OTHER}])
def test_demotion_closes_the_write_port_and_resets_its_connections_within_a_tick(change):
    host, firewall = keeper()
    host.run(2)
    vars(host).update(change)
    host.run(TICK)
    assert not firewall.is_open and firewall.resets == 2 and not is_primary(host)


@pytest.mark.parametrize(("failures", "resets"), [(3, 2), (math.inf, 1)])
def test_a_failed_reset_is_repeated_and_does_not_keep_the_port_closed(failures, resets):
    host, firewall = keeper()
    host.run(2)
    host.writable, firewall.failing_resets = False, failures
    host.run(1)
    host.writable = True
    host.run(1)
    assert firewall.is_open and firewall.resets == resets
    assert sum("were not reset" in line for line in host.journal) == 1


def test_it_stays_open_without_a_gap_also_while_only_the_replicas_confirm_the_lease():
    host, firewall = keeper()
    host.run(0.1)
    host.follows = True
    for step in range(500):
        host.acknowledges = step < 200
        host.run(TICK)
        assert firewall.is_open and is_primary(host)
    assert firewall.resets == 1


@pytest.mark.extended
@pytest.mark.parametrize("seed", range(40))
def test_port_and_health_check_never_outlast_the_lease_whatever_freezes(seed):
    chance = random.Random(seed)
    host, firewall = keeper()
    host.run(0.1)
    opened = 0
    for _step in range(150):
        setattr(host, chance.choice(["answers", "acknowledges", "writable", "follows"]), chance.random() < 0.8)
        if chance.random() < 0.2:
            host.now += chance.uniform(0, 2)  # the keeper is frozen
        else:
            host.run(chance.uniform(0, 0.6))
        assert firewall.expires <= host.last_proof() + LEASE + 1e-9
        assert firewall.is_open or not is_primary(host)
        opened += firewall.is_open
    assert opened


def test_a_renewal_that_took_longer_than_the_lease_is_undone():
    host, firewall = keeper()
    host.run(1)
    firewall.delay, started = 5.0, host.now
    while host.now < started + 5:
        host.run(TICK)
    assert not firewall.is_open


def test_a_failing_nft_is_reported_once_also_on_a_replica_and_retried():
    host, firewall = keeper()
    firewall.broken, host.primary = "`nft` failed", OTHER
    host.run(3)
    assert host.status["write_port"]["error"] == "`nft` failed"
    host.primary = ME
    host.run(1)
    assert health.check_primary(host.status, host.now).code == "write_port_closed" and not host.status["holding"]
    assert sum("`nft` failed" in line for line in host.journal) == 1
    firewall.broken = ""
    host.run(0.6)
    assert is_primary(host) and host.status["write_port"]["error"] == ""


def test_without_any_endpoint_the_keeper_still_writes_heartbeats_and_fences():
    host, _firewall = keeper(port=False)
    host.run(2)
    assert host.sequence >= 4 and is_primary(host) and host.status["holding"]
    host.acknowledges = False
    host.run(2)
    assert host.status["fence"]["action"] == "end_sessions" and not host.status["holding"]


def test_a_routed_vip_is_taken_without_a_probe():
    host, _firewall = keeper([dataclasses.replace(VIP, routed=True)], port=False)
    host.stranger_answers = True
    host.run(2.5 * TICK)
    assert host.has_it and "probe" not in [what for _at, what in host.sent]


def test_the_timeout_is_never_zero_which_would_mean_forever_and_renewals_alternate():
    scripts = [port_rules.open_script(Firewall.port, number, -0.2) for number in (1, 2)]
    assert [script.splitlines()[-1].split(" ", 4)[4] for script in scripts] == [
        "lease_b { 3307 timeout 1ms }",
        "lease_a { 3307 timeout 1ms }",
    ]
