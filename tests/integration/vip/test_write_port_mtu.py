# SPDX-License-Identifier: GPL-3.0-or-later
"""Path MTU discovery through the write port: server, router and client in network namespaces of one container."""

from __future__ import annotations

import pytest
from containers import docker, image

from .scratch import CHECKOUT, LIBRARY, PACKAGE

NETWORK = """set -e
ip netns add router; ip netns add client
ip link add s0 type veth peer r0 netns router
ip -n router link add r1 type veth peer c0 netns client
up() {
    $1 ip addr add $3/24 dev $2
    for address in $4 fe80::${4##*:}; do $1 ip addr add $address/64 dev $2 nodad; done
    $1 ip link set $2 up
}
up "" s0 10.1.1.2 fd00:1::2
up "ip netns exec router" r0 10.1.1.1 fd00:1::1
up "ip netns exec router" r1 10.1.2.1 fd00:2::1
up "ip netns exec client" c0 10.1.2.2 fd00:2::2
ip route add default via 10.1.1.1; ip route add default via fd00:1::1
ip -n client route add default via 10.1.2.1; ip -n client route add default via fd00:2::1
ip netns exec router sh -c 'mount -t proc proc /proc; sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1'
# Only the router knows that the way to the client is narrow.
ip -n router route add 10.1.2.2 dev r1 mtu lock 1300; ip -n router route add fd00:2::2 dev r1 mtu lock 1300
# A stateful firewall, which admits ICMP errors only for connections that it knows.
nft 'table inet owner { chain input { type filter hook input priority 0; ct state invalid drop; }; }'
exec python3 -c "$0" "$@"
"""

SERVER = f"""
import socket, subprocess, sys
from {PACKAGE} import port_rules, write_port
if sys.argv[1] == "without":
    port_rules._path_mtu_rules = lambda *arguments: []
write_port.Nftables(port_rules.WritePort(int(sys.argv[2]), 3306)).open(60)
listener = socket.create_server(("", 3306), family=socket.AF_INET6, dualstack_ipv6=True)
listener.settimeout(10)
client = '''import socket, sys
try:
    print(len(socket.create_connection(sys.argv[1:], 4).makefile("rb").read()))
except TimeoutError:
    print("hangs")'''
for address in ("10.1.1.2", "fd00:1::2"):
    reading = subprocess.Popen(["ip", "netns", "exec", "client", "python3", "-c", client, address, sys.argv[2]])
    with listener.accept()[0] as connection:
        connection.sendall(bytes(10000))
    reading.wait()
"""


@pytest.mark.long
@pytest.mark.parametrize(
    ("rules", "port", "received"), [("with", 3307, "10000"), ("with", 1306, "10000"), ("without", 3307, "hangs")]
)
def test_large_result_crosses_a_link_with_a_smaller_mtu(rules, port, received):
    output = docker(
        *("run", "--rm", "--network", "none", "--cap-add", "NET_ADMIN", "--cap-add", "SYS_ADMIN"),
        *("--sysctl", "net.ipv6.conf.default.disable_ipv6=0"),
        *("--security-opt", "apparmor=unconfined", "--security-opt", "seccomp=unconfined"),
        *("-v", f"{CHECKOUT / 'plugins'}:{LIBRARY}/ansible_collections/lossless/mysql_ha/plugins:ro"),
        *("-e", f"PYTHONPATH={LIBRARY}", "--entrypoint", "bash", image(), "-c", NETWORK, SERVER, rules, str(port)),
    )
    assert output.split() == [received, received]
