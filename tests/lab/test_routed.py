"""Routed zones: addresses, inventory and forwarding rules as unit tests, and one small routed lab (marker lab)."""

from __future__ import annotations

import itertools
import os
import subprocess
from ipaddress import IPv4Network, ip_address
from pathlib import Path

import pytest

from drills.registry import DRILLS
from lab import bridges, config, engine, faults, hosts, inventory, network, router
from lab.errors import LabError
from lab.network import Addresses
from lab.process import run, wait_until

WHOLE = IPv4Network("10.213.7.0/24")


def routed(tmp_path: Path, **environ: str) -> tuple[config.Config, Addresses]:
    chosen = config.load({"LAB_ROUTED": "yes", "LAB_UNTIDY": "no", **environ}, tmp_path)
    return chosen, Addresses(WHOLE, network.ula("x"), chosen.layout)


def test_nine_servers_the_manager_and_the_application_share_no_subnet(tmp_path: Path) -> None:
    _chosen, where = routed(tmp_path)
    for one, other in itertools.combinations(map(where.subnet, config.ALL_HOSTS), 2):
        assert one.v6 and other.v6 and not one.v4.overlaps(other.v4) and not one.v6.overlaps(other.v6)
    for host in config.ALL_HOSTS:
        subnet = where.subnet(host)
        assert subnet.v4.subnet_of(WHOLE) and subnet.v6 and where.whole6 and subnet.v6.subnet_of(where.whole6)
        assert where.host6(host) in subnet.v6
        assert not any(ip_address(vip) in net for vip in where.vips for net in (subnet.v4, subnet.v6))


def test_nine_servers_fit_into_one_zone(tmp_path: Path) -> None:
    servers = [host for host in config.ALL_HOSTS if host.startswith("db")]
    _chosen, where = routed(tmp_path, LAB_ZONES=",".join(f"{host}=a" for host in servers))
    (subnet,) = {where.subnet(host) for host in servers}
    found = {where.host(host) for host in servers}
    assert len(found) == 9 and found <= set(subnet.v4.hosts()) - {subnet.gateway}


def test_the_routed_inventory_has_haproxy_and_a_manager_but_no_vip(tmp_path: Path) -> None:
    chosen, where = routed(tmp_path)
    data = inventory.build(chosen, where, chosen.host_names)["all"]
    assert "mysql_ha_vip_addresses" not in data["vars"]
    assert list(data["children"]["mysql_haproxy"]["hosts"]) == ["app1"]
    assert list(data["children"]["mysql_manager"]["hosts"]) == ["control1"]
    assert len({host["lab_gateway"] for host in data["children"]["mysql"]["hosts"].values()}) == 3


@pytest.mark.parametrize(("asked", "expected"), [("yes", True), ("", False)])
def test_haproxy_is_added_to_a_vip_lab_only_on_request(tmp_path: Path, asked: str, expected: bool) -> None:
    chosen = config.load({"LAB_HAPROXY": asked}, tmp_path)
    data = inventory.build(chosen, Addresses(WHOLE, None), chosen.host_names)["all"]
    assert data["vars"]["mysql_ha_vip_addresses"] == ["10.213.7.100"]
    assert ("mysql_haproxy" in data["children"]) is expected


def test_a_running_lab_keeps_its_subnets(tmp_path: Path) -> None:
    chosen, where = routed(tmp_path)
    network.expect_layout(config.load({}, tmp_path), where)
    with pytest.raises(LabError, match="layer-2"):
        network.expect_layout(chosen, Addresses(WHOLE, None))
    with pytest.raises(LabError, match="db2 is in zone b"):
        network.expect_layout(routed(tmp_path, LAB_ZONES="db2=a")[0], where)


@pytest.mark.parametrize(
    "variables",
    [
        {},
        {"LAB_ROUTED": "yes"},
        {"LAB_ROUTED": "yes", "LAB_NAME": "own"},
        {"LAB_COMPANION": "replicas", "LAB_NAME": "own"},
    ],
)
def test_make_and_the_lab_agree_on_the_inventory(variables: dict[str, str]) -> None:
    assert exported("ANSIBLE_INVENTORY", variables) == str(config.load(variables).inventory)


@pytest.mark.parametrize(("scenario", "companion"), [("routed_crash", "routed"), ("read_replicas", "replicas")])
def test_routed_drill_gets_a_companion_lab(scenario: str, companion: str) -> None:
    chosen = {"LAB_COMPANION": DRILLS[scenario].environment({})["LAB_COMPANION"]}
    chosen |= (platform := {"LAB_PLATFORM": "distribution"})
    expected = config.load(platform).companion(companion)
    assert exported("ANSIBLE_INVENTORY", chosen) == str(expected.inventory)
    assert config.load({**platform, "LAB_COMPANION": exported("LAB_COMPANION", chosen)}) == expected


def exported(name: str, variables: dict[str, str]) -> str:
    command = ["make", "-s", "--eval", f"show: ; @printenv {name}", "show", *map("=".join, variables.items())]
    inherited = {"PATH": os.environ["PATH"], "LAB_COMPANION": ""}  # as from a make that runs this test
    done = subprocess.run(command, cwd=config.CHECKOUT, env=inherited, capture_output=True, text=True, check=True)
    return done.stdout.strip()


def test_only_this_labs_rules_are_found_for_removal() -> None:
    saved = """*filter
-A DOCKER-USER -i a+ -o a+ -m comment --comment "mine" -j ACCEPT
-A DOCKER-USER -i b+ -o b+ -m comment --comment mine-too -j ACCEPT
*nat
-A POSTROUTING -m comment --comment mine -j MASQUERADE
"""
    assert [(rule.table, rule.chain) for rule in router.tagged(saved, "mine")] == [
        ("filter", "DOCKER-USER"),
        ("nat", "POSTROUTING"),
    ]


@pytest.mark.lab
@pytest.mark.long
@pytest.mark.skipif(os.geteuid() != 0, reason="only root adds forwarding rules")
def test_zones_are_routed_with_their_source_addresses_and_down_leaves_no_rule(tmp_path: Path) -> None:
    chosen, _where = routed(tmp_path, LAB_DB_HOSTS="1", LAB_DISK="volume")
    client = engine.require()

    def rules() -> list[str]:
        saved = "".join(run([program], timeout=30, hint="") for program in ("iptables-save", "ip6tables-save"))
        return [line for line in saved.splitlines() if router.bridge_prefix(chosen) in line]

    try:
        hosts.up(client, chosen, lambda _where, _names: None)
        lab = faults.open_lab(chosen)
        app, server = faults.Target(lab, "app1", peer="db1"), faults.Target(lab, "db1")
        families = [family for family in (lab.where.host, lab.where.host6) if family("db1")]

        def answers() -> list[bool]:
            pings = [app.run("ping", "-c1", "-W1", str(family("db1")), check=False) for family in families]
            return [" 0% packet loss" in answer for answer in pings]

        for family in families:
            assert " via " in app.run("ip", "route", "get", str(family("db1")))
            app.run("bash", "-c", f"exec 3<>/dev/tcp/{family('db1')}/22; sleep 20 </dev/null >/dev/null 2>&1 &")
            assert str(family("app1")) in server.run("ss", "-Htn", "sport = :22")
        faults.inject(app, "cut")
        assert not any(answers())
        faults.heal(lab, "db1", "cut")
        wait_until(lambda: all(answers()), deadline=10, what="db1 answering again", hint="")
        assert any(router.tag(chosen) in line for line in rules())
    finally:
        hosts.down(client, chosen)
    assert rules() == []
    assert bridges.find(client, chosen) is None
