# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests for the lookups ``hosts``, ``members`` and ``connection``, run by ansible-playbook on real inventories."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from ansible.errors import AnsibleLookupError
from ansible_collections.lossless.mysql_ha.plugins.lookup import hosts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.ansible import MEMBERS_SPEC
from ansible_collections.lossless.mysql_ha.plugins.plugin_utils.inventory import member

from lab import ansible_core

from .environment import isolated_environment

NAMED = """
[dbservers]
db1 ansible_host=10.0.0.11 mysql_ha_port=3307 mysql_ha_acknowledges=no
db2 ansible_host=10.0.0.12
[ops]
ops1
[all:vars]
ansible_connection=local
mysql_ha_hosts=dbservers
mysql_ha_control_hosts=ops
mysql_ha_admin_password=canary
"""
PLAY = """
- name: Load the inventory variables
  hosts: all
  gather_facts: false
- name: Run on the backup hosts, if any
  hosts: "{{ query('lossless.mysql_ha.hosts', 'backup', optional=true) }}"
- name: Run on the control hosts
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  tasks:
    - ansible.builtin.copy:
        content: "{{ [inventory_hostname, lookup('lossless.mysql_ha.connection')] | to_json }}"
        dest: found.json
"""


def play(place: Path, inventory: str, *arguments: str, plays: str = PLAY) -> tuple[int, str, Any]:
    (place / "inventory.ini").write_text(inventory)
    (place / "play.yml").write_text(plays)
    done = subprocess.run(
        [ansible_core.program("ansible-playbook"), "-i", "inventory.ini", "play.yml", *arguments],
        capture_output=True,
        text=True,
        check=False,
        cwd=place,
        env={**isolated_environment(place), "ANSIBLE_PYTHON_INTERPRETER": sys.executable, "ANSIBLE_NOCOLOR": "1"},
    )
    found = place / "found.json"
    return (
        done.returncode,
        " ".join(f"{done.stdout} {done.stderr}".split()),
        (json.loads(found.read_text()) if found.exists() else None),
    )


def test_hosts_lookup_uses_group_names_from_inventory(tmp_path: Path) -> None:
    status, printed, found = play(tmp_path, NAMED)
    assert status == 0, printed
    assert "Could not match" not in printed, "Ansible warned about a default group that does not exist"
    host, connection = found
    assert host == "ops1" and connection["login_user"] == "lossless_admin" and connection["login_password"] == "canary"
    assert connection["cluster"] == "mysql" and connection["ca_cert"] == "/etc/lossless-mysql-ha/tls/ca.pem"
    first, second = connection["members"]
    assert (first["name"], first["host"], first["replication_port"], first["acknowledges"]) == (
        "db1",
        "10.0.0.11",
        3307,
        False,
    )
    assert (second["name"], second["replication_port"], second["acknowledges"]) == ("db2", 3306, True)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("inventory", "arguments", "message"),
    [
        (NAMED.replace("=ops\n", "=operators\n"), (), "No host matches 'operators' (mysql_ha_control_hosts)"),
        (NAMED, ("--limit", "db1"), "--limit db1 excludes ops1"),
        (
            NAMED.replace("db2 ", "db2 mysql_ha_control_hosts=db2 "),
            (),
            "mysql_ha_control_hosts is not the same for all hosts",
        ),
        (NAMED.replace("=3307", "=33O7"), (), "mysql_ha_port of db1 is '33O7'"),
        (NAMED.replace("mysql_ha_admin_password=canary", ""), (), "mysql_ha_admin_password is not set"),
    ],
)
def test_invalid_inventory_fails_the_playbook(
    tmp_path: Path, inventory: str, arguments: tuple[str, ...], message: str
) -> None:
    status, printed, found = play(tmp_path, inventory, *arguments)
    assert status != 0 and message in printed and found is None, printed
    assert "canary" not in printed


def test_several_clusters_are_refused_until_one_is_selected(tmp_path: Path) -> None:
    two = NAMED.replace("db1 ", "db1 mysql_ha_cluster=ledger ").replace("db2 ", "db2 mysql_ha_cluster=orders ")
    on_servers = PLAY.replace("'control'", "'database'").replace("lookup('lossless.mysql_ha.connection')", "0")
    for plays in (PLAY, on_servers):
        status, printed, found = play(tmp_path, two, "--limit", "db1,ops1", plays=plays)
        assert status != 0 and "(ledger: db1; orders: db2)" in printed and found is None, printed
    status, printed, found = play(tmp_path, two, "-e", "mysql_ha_hosts=db2", "-e", "mysql_ha_cluster=orders")
    assert status == 0, printed
    assert found[1]["cluster"] == "orders" and [each["name"] for each in found[1]["members"]] == ["db2"]


def test_member_has_the_modules_format() -> None:
    given = {"ansible_host": "10.0.0.1", "zone": "a", "city": "one", "mysql_ha_priority": "50"}
    found = member("db1", {**given, "mysql_ha_replication_delay": "60", "mysql_ha_never_promote": "yes"})
    # The lookup adds standby, which depends on the whole cluster.
    assert {*found, "standby"} == set(MEMBERS_SPEC["members"]["options"])
    assert set(found) - set(member("db1", given)) == {"replication_delay", "never_promote"}
    assert (found["host"], found["zone"], found["priority"]) == ("10.0.0.1", "a", 50)
    assert member("db2", {"ansible_host": "x", "mysql_ha_address": "10.0.0.2"})["host"] == "10.0.0.2"
    assert member("db3", {})["host"] == "db3"


@pytest.mark.parametrize(
    ("variable", "value"),
    [
        ("mysql_ha_port", 0),
        ("mysql_ha_port", True),
        ("mysql_ha_admin_port", "70000"),
        ("mysql_ha_acknowledges", "perhaps"),
    ],
)
def test_invalid_member_value_error_names_the_variable(variable: str, value: Any) -> None:
    with pytest.raises(AnsibleLookupError, match=f"{variable} of db1"):
        member("db1", {variable: value})


def test_large_inventory_is_sampled_by_group_combination() -> None:
    groups = {"web": [f"web{number}" for number in range(5000)], "ops": ["ops1", "web7"]}
    assert sorted(hosts._one_of_each(groups, [*groups["web"], "ops1"])) == ["ops1", "web0", "web7"]
    assert hosts._one_of_each(groups, ["web1", "web2"]) == ["web1", "web2"]
