# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests for the configuration file, unit and CLI wrapper that roles/manager renders."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar, trust_as_template
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import config
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import cli, client
from ansible_collections.lossless.mysql_ha.plugins.modules import mysql_failover

ROLE = Path(__file__).resolve().parents[3] / "roles" / "manager"
_DEFAULTS = {"port": 33062, "replication_port": 3306, "zone": "", "city": "", "priority": 100, "acknowledges": True}
MEMBERS = [{"name": "db1", "host": "10.0.0.11", **_DEFAULTS}, {"name": "db2", "host": "10.0.0.12", **_DEFAULTS}]
INVENTORY: dict[str, Any] = {
    "mysql_ha_members": MEMBERS,
    "mysql_ha_manager_password": "canary-manager",
    "mysql_ha_replication_password": "canary-replication",
    "ansible_managed": "managed",
    "inventory_hostname": "ha1",
    "groups": {"all": ["ha1"]},
    "hostvars": {"ha1": {"inventory_hostname": "ha1", "mysql_ha_city": "Oslo"}},
}


def rendered(template: str, family: str = "debian", **changes: Any) -> str:
    """Render a template with the role's variables for an OS family."""
    loader = DataLoader()
    loader.set_basedir(str(ROLE))
    variables: dict[str, Any] = {}
    for path in (ROLE / "defaults/main.yml", ROLE / "vars/main.yml", ROLE / f"vars/{family}.yml"):
        variables.update(loader.load_from_file(str(path), trusted_as_template=True))
    variables.update({**INVENTORY, **changes})
    text = loader.get_text_file_contents(str(ROLE / "templates" / template))
    found = Templar(loader=loader, variables=variables).template(trust_as_template(text))
    return found if isinstance(found, str) else json.dumps(found)


def settings(**changes: Any) -> Any:
    return json.loads(rendered("manager.json.j2", **changes))


def test_one_cluster_comes_from_the_inventory() -> None:
    found = settings(mysql_ha_cluster="ledger", mysql_ha_lower_k="to_remaining")
    assert found["clusters"] == [
        {
            "name": "ledger",
            "members": MEMBERS,
            "user": "lossless_manager",
            "password": "canary-manager",
            "ca": "/etc/lossless-mysql-ha/tls/ca.pem",
            "replication": {
                "user_prefix": "lossless_repl_",
                "password": "canary-replication",
                "ca": "/etc/lossless-mysql-ha/tls/ca.pem",
            },
            "acknowledgement": "disk",
            "lower_k": "to_remaining",
            "block_budget": 2.0,
            "switchover_timeout": 120.0,
            "warm_up_timeout": 30.0,
            "max_failover_lag": 2.0,
            "max_write_stall": 10.0,
            "failure_timeout": 2.0,
            "innodb_cluster": False,
            "layout": {
                "acknowledgements": 1,
                "round_trips": [],
                "managers": [{"name": "ha1", "host": "ha1", "zone": "", "city": "Oslo"}],
            },
        }
    ]
    assert (found["tick"], found["dry_run"], found["token"]) == (0.5, False, "")
    assert found["listen_address"] == "127.0.0.1" and found["listen_port"] == 8306


def test_lower_k_of_the_cluster_defaults_applies_to_the_inventory_cluster() -> None:
    assert settings()["clusters"][0]["lower_k"] == "never"
    assert settings(manager_cluster_defaults={"lower_k": "to_remaining"})["clusters"][0]["lower_k"] == "to_remaining"


def test_block_budget_of_the_cluster_defaults_applies_to_the_inventory_cluster() -> None:
    assert settings(manager_cluster_defaults={"block_budget": 5})["clusters"][0]["block_budget"] == 5


def test_invalid_location_of_a_manager_does_not_prevent_its_deployment() -> None:
    (cluster,) = settings(hostvars={"ha1": {"city": False}})["clusters"]
    assert cluster["layout"] == {"acknowledgements": 1, "round_trips": []}


def test_cluster_keys_override_role_defaults() -> None:
    clusters = [
        {"name": "a", "members": MEMBERS},
        {"name": "b", "members": MEMBERS, "user": "other", "replication": {"password": "b"}, "cooldown": 60},
    ]
    first, second = settings(manager_clusters=clusters, manager_cluster_defaults={"cooldown": 900})["clusters"]
    assert (first["user"], first["cooldown"], first["replication"]["password"]) == (
        "lossless_manager",
        900,
        "canary-replication",
    )
    assert (second["user"], second["cooldown"]) == ("other", 60)
    assert second["replication"] == {
        "user_prefix": "lossless_repl_",
        "password": "b",
        "ca": "/etc/lossless-mysql-ha/tls/ca.pem",
    }


def test_manager_parses_rendered_config() -> None:
    """Covers the template's defaults, and every value that an inventory may set."""
    members = [
        {**member, "replication_port": 3306, "zone": "a", "city": "one", "priority": 100, "acknowledges": True}
        for member in MEMBERS
    ]
    hooks = {"after": [{"name": "awx", "url": "https://awx.example.com/hook"}]}
    found = config.parse(
        rendered(
            "manager.json.j2",
            mysql_ha_members=members,
            manager_token="0123456789abcdef",
            manager_cluster_defaults={"cooldown": 900, "hooks": hooks},
        )
    )
    assert found.token == "0123456789abcdef" and found.listen_socket == client.SOCKET
    assert found.clusters[0].login.password == "canary-manager"
    assert found.clusters[0].rules.cooldown == 900 and found.clusters[0].after[0].name == "awx"
    assert [member.name for member in found.clusters[0].members] == ["db1", "db2"]


def test_every_config_key_is_written_or_deliberately_defaulted() -> None:
    """A new configuration key must be considered here, so that the role does not miss it."""
    left = {"token_file"}
    assert (
        set(settings(manager_https_address="::", manager_tokens={"anna": "a"}))
        == {*config._TOP_REQUIRED, *config._TOP_OPTIONAL} - left
    )


def test_cli_default_socket_matches_the_config() -> None:
    assert settings()["listen_socket"] == client.SOCKET


def test_config_directories_match_the_unit() -> None:
    unit = rendered("manager.service.j2")
    found = settings()
    runtime = [line.partition("=")[2] for line in unit.splitlines() if line.startswith("RuntimeDirectory=")]
    state = [line.partition("=")[2] for line in unit.splitlines() if line.startswith("StateDirectory=")]
    assert found["listen_socket"].startswith(f"/run/{runtime[0]}/")
    assert found["state_directory"].startswith(f"/var/lib/{state[0]}/")
    # Everything else is read-only for the unit, and systemd does not start it if a writable path is missing.
    assert f"ReadWritePaths={found['journal_directory']}" in unit.splitlines()


@pytest.mark.parametrize("changes", [{}, {"mysql_ha_journal_directory": "/srv/journals"}])
def test_manager_and_modules_share_the_failover_journal_directory(changes: dict[str, str]) -> None:
    module = mysql_failover.SPEC["journal_directory"]["default"]
    assert module == config.JOURNAL_DIRECTORY
    expected = changes.get("mysql_ha_journal_directory", module)
    assert settings(**changes)["journal_directory"] == expected
    for book in ("failover.yml", "drill.yml"):
        text = (ROLE.parents[1] / "playbooks" / "tasks" / book).read_text()
        given = re.findall(r'journal_directory: "(.*)"', text)
        assert given == ["{{ lookup('lossless.mysql_ha.value', 'mysql_ha_journal_directory') }}"]


def test_failover_journal_directory_is_shared_before_the_manager_starts() -> None:
    tasks = yaml.safe_load((ROLE / "tasks/service.yml").read_text())
    install, share = (t for t in tasks if "{{ manager_journal_directory }}" in str(t))
    files = install["lossless.mysql_ha.mysql_host_files"]["files"]
    (made,) = (entry for entry in files if entry["path"] == "{{ manager_journal_directory }}")
    fixed = share["ansible.builtin.file"]
    assert (made["owner"], made["group"], made["mode"]) == ("root", "{{ __manager_user }}", "02770")
    assert fixed["recurse"] and fixed["follow"] is False and fixed["group"] == "{{ __manager_user }}"
    started = next(n for n, t in enumerate(tasks) if t.get("ansible.builtin.include_tasks") == "restart.yml")
    assert tasks.index(share) < started


@pytest.mark.parametrize("family", ["debian", "redhat"])
def test_unit_runs_unprivileged(family: str) -> None:
    facts = {"distribution_major_version": {"debian": "13", "redhat": "9"}[family]}
    unit = rendered("manager.service.j2", family, ansible_facts=facts).splitlines()
    for line in (
        "User=lossless-mysql-ha",
        "NoNewPrivileges=yes",
        "ProtectSystem=strict",
        "CapabilityBoundingSet=",
        "Restart=on-failure",
        "RestartPreventExitStatus=78",
    ):
        assert line in unit
    start = next(line for line in unit if line.startswith("ExecStart="))
    assert start.endswith(
        " -m ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.service"
        " --config /etc/lossless-mysql-ha/manager.json"
    )
    assert start.startswith(f"ExecStart=/usr/bin/python3{'.11' if family == 'redhat' else ''} ")


def test_secrets_are_only_in_the_config_file() -> None:
    for name in ("manager.service.j2", "mysql-ha.j2"):
        assert "canary" not in rendered(name, manager_token="canary")


def test_cli_wrapper_imports_nothing_from_the_working_directory(tmp_path: Path) -> None:
    (tmp_path / "argparse.py").write_text("raise SystemExit('imported')")
    library = cli.__file__.partition("/ansible_collections/")[0]
    script = rendered("mysql-ha.j2", manager_python=sys.executable).replace("/usr/lib/lossless-mysql-ha", library)
    done = subprocess.run(
        ["sh", "-c", script, "sh", "--help"], cwd=tmp_path, capture_output=True, text=True, check=True
    )
    assert done.stdout.startswith("usage: mysql-ha")


def test_cli_wrapper_passes_all_arguments(tmp_path: Path) -> None:
    python = tmp_path / "python"
    python.write_text('#!/bin/sh\necho "$PYTHONPATH"\nfor one; do echo "[$one]"; done\n')
    python.chmod(0o755)
    wrapper = tmp_path / "mysql-ha"
    wrapper.write_text(rendered("mysql-ha.j2", manager_python=str(python)))
    wrapper.chmod(0o755)
    message = subprocess.run([wrapper, "pause", "a b", "--reason", "x'y"], capture_output=True, text=True, check=True)
    lines = message.stdout.splitlines()
    assert [lines[0], *lines[4:]] == [
        "/usr/lib/lossless-mysql-ha",
        f"[{cli.__name__}]",
        "[pause]",
        "[a b]",
        "[--reason]",
        "[x'y]",
    ]
