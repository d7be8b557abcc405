# SPDX-License-Identifier: GPL-3.0-or-later
"""What the roles and playbooks give to each kind of host, and what they accept from it (docs/security.md)."""

from __future__ import annotations

import re
import types

import pytest
from ansible.plugins.action import ActionBase
from ansible.template import trust_as_template
from ansible.utils.display import Display
from ansible_collections.lossless.mysql_ha.plugins.action.mysql_restore_cluster import ActionModule
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import password_hash
from ansible_collections.lossless.mysql_ha.plugins.plugin_utils.variables import VARIABLES, validation_errors

from .rendering import CHECKOUT, PLAYBOOKS, evaluated, identifiers, load, sinks

SECRETS = {name for name, variable in VARIABLES.items() if variable.secret}


def source(*places: str) -> str:
    paths = (path for place in places for path in (CHECKOUT / place).rglob("*") if path.parent.name != "meta")
    return "\n".join(path.read_text() for path in paths if path.suffix in (".yml", ".j2"))


@pytest.mark.parametrize(
    ("role", "expected"),
    [
        ("haproxy", ""),
        ("router", "router_password"),
        ("manager", "manager_password replication_password manager_token"),
        ("backup", "stream_password backup_password backup_token backup_key backup_old_keys"),
    ],
)
def test_a_role_uses_only_its_own_secrets(role, expected):
    text = source(f"roles/{role}")
    assert set(re.findall(r"'(\w+)'", text)) & SECRETS == {f"mysql_ha_{name}" for name in expected.split()}
    assert "lossless.mysql_ha.connection" not in text


def test_members_get_no_credential_for_the_backups():
    text = source("roles/server", "roles/vip", "roles/witness", "roles/innodb_cluster")
    assert not re.findall("backup_(?:key|token|offsite)|backup-host", text)


def test_the_key_of_the_ca_is_used_only_on_its_host():
    found = sinks("server")
    users = {sink.where.rpartition(": ")[0] for sink in found if "/ca-key.pem" in str(sink.expression)}
    delegated = {sink.where for sink in found if sink.expression == "{{ server_tls_ca_host }}"}
    assert users and {f"{task}: delegate_to" for task in users} <= delegated


def test_no_host_gets_ssh_access_to_another():
    assert not re.findall(r"authorized_key|ssh_key|ssh-keygen|\.ssh/|ForwardAgent", source("roles", "playbooks"))


def test_a_host_cannot_choose_a_file_of_the_controller_through_its_facts():
    names = set(re.findall(r'include_vars: "(.*ansible_facts.*)"', source("roles")))
    given = {"ansible_facts": {"os_family": "/inventory/vault"}}
    assert {evaluated(PLAYBOOKS, trust_as_template(name), given) for name in names} == {"vault.yml"}


def test_text_from_a_server_is_never_a_template():
    text = "{{ 6 * 7 }} {{{% x %} {# <script>"
    report = {"at": 0, "verdict": text, "summary": [text], "reasons": [text]}
    given = {"artifact": report, "artifact_name": "a", "artifact_title": "a", "artifact_good": True}
    page = trust_as_template((CHECKOUT / "playbooks/templates/artifact.html.j2").read_text())
    html = evaluated(PLAYBOOKS, page, given)
    assert "{{ 6 * 7 }}" in html and "<script>" not in html
    lookup = trust_as_template("{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_backup') }}")
    assert evaluated(PLAYBOOKS, lookup, {"mysql_ha_restore_backup": text}) == text
    # The next job receives these as extra variables, which Ansible trusts.
    stats = load(CHECKOUT / "playbooks/tasks/artifact.yml")[0]["ansible.builtin.set_stats"]["data"]
    (line,) = evaluated(PLAYBOOKS, stats, given)["lossless_a"]["summary"]
    assert evaluated(PLAYBOOKS, trust_as_template(line), {}) == line and "6 * 7" in line


def test_a_cluster_restore_sends_the_backup_host_only_hashes(monkeypatch):
    monkeypatch.setattr(ActionBase, "_execute_module", lambda _self, module_args: module_args)
    action, passwords = object.__new__(ActionModule), {"admin": "canary", "stream": "its own"}
    archived, restored = (
        action._execute_module(module_args={"state": state, "passwords": passwords})
        for state in ("archived", "restored")
    )
    assert archived["passwords"] == {"stream": "its own"} and "canary" not in f"{archived}{restored}"
    (stored,) = restored["password_hashes"]["admin"]
    assert password_hash.compute("canary", password_hash.setting_of(stored)) == stored


def test_playbooks_give_the_backup_host_no_password_of_the_members():
    def secrets(value):
        return identifiers(value) & {*SECRETS, "__server_passwords", "connection"}

    found = sinks(PLAYBOOKS)
    there = re.compile("restore_source|donor_host|backup_host|lossless-mysql-backup")
    placed = (each for each in found if each.where.endswith(("delegate_to", "become_user")))
    tasks = {each.where.rpartition(": ")[0] for each in placed if there.search(each.expression)}
    arguments = [each for each in found if each.where.rpartition(": ")[0] in tasks]
    assert {(each.module.rpartition(".")[2], name) for each in arguments for name in secrets(each.expression)} == {
        ("mysql_migration", "mysql_ha_source_password"),
        ("mysql_restore_cluster", "__server_passwords"),  # as hashes
    }
    # A login to its clone donor reveals the password too.
    (seeding,) = load(CHECKOUT / "playbooks/tasks/seed_backup.yml")
    password = seeding["vars"]["seed_restored"]["login_password"]
    assert evaluated(PLAYBOOKS, password, {"seed_host": "app1"}) == "backup secret"
    assert evaluated(PLAYBOOKS, password, {"seed_host": "app1", "backup_full_password": "own"}) == "own"


def test_a_password_can_be_compared_with_a_native_hash():
    assert password_hash.compute("password", "*") == "*2470C0C06DEE42FD1618BB99005ADCA2EC9D1E19"


def test_every_service_of_the_collection_has_bounded_capabilities():
    units = CHECKOUT.glob("roles/*/templates/*.service.j2")
    bounded = re.compile("^CapabilityBoundingSet=|include 'hardening.j2'|^ExecStart=systemctl start", re.MULTILINE)
    assert [path.name for path in units if not bounded.search(path.read_text())] == []


@pytest.mark.parametrize(
    ("given", "warnings"),
    [
        ({"mysql_ha_secret": "a" * 20, "mysql_ha_admin_password": "..."}, 2),
        ({"mysql_ha_manager_token": "canary12" * 2, "mysql_ha_clone_password": "CHANGE-ME-canary"}, 2),
        ({"mysql_ha_users": [{"name": "app", "password": "canary"}], "manager_tokens": {"anna": "1" * 16}}, 2),
        ({"mysql_ha_secret": "canary-0123456789-abcdef", "mysql_ha_source_password": "theirs"}, 0),
    ],
)
def test_a_weak_secret_is_accepted_with_a_warning(monkeypatch, given, warnings):
    said = []
    monkeypatch.setattr(Display, "warning", lambda _self, text: said.append(text))
    assert validation_errors("manager", given, types.SimpleNamespace(template=lambda value: value)) == []
    assert len(said) == warnings and "canary" not in str(said)


def test_every_cannot_of_the_trust_table_names_a_test_that_exists():
    table = (CHECKOUT / "docs/security.md").read_text().partition("| can | cannot |\n")[2].partition("\n\n")[0]
    claims = [claim for row in table.splitlines()[1:] for claim in row.split("|")[3].split(";")]
    assert claims
    for claim in claims:
        link = re.search(r"\]\(\.\./(tests/\S+)\)<!-- (\w+) -->", claim)
        assert link and f"def {link[2]}(" in (CHECKOUT / link[1]).read_text(), claim
