# SPDX-License-Identifier: GPL-3.0-or-later
"""The service that keeps the members' addresses in the hosts file."""

from __future__ import annotations

import runpy
from pathlib import Path
from types import SimpleNamespace

import pytest

program = SimpleNamespace(**runpy.run_path(str(Path(__file__).parents[3] / "roles/server/files/pin_addresses.py")))
ORIGINAL = b"127.0.0.1\tlocalhost\n# caf\xe9 db1\n"


class Host:
    def __init__(self, place):
        self.hosts, self._state, self.dns = place / "hosts", place / "state", {"db1": ["192.0.2.1"]}
        self.hosts.write_bytes(ORIGINAL)
        self.start()

    def start(self):
        self.pins = program.Pins(self.hosts, self._state, lambda subject: self.dns.get(subject, []))

    def resolves(self, name="db1"):
        for step in (self.pins.look_up, self.pins.apply, self.pins.store):
            step(["db1"])
        return program.listed_addresses(program.read(self.hosts).splitlines(), name)


@pytest.fixture
def host(tmp_path):
    made = Host(tmp_path)
    assert made.resolves() == ["192.0.2.1"]
    return made


def test_address_outlasts_an_outage_and_a_restart_and_then_follows_dns(host):
    host.dns = {}
    assert host.resolves() == ["192.0.2.1"]
    host.pins.apply([])
    assert host.hosts.read_bytes() == ORIGINAL
    host.start()
    assert host.resolves() == ["192.0.2.1"]
    host.dns = {"db1": ["192.0.2.9"]}
    assert host.resolves() == ["192.0.2.9"]


def test_operators_entry_wins_and_is_remembered(host):
    host.hosts.write_bytes(host.hosts.read_bytes() + b"192.0.2.5 other DB1")
    assert host.resolves() == ["192.0.2.5"]
    host.hosts.write_bytes(ORIGINAL)
    host.dns = {}
    assert host.resolves() == ["192.0.2.5"]


def test_reverse_name_comes_first_only_if_it_has_the_same_address(host):
    host.dns |= {"192.0.2.1": ["node.example"], "node.example": ["192.0.2.2"]}
    assert host.resolves("node.example") == []
    host.dns["node.example"] = ["192.0.2.1"]
    host.resolves()
    assert b"192.0.2.1 node.example db1 #" in host.hosts.read_bytes()


def test_nothing_is_pinned_if_the_name_server_reads_the_hosts_file(host):
    host.dns[program.PROBE_NAME] = [program.PROBE_ADDRESS]
    assert host.resolves() == host.resolves() == []


def test_file_is_replaced_only_on_a_change_and_keeps_its_mode(host):
    host.hosts.chmod(0o664)
    inode = host.hosts.stat().st_ino
    host.resolves()
    assert host.hosts.stat().st_ino == inode
    host.pins.apply([])
    assert host.hosts.stat().st_mode & 0o777 == 0o664
