# SPDX-License-Identifier: GPL-3.0-or-later
"""The keeper reports within seconds that clients cannot connect."""

import socket

from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import client_path, self_check
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.heartbeat import LocalState

VIP = "10.0.0.100"


def status(holding, **more):
    addresses = {VIP: {"error": "", "reason_code": "", "holding": holding}}
    common = {"addresses": addresses, "write_port": None, "hook": None, "holding": holding, "reason": "why"}
    return {**common, "standing": "entitled" if holding else "candidate", "heartbeat_sequence": 1, **more}


def test_vip_that_drops_packets_is_reported_after_two_timeouts_and_only_while_held():
    now, results, seen = [0.0], ["", "timed out", "timed out"], []

    def connect():
        now[0] += client_path.TIMEOUT
        return results.pop(0)

    check = self_check.SelfCheck(LocalState(bool), None, lambda: now[0], {VIP: connect})
    for _second in range(3):
        check.run_tests(status(True))
        seen.append([(each.code, each.blocks_writes) for each in check.assess(status(True))])
    assert seen == [[], [], [("vip_failed", True)]]
    assert not check.assess(status(False))


def test_primary_whose_heartbeats_earn_no_lease_is_reported():
    check = self_check.SelfCheck(LocalState(bool), None, float, {})
    assert not any(check.assess(status(False)) for _stalled in range(10))
    reports = [check.assess(status(False, heartbeat_sequence=number)) for number in range(2, 6)]
    assert [each.code for report in reports for each in report] == ["lease_not_held"]
    assert not check.assess(status(True))


def test_port_that_accepts_but_never_greets_fails(monkeypatch):
    monkeypatch.setattr(client_path, "TIMEOUT", 0.05)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        test = client_path.ConnectTest("127.0.0.1", None, float, silent.getsockname(), 10.0)
        assert [test(), test()] == ["timed out"] * 2
