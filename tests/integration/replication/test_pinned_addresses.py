# SPDX-License-Identifier: GPL-3.0-or-later
"""A real replica reaches its source by name, with a verified certificate, while its name server hangs."""

from __future__ import annotations

import contextlib
import json
import shutil

import name_server
import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import repoint
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.read import read_state
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member
from containers import docker
from waiting import eventually

from lab.config import CHECKOUT

START = """printf 'nameserver 127.0.0.2\\noptions timeout:30\\n' > /etc/resolv.conf
mkdir /tmp/names; echo s1 impostor > /tmp/names/scratch.txt
python3 /scratch/name_server.py /scratch/zone.json &
python3 /scratch/pin_addresses.py /tmp/names /tmp/addresses.json"""


@pytest.mark.long
def test_replica_follows_a_changed_address_and_needs_no_name_server(fresh):
    cluster = fresh(2)
    (s1, s2), zone = cluster.servers, cluster.farm.files / "zone.json"
    for program in (name_server.__file__, CHECKOUT / "roles/server/files/pin_addresses.py"):
        shutil.copy(program, cluster.farm.files)
    session = Session.connect("s2", s2.address, 33062, cluster.login, within=10)

    def publish(address):
        zone.write_text(json.dumps({"s1": address, "impostor": address}))
        eventually(lambda: f"{address} s1 #" in docker("exec", s2.container, "cat", "/etc/hosts"))

    def follow(host):
        login = f"{scratch.REPLICATION_PREFIX}2", scratch.REPLICATION_PASSWORD
        state = read_state(session, within=10)
        repoint.repoint(session, state, Member("s1", host), *login, ca="/scratch/ca.pem", within=10)

    with contextlib.ExitStack() as stack:
        stack.callback(cluster.farm.empty)
        stack.callback(session.close)
        zone.write_text("{}")
        docker("exec", "-d", s2.container, "sh", "-c", START)
        publish(s2.address)
        publish(s1.address)
        zone.unlink()
        follow("s1")
        repoint.wait_connected(session, s1.uuid(), within=10)
        follow("impostor")
        eventually(lambda: s2.replica()["Last_IO_Errno"] == 2026, what="the refusal of the certificate")
