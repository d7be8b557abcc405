# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the roles on the RHEL family, 8 to 10, by rendering only: the lab has no such host."""

from __future__ import annotations

import re
from typing import Any

import pytest
from ansible.template import trust_as_template

from .rendering import CHECKOUT, FACTS, evaluated, load, render_sink, sinks, tasks, variable


def facts(release: str, **changes: Any) -> dict[str, Any]:
    return {
        **FACTS,
        "os_family": "RedHat",
        "distribution": "Rocky",
        "distribution_major_version": release,
        "distribution_version": f"{release}.4",
        **changes,
    }


def given(release: str = "9", **changes: Any) -> dict[str, Any]:
    return {"ansible_facts": facts(release), **changes}


def applies(task: dict[str, Any], **known: Any) -> bool:
    """Return whether a task of the role server would run."""
    own = task.get("vars", {})
    conditions = task.get("when", [])
    return all(
        evaluated("server", trust_as_template(f"{{{{ {one} }}}}"), known, own)
        for one in (conditions if isinstance(conditions, list) else [conditions])
    )


@pytest.mark.parametrize(
    ("release", "python", "packages"),
    [
        ("8", "/usr/bin/python3.11", ["python3.11-PyMySQL", "mysql-server"]),
        ("9", "/usr/bin/python3.11", ["python3.11-PyMySQL", "mysql-server"]),
        ("10", "/usr/bin/python3", ["python3-PyMySQL", "mysql8.4-server"]),
    ],
)
def test_each_release_has_its_python_and_packages(release: str, python: str, packages: list[str]) -> None:
    assert variable("server", "server_python", **given(release)) == python
    found = variable("server", "__server_wanted_packages", **given(release))
    assert set(packages) <= set(found) and not any("pymysql" in name for name in found)
    for role in ("vip", "manager", "consistency"):
        assert variable(role, f"{role}_python", **given(release)) == python
        assert packages[0] in variable(role, f"{role}_packages", **given(release))


def test_one_variable_selects_the_python_of_all_services() -> None:
    for role in ("server", "vip", "manager", "consistency", "backup", "witness"):
        assert variable(role, f"{role}_python", **given(mysql_ha_rhel_python="python3.12")) == "/usr/bin/python3.12"


def test_packages_are_installed_without_the_module_on_rhel_8() -> None:
    """Ansible 2.17 and later needs Python 3.8, but the dnf library on RHEL 8 exists only for 3.6."""
    _debian, by_module, by_hand = tasks("server", "packages_missing").values()
    for release, expected in (("8", [False, True]), ("9", [True, False]), ("10", [True, False])):
        assert [applies(task, **given(release)) for task in (by_module, by_hand)] == expected, release
    argv = evaluated("server", by_hand["ansible.builtin.command"]["argv"], given("8", server_install=["a", "b"]))
    assert argv == ["dnf", "--assumeyes", "install", "a", "b"]
    # No role installs packages in another way.
    for path in (CHECKOUT / "roles").glob("*/tasks/*.yml"):
        if path.name != "packages_missing.yml":
            assert not re.search(r"ansible\.builtin\.(package|dnf|yum):", path.read_text()), path


@pytest.mark.parametrize(("missing", "updated"), [([], False), (["a"], True)])
def test_the_package_index_is_updated_only_for_a_missing_package(missing: list[str], updated: bool) -> None:
    _look, install = tasks("server", "packages").values()
    assert applies(install, __server_packages_found={"missing_packages": missing}) is updated
    update = tasks("server", "packages_missing")["Packages | Update the package index"]
    assert applies(update) and not applies(update, **given("9"))
    # In check mode, the module fails on a minimal host, which lacks python3-apt.
    assert not applies(update, ansible_check_mode=True)


@pytest.mark.parametrize("source", ["mysql_repository", "percona_repository"])
@pytest.mark.parametrize(("check", "missing", "added"), [(False, 1, True), (True, 0, True), (True, 1, False)])
def test_check_mode_skips_repositories_without_python3_debian(source, check, missing, added) -> None:
    found = {"missing_packages": ["python3-debian"] * missing}
    given = {"server_install_from": source, "ansible_check_mode": check, "__server_packages_found": found}
    assert applies(tasks("server", "install_debian")["Install | Add the vendor's repositories"], **given) is added


def test_percona_repositories_cover_its_dependencies() -> None:
    """Percona's packages need percona-telemetry-agent, which has its own repository and is masked."""
    (added,) = (task for task in tasks("server", "install_redhat").values() if "percona_telemetry" in str(task))
    for source, needed in (("mysql_repository", False), ("percona_repository", True)):
        assert applies(added, server_install_from=source) is needed
        assert ("/telemetry/" in str(variable("server", "__server_apt_repositories")[source])) is needed
    url = variable("server", "server_percona_telemetry_yum_baseurl", **given("9"))
    assert url == "https://repo.percona.com/telemetry/yum/release/9/RPMS/$basearch"
    names = list(tasks("server", "install_packages"))
    assert names.index("Install | Mask the Percona telemetry agent") < names.index(
        "Install | Install the packages on the RHEL family"
    )


def test_unmounted_data_directory_is_not_initialized() -> None:
    (unit,) = (sink for sink in sinks("server") if sink.where == "lossless.conf.j2")
    there = render_sink("server", unit, given(server_datadir="/srv/mysql/"))
    assert "\nAssertPathExists=/srv/mysql/mysql\n" in there[: there.index("[Service]")]
    # Oracle's and Percona's units for Debian initialize it too.
    assert "\nAssertPathExists=/var/lib/mysql/mysql\n" in render_sink("server", unit, {})


def test_no_task_needs_tar() -> None:
    """Minimal installations lack it."""
    files = [*CHECKOUT.glob("roles/*/tasks/*.yml"), *CHECKOUT.glob("playbooks/**/*.yml")]
    assert files and not [file for file in files if re.search(r"\.unarchive:|\btar\b", file.read_text())]


@pytest.mark.parametrize(
    ("series", "repository"),
    [
        ("8.0", "mysql-tools-community"),
        ("8.4", "mysql-tools-8.4-community"),
        ("9.7", "mysql-tools-9.7-community"),
        ("9.4", "mysql-tools-innovation-community"),
    ],
)
def test_router_comes_from_the_tools_repository(series: str, repository: str) -> None:
    known = given(server_mysql_series=series, server_install_from="mysql_repository")
    url = variable("server", "server_mysql_tools_yum_baseurl", **known)
    assert url == f"https://repo.mysql.com/yum/{repository}/el/9/$basearch/"
    add = tasks("server", "install_redhat")["Install | Add the MySQL tools repository, which has Router"]
    assert applies(add, **known, server_packages=["mysql-router-community"]) and not applies(add, **known)


def test_router_from_the_distribution_is_refused() -> None:
    refusal, *_later = tasks("server", "install_redhat").values()
    assert applies(refusal, **given(server_packages=["mysql-router"])) and not applies(refusal, **given())


def test_crash_recovery_has_no_start_timeout() -> None:
    """The unit of AppStream gives up after five minutes."""
    (unit,) = (sink for sink in sinks("server") if sink.where == "lossless.conf.j2")
    assert "\nTimeoutStartSec=infinity\n" in render_sink("server", unit, given())


PORTS = [
    "mysqld_port_t                  tcp      1186, 3306, 63132-63164",
    "mysqld_port_t   udp   33062",
    "http_port_t  tcp  80",
]


@pytest.mark.parametrize(
    ("changes", "missing"),
    [
        ({}, [33062]),
        ({"mysql_ha_port": "3307"}, [3307, 33062]),
        ({"mysql_ha_admin_port": 63140}, []),
        ({"mysql_ha_acknowledgement": "witness"}, [3316, 33062]),
        ({"mysql_ha_source_port": 4000, "mysql_ha_seed_port": 4001}, [4000, 4001, 33062]),
    ],
)
def test_selinux_allows_the_ports_that_mysqld_uses(changes: dict[str, Any], missing: list[int]) -> None:
    task = tasks("server", "security_modules")["Configure | Allow the MySQL ports in SELinux"]
    known = given(__server_selinux_ports={"stdout_lines": PORTS}, **changes)
    assert evaluated("server", task["loop"], known, task["vars"]) == missing


def test_selinux_labels_a_custom_data_directory() -> None:
    """``semanage`` refuses a path that ends with a slash."""
    task = tasks("server", "security_modules")["Configure | Add the SELinux file context of the data directory"]
    known = given(server_datadir="/srv/mysql/")
    argv = evaluated("server", task["ansible.builtin.command"]["argv"], known)
    assert argv == ["semanage", "fcontext", "--add", "--equal", "/var/lib/mysql", "/srv/mysql"]
    assert applies(task, **known, __server_selinux_directories={"stdout": ""})
    assert not applies(task, **known, __server_selinux_directories={"stdout": "\n/srv/mysql = /var/lib/mysql"})
    assert not applies(task, **given(server_datadir="/var/lib/mysql/"))


def test_option_directory_is_included_once() -> None:
    line = tasks("server", "configure")["Configure | Include the option file directory"]["ansible.builtin.lineinfile"]
    there = re.compile(evaluated("server", line["regexp"], given()))
    for written in (
        "!includedir /etc/my.cnf.d",
        "!includedir /etc/my.cnf.d/",
        evaluated("server", line["line"], given()),
    ):
        assert there.search(written), written
    assert not there.search("!includedir /etc/percona-server.conf.d/")
    assert load(CHECKOUT / "roles/server/vars/Debian.yml")["__server_include_file"] == ""
