# SPDX-License-Identifier: GPL-3.0-or-later
"""Resetting 10,000 connections of the write port or a VIP, with the real kernel, in one container."""

from __future__ import annotations

import json

import pytest
from containers import docker, image

from .scratch import CHECKOUT, LIBRARY, PACKAGE

PROGRAM = f"""
import ipaddress, json, os, socket, sys
from {PACKAGE} import address, endpoints, port_rules, write_port

def connect(host, number, count):
    return [socket.create_connection((host, number)) for _each in range(count)]

def is_reset(client):
    try:
        return not client.recv(1, socket.MSG_DONTWAIT)
    except OSError as error:
        return isinstance(error, ConnectionResetError)

port, vip = port_rules.WritePort(3307, 3306), address.Vip(ipaddress.ip_address("127.0.0.9"), 32, "lo")
firewall = write_port.Nftables(port)
firewall.open(600)
listener = socket.create_server(("", 3306), family=socket.AF_INET6, backlog=4096, dualstack_ipv6=True)
if not os.fork():
    accepted = list(iter(listener.accept, None))
direct = connect("127.0.0.1", 3306, 50) + connect("::1", 3306, 50)
if sys.argv[1] == "write_port":
    routed = connect("127.0.0.1", 3307, 5000) + connect("::1", 3307, 5000)
    listed = endpoints.Endpoints({{}}, port).peers()
    firewall.close()
    firewall.reset_connections()
else:
    routed = connect(str(vip), 3306, 10000)
    listed = endpoints.Endpoints({{vip: None}}, None).peers()
    address.end_connections(vip)
print(json.dumps({{
    "listed": len(listed),
    "routed": sum(map(is_reset, routed)),
    "direct": sum(map(is_reset, direct)),
}}))
"""


@pytest.mark.parametrize("route", ["write_port", "vip"])
def test_all_routed_connections_are_reset_and_no_other(route):
    output = docker(
        *("run", "--rm", "--network", "none", "--cap-add", "NET_ADMIN", "--ulimit", "nofile=15000"),
        *("--sysctl", "net.ipv6.conf.all.disable_ipv6=0"),
        *("-v", f"{CHECKOUT / 'plugins'}:{LIBRARY}/ansible_collections/lossless/mysql_ha/plugins:ro"),
        *("-e", f"PYTHONPATH={LIBRARY}", "--entrypoint", "python3", image(), "-c", PROGRAM, route),
    )
    assert json.loads(output) == {"listed": 10000, "routed": 10000, "direct": 0}
