# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of the release check, derived from the test files, the Molecule scenarios and the registry of drills."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

from drills import registry
from drills.scenarios import SCENARIOS
from drills.week import run as week
from lab.ansible_core import NEWEST, OLDEST
from lab.config import CHECKOUT
from lab.existing_server import COVERING_SEEDS

SID_97, SID_84, SID_80, BOOKWORM = "9.7, Debian sid", "8.4, Debian sid", "8.0, Debian sid", "8.4, Debian 12"
PLATFORMS = {
    BOOKWORM: ("LAB_SUITE=bookworm", "LAB_MYSQLD=8.4"),
    SID_97: ("LAB_MYSQLD=9.7",),
    SID_84: ("LAB_SUITE=sid", "LAB_MYSQLD=8.4"),
    SID_80: ("LAB_SUITE=sid", "LAB_MYSQLD=8.0"),
    "8.4, Debian 13": ("LAB_SUITE=trixie", "LAB_MYSQLD=8.4"),
}
DEPLOYMENT = "Deployment and playbooks"
_FEATURES = {
    "simulation /model/": "Simulation",
    "witness": registry.WITNESSES,
    "distance two_cities": registry.SITES,
    "disaster /recovery/": registry.DISASTER,
    "lifecycle": registry.LIFECYCLE,
    "group innodb_cluster": registry.GROUP,
    "backup restore released binlog": registry.BACKUP,
    "consistency reconcile": registry.CONSISTENCY,
    "clone rejoin two_phase": registry.REJOIN,
    "vip rout": registry.ROUTING,
    "failover fault_matrix forgetful overload proof crash unproven switchover": registry.FAILOVER,
    "manager operations passwords": registry.MAINTENANCE,
}
"""The first of these words in the path of a test decides its row."""
_HISTORIES = "tests/unit/simulation/test_histories.py"
_TOPOLOGIES = "tests/system/test_topologies.py"
_ONLY_DRILLS = "test_lifecycle_drills.py"
_LABS = {"test_awx_jobs.py": ("LAB_DB_HOSTS=4",), "test_sidecar_witness.py": ("LAB_DB_HOSTS=5",)}
_UPGRADE = ("LAB_MYSQLD=8.0", "LAB_NEXT_MYSQLD=8.4")
_UPGRADING = ("major_upgrade", "journey")
_ONLY_97 = ("test_collisions.py",)
"""Tests of a column type that 8.4 lacks."""


class Step(NamedTuple):
    """One run of make. Consecutive steps with the same ``variables`` and ``group`` share their hosts."""

    feature: str
    arguments: tuple[str, ...]
    group: str = ""
    platform: str = BOOKWORM
    variables: tuple[str, ...] = PLATFORMS[BOOKWORM]

    def on(self, platform: str, *more: str) -> Step:
        return self._replace(platform=platform, variables=(*PLATFORMS[platform], *more))

    @property
    def name(self) -> str:
        return " ".join(each for each in (*self.arguments, *self.variables) if not each.startswith("PYTEST_ARGS"))


def _feature(path: str) -> str:
    return next((row for words, row in _FEATURES.items() if any(word in path for word in words.split())), DEPLOYMENT)


def _gate() -> Iterator[Step]:
    for platform, variables in PLATFORMS.items():
        lab = (*variables, "LAB_HAPROXY=yes")
        yield Step(DEPLOYMENT, ("demo",), "", platform, lab)
        if platform in (BOOKWORM, SID_97, SID_80):
            yield Step("Release gate", ("managed", "drills", "GATE=1"), "", platform, lab)
    encrypted = (*PLATFORMS[BOOKWORM], "LAB_HAPROXY=yes", "LAB_BINLOG_ENCRYPTION=yes")
    yield Step("Release gate", ("managed", "drills", "GATE=1"), "", BOOKWORM, encrypted)


def _drills() -> Iterator[Step]:
    yield Step(registry.FAILOVER, ("drills-ansible",))
    for each in SCENARIOS:
        if not each.gate and each.name not in registry.DRILLS:
            yield Step(registry.FAILOVER, ("managed", "drills", f"SCENARIO={each.name}"))
    for name, drill in registry.DRILLS.items():
        if name not in (registry.MATRIX, *registry.PLAYBOOK_SCENARIOS):
            for cases in ((), *((each,) for each in drill.extra_cases)):
                case = [f"CASE={each}" for each in cases]
                if name == week.NAME:
                    case.append(f"MINUTES={week.FULL_MINUTES}")
                step = Step(drill.feature, ("drill", f"SCENARIO={name}", *case), f"{drill.feature} {drill.layout}")
                if name in _UPGRADING:
                    step = step._replace(variables=("LAB_SUITE=bookworm", *_UPGRADE))
                yield step.on(SID_97) if drill.needs_distribution(cases) else step


def _platform(path: str) -> str:
    """Scratch servers take their tools from sid's image. Tests without a server are counted with ``make test``."""
    if path.startswith("tests/integration/") and not path.endswith(_ONLY_97):
        return SID_84
    needs_router = "innodb_cluster" in (CHECKOUT / path).read_text()
    return BOOKWORM if path.startswith("tests/system/") and not needs_router else SID_97


def _long_tests() -> Iterator[Step]:
    for file in sorted(CHECKOUT.glob("tests/**/test_*.py")):
        path = str(file.relative_to(CHECKOUT))
        if path == _HISTORIES:
            for first in range(0, 100_000, 10_000):
                yield Step(
                    _feature(path), ("test-long", f"TESTS={path}::test_hundred_thousand_generated_histories[{first}]")
                ).on(SID_97)
        elif path == _TOPOLOGIES:
            for name in re.findall(r"(?m)^(?:class|def) ([Tt]est\w+)", file.read_text()):
                yield Step(_feature(name.lower()), ("test-long", f"TESTS={path}::{name}"), path).on(_platform(path))
        elif "pytest.mark.long" in file.read_text() and file.name != _ONLY_DRILLS:
            arguments = ("test-long", f"TESTS={path}", "PYTEST_ARGS=-m 'long and not repeats_drill'")
            group = path if file.parent.name == "system" else ""
            step = Step(_feature(path), arguments, group)
            yield step.on(_platform(path), *_LABS.get(file.name, ()))
            if file.parent.name == "model":
                yield step.on(SID_97)


def _deployment() -> Iterator[Step]:
    yield Step("`make test`", ("test",), "test").on(SID_97)
    yield Step("`make test`", ("test-fresh",), "test-fresh").on(SID_97)
    for name in sorted({each.parent.name for each in CHECKOUT.glob("molecule/*/molecule.yml")} - {"default"}):
        step = Step(_feature(name), ("molecule", f"SCENARIO={name}"), "molecule")
        yield step.on(SID_97) if step.feature == registry.GROUP else step
    for seed in COVERING_SEEDS:
        yield Step("Existing MySQL settings", ("system", "demo")).on(BOOKWORM, f"LAB_SEED={seed}")


def _ansible_versions() -> Iterator[Step]:
    feature = "Oldest and newest Ansible"
    for core in (f"ANSIBLE_CORE={each}" for each in (OLDEST, NEWEST)):
        yield Step(feature, ("test-long", "TESTS=tests/gates/test_ansible.py")).on(SID_97, core)
        jobs = Step(feature, ("test-long", "TESTS=tests/system/test_awx_jobs.py"))
        yield jobs.on(SID_97, *_LABS["test_awx_jobs.py"], core)
        yield Step(feature, ("drill", "SCENARIO=journey"), variables=(core,))


def steps() -> list[Step]:
    return [*_gate(), *_deployment(), *_drills(), *_long_tests(), *_ansible_versions()]
