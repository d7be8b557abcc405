# SPDX-License-Identifier: GPL-3.0-or-later
"""Installation and removal of prerequisites, with the real apt and dpkg on a private root directory and repository."""

from __future__ import annotations

import fcntl
import hashlib
import os
import shutil
import subprocess

import pytest

from harness import packages
from harness.errors import HarnessError
from lab import apt

pytestmark = pytest.mark.skipif(os.geteuid() != 0 or not shutil.which("apt-get"), reason="needs root and apt")
RELATIONS = {"t-lib": "", "t-tool": "Depends: t-lib\n", "t-user": "Depends: t-lib\n", "t-rival": "Conflicts: t-user\n"}


def publish(root, version):
    shutil.rmtree(root / "repository", ignore_errors=True)
    index = ""
    for name, relation in RELATIONS.items():
        tree, file = root / "repository" / name, root / "repository" / f"{name}_{version}.deb"
        (tree / "DEBIAN").mkdir(parents=True)
        control = f"Package: {name}\nVersion: {version}\nArchitecture: all\nMaintainer: t\nDescription: t\n{relation}"
        (tree / "DEBIAN/control").write_text(control)
        subprocess.run(["dpkg-deb", "--nocheck", "-Znone", "-b", tree, file], check=True, capture_output=True)
        data = file.read_bytes()
        index += f"{control}Filename: {file.name}\nSize: {len(data)}\nSHA256: {hashlib.sha256(data).hexdigest()}\n\n"
    (root / "repository/Packages").write_text(index)


def installed():
    return sorted(packages._installed())


@pytest.fixture(autouse=True)
def root(tmp_path, monkeypatch):
    for each in ("etc/apt", "var/lib/dpkg/updates", "var/lib/apt/lists", "var/cache/apt/archives", "var/log/apt"):
        (tmp_path / each).mkdir(parents=True)
    (tmp_path / "var/lib/dpkg/status").touch()
    (tmp_path / "etc/apt/sources.list").write_text(f"deb [trusted=yes] copy:{tmp_path}/repository ./\n")
    (tmp_path / "apt.conf").write_text(f'Dir "{tmp_path}/";\nAPT::Sandbox::User "root";\nAcquire::Languages "none";\n')
    (tmp_path / ".dpkg.cfg").write_text(f"log {tmp_path}/dpkg.log\nforce-unsafe-io\n")
    for name, path in {"APT_CONFIG": "apt.conf", "DPKG_ROOT": "", "DPKG_ADMINDIR": "var/lib/dpkg", "HOME": ""}.items():
        monkeypatch.setenv(name, str(tmp_path / path))
    monkeypatch.setattr(packages, "RECORD", tmp_path / "record")
    assert not installed(), "dpkg does not use the private root directory"
    publish(tmp_path, 1)
    return tmp_path


@pytest.mark.parametrize("lock", ["lib/dpkg/lock-frontend", "lib/apt/lists/lock", "cache/apt/archives/lock"])
def test_installation_waits_for_a_lock(root, lock, monkeypatch):
    with (root / "var" / lock).open("w") as held:
        fcntl.lockf(held, fcntl.LOCK_EX)
        monkeypatch.setattr(apt, "log_progress", lambda _message: held.close())
        packages.install("t-lib")
        assert held.closed and installed() == ["t-lib"]


def test_stale_lists_and_an_unrelated_broken_repository_do_no_harm(root):
    apt.update()
    publish(root, 22)
    with (root / "etc/apt/sources.list").open("a") as sources:
        sources.write(f"deb copy:{root}/gone stable main\n")
    packages.install("t-lib")
    assert installed() == ["t-lib"]


def test_error_has_the_words_of_the_installer(root):
    (root / "var/lib/dpkg/updates/0001").touch()
    with pytest.raises(HarnessError, match="dpkg --configure -a"):
        packages.install("t-lib")


def test_packages_of_the_user_are_never_removed():
    apt.install(["t-user"])
    with pytest.raises(HarnessError, match="remove is disabled"):
        packages.install("t-rival")
    packages.install("t-tool", "t-user")
    packages.remove(packages.removable())
    assert installed() == ["t-lib", "t-user"]


def test_package_stays_once_the_user_needs_or_replaces_it(root):
    packages.install("t-tool")
    assert packages.removable() == ["t-lib", "t-tool"]
    apt.install(["t-user"])
    assert packages.removable() == ["t-tool"]
    publish(root, 22)
    apt.install(["t-tool"])
    assert not packages.removable()
