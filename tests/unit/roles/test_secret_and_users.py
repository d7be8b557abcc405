# SPDX-License-Identifier: GPL-3.0-or-later
"""Derived passwords, and the lists of databases and users."""

from __future__ import annotations

import pytest
from ansible.errors import AnsibleLookupError
from ansible_collections.lossless.mysql_ha.plugins.plugin_utils.variables import VARIABLES, value_of

SECRET = "x" * 20
ADMIN = "ARW2BZMOQTQTK7O2FBWFXNLVRD3I+aA1"


def value(name, **given):
    return value_of(f"mysql_ha_{name}", {f"mysql_ha_{key}": each for key, each in given.items()}.get)


def test_derived_passwords_are_stable_and_distinct():
    assert value("admin_password", secret=SECRET) == value("admin_password", secret=f"{SECRET}\n") == ADMIN
    names = [name.removeprefix("mysql_ha_") for name, each in VARIABLES.items() if each.derived]
    found = {value(name, secret=SECRET, cluster=cluster) for name in names for cluster in "ab"}
    assert len(found) == 24 and set(map(len, found)) == {32}


def test_explicit_password_wins_and_foreign_ones_are_not_derived():
    assert value("admin_password", secret=SECRET, admin_password="mine") == "mine"
    assert value("root_password", secret=SECRET) == ""
    with pytest.raises(AnsibleLookupError, match="not set"):
        value("source_password", secret=SECRET)


def test_database_may_be_a_name():
    assert value("databases", databases="a,b") == value("databases", databases=["a", {"name": "b"}])


@pytest.mark.parametrize(
    ("name", "given", "message"),
    [
        ("secret", "hidden", "at least 20"),
        ("users", [{"name": "app"}], "a password"),
        ("users", [{"name": "app", "password": "hidden", "privs": "a.*:ALL"}], "no keys other than"),
        ("databases", [{"name": "shop", "state": "absent"}], "no playbook drops"),
    ],
)
def test_bad_input_is_explained_without_secrets(name, given, message):
    with pytest.raises(AnsibleLookupError, match=message) as refused:
        value(name, **{name: given})
    assert "hidden" not in str(refused.value)
