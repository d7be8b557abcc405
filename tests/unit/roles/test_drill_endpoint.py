# SPDX-License-Identifier: GPL-3.0-or-later
"""Which endpoint the drill writes through, and what it observes, for each kind of inventory."""

from __future__ import annotations

from typing import Any

import pytest

from .rendering import HOSTS, variable

VIP = {"mysql_ha_vip_addresses": ["10.0.0.100/24", "2001:db8::64"]}
SIDECAR, CENTRAL = {"mysql_ha_haproxy_hosts": "app1"}, {"mysql_ha_haproxy_hosts": "control1"}
WRITE_PORTS = ["10.0.0.11:3307", "10.0.0.12:3307", "10.0.0.13:3307"]


@pytest.mark.parametrize(
    ("given", "kind", "endpoints"),
    [
        (VIP, "vip", ["10.0.0.100:3306"]),
        ({}, "write_ports", WRITE_PORTS),
        ({**VIP, **SIDECAR}, "haproxy", ["127.0.0.1:5000"]),
        ({**CENTRAL, "mysql_ha_haproxy_writer_port": 6000}, "haproxy", ["10.0.0.20:6000"]),
        ({**CENTRAL, "haproxy_listen_addresses": ["127.0.0.1", "10.0.9.9"]}, "haproxy", ["10.0.9.9:5000"]),
        ({**CENTRAL, "haproxy_listen_addresses": ["0.0.0.0"]}, "haproxy", ["10.0.0.20:5000"]),
        ({**CENTRAL, "haproxy_listen_addresses": ["::1"]}, "haproxy", []),
        ({**SIDECAR, "drill_endpoint": "write_ports"}, "write_ports", WRITE_PORTS),
        ({**VIP, "drill_endpoint": "write_ports"}, "write_ports", []),
        ({**VIP, **SIDECAR, "drill_addresses": ["2001:db8::64"]}, "vip", ["[2001:db8::64]:3306"]),
        ({**VIP, **SIDECAR, "drill_port": 3310}, "vip", ["10.0.0.100:3310"]),
        ({**SIDECAR, "drill_addresses": ["127.0.0.1"], "drill_port": 6446}, "custom", ["127.0.0.1:6446"]),
    ],
)
def test_the_endpoint_follows_the_inventory(given: dict[str, Any], kind: str, endpoints: list[str]) -> None:
    assert variable("drill", "[__drill_kind, __drill_endpoint_names]", **given) == [kind, endpoints]


@pytest.mark.parametrize(
    ("given", "addresses"),
    [
        (VIP, ["10.0.0.100", "2001:db8::64"]),
        ({**VIP, "mysql_ha_vip_mode": "routed"}, []),
        ({**VIP, "drill_addresses": ["10.0.0.100"]}, ["10.0.0.100"]),
        ({"drill_addresses": ["balancer.example"]}, []),
    ],
)
def test_only_layer_2_vips_are_probed_by_arp(given: dict[str, Any], addresses: list[str]) -> None:
    assert variable("drill", "__drill_addresses", **given) == addresses


def test_a_delayed_replica_is_not_observed() -> None:
    hostvars: dict[str, dict[str, Any]] = {host: {"ansible_host": address} for host, address in HOSTS.items()}
    hostvars["db2"]["mysql_ha_replication_delay"] = 3600
    assert [server["name"] for server in variable("drill", "__drill_observed", hostvars=hostvars)] == ["db1", "db3"]


@pytest.mark.parametrize(
    ("given", "verified"),
    [
        (VIP, True),
        ({**VIP, "drill_verify_identity": "never"}, False),
        ({**VIP, "server_tls_cert": "the owner's"}, False),
        ({"drill_addresses": ["balancer.example"]}, False),
        ({"drill_addresses": ["balancer.example"], "drill_verify_identity": "always"}, True),
    ],
)
def test_identity_is_verified_if_certificate_names_the_endpoint(given: dict[str, Any], verified: bool) -> None:
    assert variable("drill", "__drill_verify_identity", drill_primary="db1", **given) is verified
