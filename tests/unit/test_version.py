# SPDX-License-Identifier: GPL-3.0-or-later
"""The version is the same everywhere, and the status names services of another one."""

from __future__ import annotations

from types import SimpleNamespace

import yaml
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import service_versions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member
from ansible_collections.lossless.mysql_ha.plugins.module_utils.version import VERSION

from lab.config import CHECKOUT


def test_package_services_and_changelog_have_one_version():
    assert yaml.safe_load((CHECKOUT / "galaxy.yml").read_text())["version"] == VERSION
    assert list(yaml.safe_load((CHECKOUT / "changelogs/changelog.yaml").read_text())["releases"])[-1] == VERSION
    assert (CHECKOUT / "execution-environment.yml").read_text().count(f"mysql_ha-{VERSION}.tar") == 2


def warnings(**by_host):
    answers = {"db1": [{"host": h, "version": v} for h, v in by_host.items()], "db2": HaError("x", "y"), "db3": None}
    pool = SimpleNamespace(members=[Member("witness", "address")], on_each=lambda *_all, within: answers)
    return service_versions.warnings(pool, answers, within=1)


def test_hosts_of_older_and_newer_services_are_named():
    assert not warnings(localhost=VERSION)
    (found,) = warnings(localhost="0.1.0", address="9.0.0", backup="0.1.0", control=VERSION)
    assert "on backup (0.1.0), db1 (0.1.0), witness (9.0.0) are" in found
