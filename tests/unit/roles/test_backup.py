# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests for the backup role's configuration files, one for each service, and its packages."""

from __future__ import annotations

import json
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.plugin_utils.variables import value_of

from .rendering import tasks, variable

SECRETS = {
    "backup_stream_password": "canary of the stream",
    "backup_full_password": "canary of the backups",
    "backup_token": "canary of the token",
    "backup_key_file": "/etc/lossless-mysql-ha/backup.key",
    "backup_fulls": [
        {"name": "clone", "on_calendar": "daily"},
        {"name": "tables", "on_calendar": "weekly", "method": "mydumper", "compress": False, "source": "db3"},
    ],
}


def configurations() -> dict[str, dict[str, Any]]:
    found: dict[str, dict[str, Any]] = variable("backup", "__backup_files", **SECRETS)
    return found


def test_retention_gets_no_secret_and_catalogue_only_the_token() -> None:
    files = configurations()
    owners = variable("backup", "__backup_owners", **SECRETS)
    assert set(files) == {"stream", "catalogue", "removal", "full-clone", "full-tables", "verification"}
    assert len({owners["catalogue"], owners["removal"], variable("backup", "__backup_user")}) == 3
    assert set(owners) == {"catalogue", "removal"}
    assert "canary" not in json.dumps(files["removal"]) and "key" not in json.dumps(files["removal"])
    assert files["catalogue"]["https"].pop("key").endswith("/catalogue-key.pem"), "only its own TLS key"
    assert json.dumps(files["catalogue"]).count("canary") == 1 and "key" not in json.dumps(files["catalogue"])


@pytest.mark.parametrize(
    ("given", "url"),
    [
        ({"mysql_ha_address": "10.0.0.30"}, "https://10.0.0.30:8308"),
        ({"mysql_ha_address": "fd00::30", "backup_https_port": "9000"}, "https://[fd00::30]:9000"),
        ({"mysql_ha_address": "b1.example", "backup_listen_address": "0.0.0.0"}, "https://b1.example:8308"),
        ({"mysql_ha_address": "b1.example", "backup_listen_address": "10.1.0.30"}, "https://10.1.0.30:8308"),
        ({"backup_https_port": 0}, ""),
    ],
)
def test_managers_are_given_the_address_that_the_catalogue_listens_on(given: dict[str, Any], url: str) -> None:
    assert variable("backup", "__backup_https_url", **given) == url


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ({}, ""),
        ({"mysql_ha_backup_key": "canary"}, "/etc/lossless-mysql-ha/backup.key"),
        ({"mysql_ha_backup_key": "canary", "backup_key_file": "/srv/key"}, "/srv/key"),
        ({"backup_key_file": "/srv/key"}, "/srv/key"),
    ],
)
def test_a_key_in_the_vault_is_enough_to_encrypt(given: dict[str, str], expected: str) -> None:
    files = variable("backup", "__backup_files", backup_stream_password="a", backup_full_password="b", **given)
    assert {files[each]["key_file"] for each in ("stream", "full-clone", "verification")} == {expected}
    assert value_of("backup_key_file", given.get) == expected, "the restore playbooks read it outside the role"


def test_schedule_keys_override_role_defaults() -> None:
    files = configurations()
    assert (files["full-clone"]["compress"], files["full-tables"]["compress"]) == (True, False)
    assert (files["full-tables"]["method"], files["full-tables"]["source"]) == ("mydumper", "db3")
    assert files["full-tables"]["schedule"] == "tables" and "on_calendar" not in files["full-tables"]
    assert files["full-clone"]["password"] == "canary of the backups"


@pytest.mark.parametrize(
    ("system", "source", "expected"),
    [
        # The server core package has no service. The mysql client loads every dump.
        (("Debian", "Debian", "n/a"), "distribution", ["mysql-server-core", "mydumper", "mysql-client"]),
        (("Debian", "Ubuntu", "24.04"), "distribution", ["mysql-server-core-8.0", "mydumper", "mysql-client"]),
        (
            ("Debian", "Debian", "13"),
            "mysql_repository",
            ["mysql-community-server-core", "mydumper", "mysql-community-client"],
        ),
        (("RedHat", "Rocky", "9.4"), "distribution", ["mysql-server", "mydumper", "mysql"]),
        (("RedHat", "Rocky", "10.0"), "distribution", ["mysql8.4-server", "mydumper", "mysql8.4"]),
        (("RedHat", "Rocky", "10.0"), "present", []),
    ],
)
def test_backup_method_packages_are_installed(system: tuple[str, str, str], source: str, expected: list[str]) -> None:
    family, distribution, version = system
    facts = {"os_family": family, "distribution": distribution, "distribution_version": version}
    facts["distribution_major_version"] = version.partition(".")[0]
    found = variable("backup", "__backup_needed", **SECRETS, ansible_facts=facts, backup_install_from=source)
    assert found == expected


PREFLIGHT = tasks("backup", "preflight")


@pytest.mark.parametrize(
    ("fulls", "valid"),
    [
        ([], True),
        (SECRETS["backup_fulls"], True),
        ([{"name": "clone"}], False),
        ([{"on_calendar": "daily"}], False),
        ([{"name": "Clone", "on_calendar": "daily"}], False),
        ([{"name": "a", "on_calendar": "daily"}, {"name": "a", "on_calendar": "weekly"}], False),
        ([{"name": "a", "on_calendar": "daily", "method": "mysqlpump"}], False),
        ([{"name": "a", "on_calendar": "daily", "compres": True}], False),
    ],
)
def test_preflight_refuses_invalid_schedule(fulls: list[Any], valid: bool) -> None:
    errors = variable("backup", "query('lossless.mysql_ha.unclear', 'backup')", backup_fulls=fulls)
    assert [error.split()[0] for error in errors] == ([] if valid else ["backup_fulls"])
    installing = ("package", "command", "file", "template", "copy", "include_role", "systemd")
    changing = [
        name for name, task in PREFLIGHT.items() if any(f"ansible.builtin.{word}" in task for word in installing)
    ]
    assert changing == ["Preflight | Validate the calendar expressions"]
