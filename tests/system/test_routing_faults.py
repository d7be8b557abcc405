# SPDX-License-Identifier: GPL-3.0-or-later
"""Bad input for client routing on the deployed lab: a clear refusal before any change, or an alert."""

from __future__ import annotations

import json

import pytest
import yaml

from drills.balancer.instance import wait_until
from harness import manager
from harness.cluster import Cluster

from . import playbooks

pytestmark = pytest.mark.long

CONFIG = "/etc/lossless-mysql-ha/keeper.json"
HOOK = "/usr/local/bin/test-hook"
ROUTED_VIP = "10.233.255.100"


@pytest.fixture(scope="module")
def cluster():
    found = Cluster.open()
    if not manager.deployed(found):
        assert playbooks.playbook("manager").returncode == 0
    return found


def site_refuses(cluster, host, **variables):
    """Run ``site`` on one host, and return its output."""
    before = cluster.hosts.run(host, "cat", CONFIG)
    done = playbooks.playbook("site", "--limit", host, "-e", json.dumps(variables))
    assert done.returncode and not any(playbooks.changed(done.stdout).values()), playbooks.end(done.stdout)
    assert cluster.hosts.run(host, "cat", CONFIG) == before
    return done.stdout


@pytest.mark.parametrize(
    ("variables", "message"),
    [
        ({"mysql_ha_write_port": 22}, "cannot use port 22 (mysql_ha_write_port): "),
        ({"mysql_ha_health_port": 3306}, "it is also mysql_ha_port"),
        ({"mysql_ha_vip_mode": "layer2", "mysql_ha_vip_addresses": [ROUTED_VIP]}, "set mysql_ha_vip_mode: routed"),
        ({"mysql_ha_vip_mode": "routed", "mysql_ha_vip_addresses": [f"{ROUTED_VIP}/24"]}, "is a host route"),
        ({"vip_hook": ["/usr/local/bin/missing"]}, "cannot run /usr/local/bin/missing"),
    ],
    ids=["port in use", "port of mysqld", "VIP in no subnet", "routed prefix", "missing hook"],
)
def test_site_refuses_before_it_changes_anything(cluster, variables, message):
    assert message in site_refuses(cluster, "db1", **variables)


def test_site_refuses_a_host_whose_nftables_does_not_work(cluster):
    nft, broken = "/usr/sbin/nft", "/usr/sbin/nft.broken"
    cluster.hosts.put("db1", "/usr/sbin", "nft.broken", "#!/bin/sh\necho Not supported >&2; exit 1\n")
    cluster.hosts.run("db1", "sh", "-c", f"chmod 0755 {broken} && cp -p {nft} {nft}.real && mv {broken} {nft}")
    try:
        assert "`nft` failed: Not supported" in site_refuses(cluster, "db1", mysql_ha_write_port=3307)
    finally:
        cluster.hosts.run("db1", "mv", f"{nft}.real", nft)


def test_hanging_hook_fails_the_role_and_alerts_until_fixed(cluster, tmp_path):
    def deploy(**variables):
        play = {"hosts": "mysql", "become": True, "roles": ["lossless.mysql_ha.vip"]}
        (tmp_path / "vip.yml").write_text(yaml.safe_dump([play]))
        return playbooks.run("ansible-playbook", str(tmp_path / "vip.yml"), "-e", json.dumps(variables))

    def install_hook(script):
        for member in cluster.access.members:
            cluster.hosts.put(member.name, "/usr/local/bin", "test-hook", f"#!/bin/sh\n{script}\n")
            cluster.hosts.run(member.name, "chmod", "0755", HOOK)

    def unreachable():
        return manager.Manager(cluster).status()["writes"]["unreachable"]

    primary = cluster.primary().name
    install_hook("sleep 600")
    try:
        routed = {"mysql_ha_vip_mode": "routed", "mysql_ha_vip_addresses": [ROUTED_VIP], "mysql_ha_write_port": 3307}
        done = deploy(vip_hook=[HOOK], vip_hook_timeout=2, **routed)
        assert done.returncode and "it did not end within 2 s" in done.stdout, playbooks.end(done.stdout)
        wait_until(unreachable, 60, "the manager reports it")
        shown = cluster.hosts.run(manager.CONTROL_HOST, "mysql-ha", "status", check=False)
        assert "clients cannot reach the primary" in shown and "vip_hook fails" in shown
        assert ROUTED_VIP in cluster.hosts.run(primary, "ip", "address", "show", "dev", "mysqlha0")

        install_hook("env >/run/lossless-mysql-ha/hook.env")
        wait_until(lambda: not unreachable(), 60, "the alert ends")
        environment = cluster.hosts.run(primary, "cat", "/run/lossless-mysql-ha/hook.env").splitlines()
        term = cluster.primary().term.term
        expected = {"TERM": term, "MEMBER": primary, "VIPS": ROUTED_VIP, "CLUSTER": cluster.access.cluster}
        assert {f"LOSSLESS_MYSQL_HA_{name}={value}" for name, value in expected.items()} <= set(environment)
    finally:
        restored = deploy()
    assert restored.returncode == 0, playbooks.end(restored.stdout)
    assert ROUTED_VIP not in cluster.hosts.run(primary, "ip", "address")
