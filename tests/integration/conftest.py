# SPDX-License-Identifier: GPL-3.0-or-later
"""Scratch servers and the convergence under test. Needs a Docker engine and the lab's image (``make lab-up``)."""

from __future__ import annotations

import dataclasses
import os
import shutil
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

_ROOT = Path(__file__).resolve().parents[2]
for _path in (str(_ROOT / "build" / "collections"), str(Path(__file__).parent)):
    if _path not in sys.path:
        sys.path.insert(0, _path)

import scratch  # noqa: E402
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.effects import ExecutionOptions  # noqa: E402
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.maintain import maintain  # noqa: E402
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.member import Request  # noqa: E402
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.run import Report, converge  # noqa: E402
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.situation import DesiredState  # noqa: E402
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import (  # noqa: E402
    CloneLogin,
    Login,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member  # noqa: E402

CA = "/scratch/ca.pem"
EXECUTION_OPTIONS = ExecutionOptions(
    scratch.REPLICATION_PASSWORD,
    CloneLogin(scratch.CLONE, scratch.CLONE_PASSWORD, CA),
    statement=10.0,
    connect=8.0,
    stall=10.0,
    clone_within=120.0,
    restart=60.0,
)


_farms: list[scratch.Farm] = []


@pytest.hookimpl(trylast=True)
def pytest_runtest_teardown(item: pytest.Item) -> None:
    """Remove a group's servers after its last test, so that they do not slow down later tests."""
    # Each group (tests/conftest.py) has its own servers. This process may run another one afterwards.
    group = item.get_closest_marker("xdist_group")
    users = [each for each in item.session.items if "farm" in getattr(each, "fixturenames", ())]
    users = [each for each in users if each.get_closest_marker("xdist_group") == group]
    if _farms and users and item is users[-1]:
        _farms[-1].empty()


@pytest.fixture(scope="session")
def farm() -> Iterator[scratch.Farm]:
    if not shutil.which("docker") or not scratch.image():
        pytest.skip("no Docker engine with the lab's image: make lab-up")
    files = Path(tempfile.mkdtemp(prefix="replication-scratch-"))
    files.chmod(0o755)
    made = scratch.Farm(f"repl-scratch-{os.getpid()}", files)
    _farms.append(made)
    try:
        yield made
    finally:
        made.close()
        shutil.rmtree(files)


class Cluster:
    """The servers of one test, with helpers that converge them."""

    def __init__(self, farm: scratch.Farm, servers: list[scratch.Server]) -> None:
        self.farm = farm
        self.servers = servers
        self.login = Login(scratch.ADMIN, scratch.ADMIN_PASSWORD, ca=str(farm.files / "ca.pem"))

    def members(self, servers: list[scratch.Server] | None = None, **per_name: dict[str, Any]) -> tuple[Member, ...]:
        return tuple(
            Member(s.name, s.address, zone=f"z{s.number}", city="one", **per_name.get(s.name, {}))
            for s in (self.servers if servers is None else servers)
        )

    def arguments(self, module: str, **more: Any) -> dict[str, Any]:
        """Return the arguments with which a module acts on these servers."""
        given: dict[str, Any] = {
            "cluster": "scratch",
            "members": [s.as_member(zone=f"z{s.number}", city="one") for s in self.servers],
            "login_user": scratch.ADMIN,
            "login_password": scratch.ADMIN_PASSWORD,
            "ca_cert": str(self.farm.files / "ca.pem"),
        }
        if module in ("mysql_clone", "mysql_failover", "mysql_member", "mysql_replication"):
            given.update(replication_password=scratch.REPLICATION_PASSWORD, replication_ca=CA)
        if module in ("mysql_clone", "mysql_replication"):
            given.update(clone_password=scratch.CLONE_PASSWORD)
        return {**given, **more}

    def converge(self, servers: list[scratch.Server] | None = None, *, check: bool = False, **desired: Any) -> Report:
        members = desired.pop("members", None) or self.members(servers)
        options = dataclasses.replace(
            EXECUTION_OPTIONS, replication_password=desired.pop("password", EXECUTION_OPTIONS.replication_password)
        )
        return converge(
            members, self.login, DesiredState(members, ca=CA, **desired), options, cluster="scratch", check_only=check
        )

    def maintain(self, operation: str, name: str, reason: str = "") -> Report:
        """Run an operation on one member; see ``replication/member.py``."""
        members = self.members()
        request, desired = Request(operation, name, reason), DesiredState(members, ca=CA)
        return maintain(
            members, self.login, request, desired, EXECUTION_OPTIONS, cluster="scratch", connect_timeout=1.0
        )


@pytest.fixture(scope="session")
def new_cluster() -> type[Cluster]:
    """Return the ``Cluster`` class, for fixtures that outlive a test."""
    return Cluster


@pytest.fixture
def fresh(farm: scratch.Farm) -> Any:
    """Return a factory: ``fresh(3)`` gives a cluster of three empty servers."""

    def make(count: int = 3, **options: Any) -> Cluster:
        return Cluster(farm, farm.fresh(count, **options))

    return make


def _converged(farm: scratch.Farm) -> Cluster:
    cluster = Cluster(farm, farm.fresh(3))
    cluster.converge()
    return cluster


@pytest.fixture
def lossless(farm: scratch.Farm) -> Cluster:
    """Return three converged servers, rebuilt only if another test has replaced them."""
    cluster = farm.shared(_converged)
    primary, *replicas = cluster.servers
    # Do not let a test inherit the previous test's replication lag.
    for replica in replicas:
        threads = replica.replica()
        if threads.get("Replica_IO_Running") == threads.get("Replica_SQL_Running") == "Yes":
            replica.catches_up(primary)
    return cluster
