# SPDX-License-Identifier: GPL-3.0-or-later
"""Playbooks check settings and certificates in their first task. No host exists; ANSIBLE_CORE selects the version."""

from __future__ import annotations

import json
import subprocess

import pytest

from lab.ansible_core import program
from tests.certificate_sets import Issued

pytestmark = pytest.mark.long

INVENTORY = """
all:
  vars:
    ansible_ssh_executable: /bin/false
    ansible_ssh_retries: 0
    ansible_python_interpreter: /usr/bin/python3
    mysql_ha_secret: 7hT0qLw9zXc4Vb2nM8kJd5Fs
    mysql_ha_tls_ca_cert: "{{ inventory_dir }}/ca.pem"
    mysql_ha_tls_cert: "{{ inventory_dir }}/{{ inventory_hostname }}.pem"
    mysql_ha_tls_key: "{{ inventory_dir }}/{{ inventory_hostname }}.key"
    mysql_ha_users: [{name: a, password: 0123456, priv: [a.*:ALL]}]
    backup_fulls: [{name: a, on_calendar: Sun 01:10, data_bandwidth: 1G}]
    mysql_ha_consistency_assertions: [{name: a, sql: SELECT 1, expect: EQUAL, timeout: 1m}]
    manager_cluster_defaults:
      cooldown: 10m
      maintenance:
        - {reason: a, from: 22:00, until: 02:00, days: Sat}
        - {reason: b, from: 2026-11-21T22:00:00Z, until: 2026-11-22T02:00:00+01:00}
mysql: {hosts: {db1: {}, db2: {}, db3: {}}}
mysql_control: {hosts: {ha1: {}}}
mysql_manager: {hosts: {ha1: {}}}
mysql_backup: {hosts: {backup1: {}}}
"""
PASSED = "PLAY [Find the hosts that are reachable]"


@pytest.fixture
def play(tmp_path):
    root = Issued("root")
    (tmp_path / "ca.pem").write_text(root.cert)
    (tmp_path / "hosts.yml").write_text(INVENTORY)
    for host in ("db1", "db2", "db3"):
        leaf = Issued(host, root, [f"DNS:{host}"])
        (tmp_path / f"{host}.pem").write_text(leaf.cert)
        (tmp_path / f"{host}.key").write_text(leaf.key)

    def run(playbook, *options, **variables):
        name = playbook if "." in playbook else f"lossless.mysql_ha.{playbook}"
        command = [program("ansible-playbook"), "-i", "hosts.yml", name, "-e", json.dumps(variables), *options]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
        assert "PRIVATE KEY" not in done.stdout + done.stderr
        return " ".join((done.stdout + done.stderr).split())

    return run


def test_validate_accepts_the_usual_spellings_and_an_encrypted_key(play, tmp_path):
    (tmp_path / "password").write_text("vault")
    vault = "--vault-password-file=password"
    subprocess.run([program("ansible-vault"), "encrypt", vault, "db2.key"], cwd=tmp_path, check=True)
    output = play("validate", vault)
    for part in ("The inventory is valid", "mysql_ha_users[0].password is a number", "A restore will be refused"):
        assert part in output, output


def test_validate_reports_every_service_and_host(play, tmp_path):
    (tmp_path / "db3.key").write_text(Issued("other").key)
    (tmp_path / "group_vars").mkdir()
    (tmp_path / "group_vars" / "all.yml").write_text("backup_keep_days: 1w\n")
    output = play(
        "validate",
        manager_cluster_defaults={"preferred_zone": "x"},
        manager_https_address="::",
        mysql_ha_consistency_runs=[{"name": "a", "modes": "whole", "on_calendar": "daily", "replicas": "db9"}],
        mysql_ha_consistency_assertions=[{"name": "a", "sql": "DELETE FROM t", "expect": "equal"}],
    )
    for part in (
        *("preferred_zone is", "backup_keep_days is 7", "replicas[0] is", "ha1: mysql_ha_consistency_assertions is"),
        *("db3.key) does not have the key", "ha1.pem) is neither PEM"),
    ):
        assert part in output, output


def test_validate_reports_a_nested_number_that_yaml_has_changed(play, tmp_path):
    (tmp_path / "hosts.yml").write_text(INVENTORY.replace("10m", "4:00"))
    assert "cooldown is written as 4:00" in play("validate")


def test_one_bad_set_stops_only_runs_that_would_install_it(play, tmp_path):
    (tmp_path / "db3.key").unlink()
    output = play("site", manager_cluster_defaults={"cooldwn": 1})
    assert "db3.key) is neither" in output and "mean cooldown?" in output and PASSED not in output, output
    assert PASSED in play("site", "--limit=!db3")
    assert PASSED in play("site", mysql_ha_tls_key="/pki/{{ ansible_facts.fqdn }}.key")
    output = play("failover")
    assert "db3.key" not in output and output.count("PLAY [") > 1, output


def test_role_writes_on_no_host_if_one_set_is_bad(play, tmp_path):
    task = {"ansible.builtin.include_role": {"name": "lossless.mysql_ha.server", "tasks_from": "tls_custom"}}
    (tmp_path / "own.yml").write_text(json.dumps([{"hosts": "mysql", "gather_facts": False, "tasks": [task]}]))
    relative = {"server_tls_key": "{{ inventory_hostname }}.key"}
    assert "Install the custom CA" in play("own.yml", **relative)
    (tmp_path / "db3.key").write_text(Issued("other").key)
    output = play("own.yml", **relative)
    assert "server_tls_key of db3" in output and "Install the custom CA" not in output, output
