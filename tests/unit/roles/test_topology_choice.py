# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that the inventory selects the topology, and that a playbook for the other one refuses before it connects."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest
from ansible.errors import AnsibleError
from ansible.template import trust_as_template

from lab import ansible_core

from . import rendering
from .environment import isolated_environment
from .topologies import GROUP, REFUSED, SEMI_SYNC, check_refusal

INVENTORY = """
[mysql_control]
control1
[mysql]
db1
[mysql_app]
app1
[mysql:vars]
mysql_ha_innodb_cluster={}
[all:vars]
ansible_connection=local
"""
FLAG = "mysql_ha_innodb_cluster"


def check_run(tmp_path, playbook, inventory):
    (tmp_path / "hosts.ini").write_text(inventory)
    name = playbook if isinstance(playbook, Path) else f"lossless.mysql_ha.{playbook}"
    return subprocess.run(
        [ansible_core.program("ansible-playbook"), "-Ci", "hosts.ini", name],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
        cwd=tmp_path,
        env=isolated_environment(tmp_path),
    )


@pytest.mark.extended
@pytest.mark.parametrize(("topology", "playbook"), [(each, book) for each, books in REFUSED.items() for book in books])
def test_playbook_of_the_other_topology_refuses_in_its_first_play(tmp_path, topology, playbook):
    done = check_run(tmp_path, playbook, INVENTORY.format("yes" if topology == GROUP else "no"))
    check_refusal(topology, playbook, done.returncode, done.stdout)


def test_recovery_runs_for_a_group_that_was_deployed_with_an_extra_variable(tmp_path):
    inventory = INVENTORY.format("no").replace("db1", "db1 ansible_host=127.0.0.1")
    done = check_run(tmp_path, "recover_cluster", f"{inventory}mysql_ha_group_password=secret\n")
    assert "PLAY [Recover the cluster]" in done.stdout


def test_group_is_dissolved_if_the_inventory_has_its_password(tmp_path):
    done = check_run(tmp_path, "dissolve_cluster", f"{INVENTORY.format('no')}mysql_ha_group_password=secret\n")
    assert "PLAY [Dissolve the group]" in done.stdout


@pytest.mark.parametrize(
    ("playbook", "play"), [("dissolve_cluster", "Dissolve the group"), ("recover_cluster", "Recover the cluster")]
)
def test_importing_playbook_can_give_the_password_of_the_group(tmp_path, playbook, play):
    own = tmp_path / "own.yml"
    own.write_text(f"- import_playbook: lossless.mysql_ha.{playbook}\n  vars: {{mysql_ha_group_password: secret}}\n")
    inventory = INVENTORY.format("no").replace("db1", "db1 ansible_host=127.0.0.1")
    assert f"PLAY [{play}]" in check_run(tmp_path, own, inventory).stdout


def topologies(on_hosts, **given):
    """Return the topologies for which a task on db1 finds hosts, with the flag set on these hosts."""
    hostvars = {host: {FLAG: on_hosts[host]} if host in on_hosts else {} for host in rendering.HOSTS}
    query = "{{{{ query('lossless.mysql_ha.hosts', 'control', topology='{}') }}}}"
    given = {"hostvars": hostvars, **given}
    return [
        each
        for each in (SEMI_SYNC, GROUP)
        if rendering.evaluated(rendering.PLAYBOOKS, trust_as_template(query.format(each)), given)
    ]


def test_database_hosts_determine_the_topology():
    assert topologies({}) == topologies({"control1": True}) == [SEMI_SYNC]
    assert topologies({"db1": "yes", "db2": True, "db3": "true", "control1": False}) == [GROUP]


def test_play_variable_overrides_the_inventory():
    assert topologies({}, mysql_ha_innodb_cluster=True) == [GROUP]


def test_database_hosts_that_disagree_are_refused():
    with pytest.raises(AnsibleError, match=f"{FLAG} is true on db2 and false on db3"):
        topologies({"db2": True})


@pytest.mark.parametrize(
    ("playbook", "variable", "removing"),
    [
        ("router", "router_instances", [{"name": "shop", "state": "absent"}]),
        ("haproxy", "haproxy_state", "absent"),
    ],
)
def test_removal_after_a_migration_is_not_refused(playbook, variable, removing):
    (task,) = rendering.load(rendering.CHECKOUT / "playbooks" / f"{playbook}.yml")[0]["tasks"]
    refuses = trust_as_template(f"{{{{ {task['when']} }}}}")
    assert rendering.evaluated(rendering.PLAYBOOKS, refuses, {}, task["vars"])
    assert not rendering.evaluated(rendering.PLAYBOOKS, refuses, {variable: removing}, task["vars"])
