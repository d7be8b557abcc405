# SPDX-License-Identifier: GPL-3.0-or-later
"""The AppArmor rules of the roles, by rendering only: the lab has no AppArmor."""

from __future__ import annotations

import json

from .rendering import evaluated, tasks, variable


def test_router_may_use_its_directories():
    task = tasks("router", "apparmor")["AppArmor | Extend the profile"]
    rules = evaluated("router", task["ansible.builtin.blockinfile"]["block"], {})
    assert f"{variable('router', '__router_home')}/** rwk," in rules
    assert f"{variable('router', '__router_tls')}/** r," in rules


def test_mysqld_may_use_its_keyring():
    task = tasks("server", "security_modules")["Configure | Extend the AppArmor profile of mysqld"]
    found = {"stdout": json.dumps({"files": [{"path": "/usr/sbin/mysqld.my"}]})}
    given = {"mysql_ha_keyring": "file", "server_keyring_file": "/keys/file", "__server_keyring_found": found}
    rules = evaluated("server", task["ansible.builtin.copy"]["content"], given).splitlines()
    assert {"/usr/sbin/mysqld.my r,", "/keys/file* rwk,"} <= set(rules)
