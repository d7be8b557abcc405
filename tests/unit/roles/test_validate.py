# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs of the playbook ``validate``, and of the other playbooks' first task. ``ANSIBLE_CORE`` selects the version."""

from __future__ import annotations

import os
import re
import subprocess

import pytest
from ansible.parsing.vault import VaultLib, VaultSecret

from lab import ansible_core

from .rendering import CHECKOUT

# Any attempt to reach a host fails without a packet.
INVENTORY = """
web1 mysql_ha_no_such_thing=1
[mysql]
db1 ansible_host=127.0.0.11
db2 ansible_host=127.0.0.12
db3 ansible_host=127.0.0.13
[mysql_control]
control1
[mysql_manager]
control1
[mysql_backup]
backup1
[all:vars]
ansible_ssh_executable=/bin/false
"""
SECRET = "mysql_ha_secret: canary-kq83mfu27dhs61lz0\n"
long = pytest.mark.long


@pytest.fixture
def play(tmp_path):
    def run(playbook, variables, *arguments):
        (tmp_path / "hosts.ini").write_text(INVENTORY)
        (tmp_path / "group_vars").mkdir(exist_ok=True)
        (tmp_path / "group_vars/all.yml").write_text(variables)
        name = playbook if "." in playbook else f"lossless.mysql_ha.{playbook}"
        done = subprocess.run(
            [ansible_core.program("ansible-playbook"), "-i", "hosts.ini", name, *arguments],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
            cwd=tmp_path,
            env={
                **{name: value for name, value in os.environ.items() if name != "ANSIBLE_CONFIG"},
                "ANSIBLE_COLLECTIONS_PATH": str(CHECKOUT / "build/collections"),
                "ANSIBLE_HOME": str(tmp_path / "home"),
            },
        )
        assert "canary" not in done.stdout and "UNREACHABLE" not in done.stdout, done.stdout
        return done.returncode, " ".join(done.stdout.split())

    return run


def test_validate_reports_all_mistakes_at_once(play):
    mistakes = {
        "mysql_ha_wait_for_replicas: 2": "Did you mean mysql_ha_wait_for_replica_count?",
        "mysql_ha_expendable: db3": "is a permission for one run",
        "server_binlog_retention: 4:00": "which YAML reads as 240",
        "server_memory_fraction: 60": "db1, db2, db3 and 2 more: server_memory_fraction is 60;",
        "backup_keep_days: \"{{ 'long' }}\"": "backup1: backup_keep_days is 'long';",
        "mysql_ha_backup_token: 'canary{{ vault_token }}'": "needs vault_token, which is undefined",
        "server_max_connections: '{{ ansible_facts.memtotal_mb // 9 }}'": "server_max_connections is not checked",
    }
    status, output = play("validate", SECRET + "\n".join(mistakes))
    assert status and not [message for message in mistakes.values() if message not in output], output


@long
def test_valid_inventory_passes_with_its_vault_or_a_stand_in(play, tmp_path):
    (tmp_path / "password").write_text("open")
    encrypted = VaultLib().encrypt("canary-kq83mfu27dhs61lz0", VaultSecret(b"open")).decode()
    variables = "backup_keep_days: 3w\nserver_ip: x\nmysql_ha_secret: !vault |\n" + re.sub("(?m)^", "  ", encrypted)
    for argument in ("--vault-password-file=password", "-emysql_ha_secret=only-for-validation-0123"):
        status, output = play("validate", variables, argument)
        assert not status and "The inventory is valid." in output and "[WARNING]" not in output, output
    status, output = play("validate", variables)
    assert status and "give the vault's password" in output, output


@long
@pytest.mark.parametrize(
    ("variables", "messages"),
    [
        ("server_settings: {sync_binlog: 0}", ["mysql_ha_secret is not set", "must not contain sync_binlog"]),
        (f"{SECRET}mysql_ha_server_id: 1\nmysql_ha_first_primary: db9", ["IDs are equal", "must be one of db1"]),
        (f"{SECRET}mysql_ha_survive: zone", ["does not meet mysql_ha_survive"]),
        (f"{SECRET}mysql_ha_hosts: ledger", ["No host matches 'ledger'"]),
        (f"{SECRET}mysql_ha_standby_city: Cork", ["the members' cities"]),
        (f"{SECRET}mysql_ha_standby_city: Cork\nmysql_ha_city: cork", ["as many outside it"]),
    ],
    ids=["server", "cluster", "layout", "no_hosts", "standby_elsewhere", "all_standby"],
)
def test_validate_refuses_what_site_would_refuse(play, variables, messages):
    status, output = play("validate", variables)
    assert status and all(message in output for message in messages), output


@long
@pytest.mark.parametrize(
    ("playbook", "arguments", "message"),
    [
        ("restore_cluster", ["-e", "mysql_ha_restore_time=2026-12-23"], "Did you mean mysql_ha_restore_until?"),
        ("recover_schema", ["-e", "mysql_ha_restore_until=", "--tags=any"], "is empty"),
        ("switchover", ["-e", "mysql_ha_new_primary=db2 mysql_ha_control_hosts=localhost"], "Did you mean"),
        ("continue_alone", ["-e", "mysql_ha_decided_by=Your Name", "--limit=control1"], "at its first space"),
        ("backup", ["-e", "backup_keep_days=36h"], "Write backup_keep_days=1.5,"),
        ("own.yml", [], "mysql_ha_primray (given for this run)"),
    ],
)
def test_guarded_playbook_ends_in_its_first_task(play, tmp_path, playbook, arguments, message):
    (tmp_path / "own.yml").write_text("- import_playbook: lossless.mysql_ha.failover\n  vars: {mysql_ha_primray: db2}")
    status, output = play(playbook, SECRET, *arguments)
    assert status and message in output and output.count("TASK [") == 1, output


@long
def test_other_playbook_warns_once_and_continues(play, tmp_path):
    status, output = play("layout", f"mysql_ha_no_promote: true\nmysql_ha_report_directory: {tmp_path}")
    assert not status and output.count("Did you mean mysql_ha_never_promote?") == 1, output


def test_role_passes_ansibles_validation_with_units_and_without_facts(play, tmp_path):
    (tmp_path / "own.yml").write_text("""
- import_playbook: lossless.mysql_ha.layout
- hosts: db2
  gather_facts: false
  roles: [lossless.mysql_ha.server]
  pre_tasks:
    - {debug: {msg: "got {{ server_tls_days }} {{ server_memory_fraction }}"}, tags: always}
""")
    variables = f"{SECRET}term: 2w\nserver_tls_days: '{{{{ term }}}}'\nserver_memory_fraction: 50%"
    status, output = play("own.yml", variables, "--tags=always")
    assert not status and "got 14 0.5" in output and "Validating arguments" in output, output
