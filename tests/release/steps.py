# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of the release gate, and those of the rotation: every other long test, Molecule scenario and drill."""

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
from tests.release import mutants

SID_97, SID_84, SID_80, BOOKWORM = "9.7, Debian sid", "8.4, Debian sid", "8.0, Debian sid", "8.4, Debian 12"
PLATFORMS = {
    BOOKWORM: ("LAB_SUITE=bookworm", "LAB_MYSQLD=8.4"),
    SID_97: ("LAB_MYSQLD=9.7",),
    SID_84: ("LAB_SUITE=sid", "LAB_MYSQLD=8.4"),
    SID_80: ("LAB_SUITE=sid", "LAB_MYSQLD=8.0"),
    "8.4, Debian 13": ("LAB_SUITE=trixie", "LAB_MYSQLD=8.4"),
}
DEPLOYMENT, MATRIX, SIMULATION, MUTANTS = "Deployment and playbooks", "Fault matrix", "Simulation", "Mutants"
_SUITES = "Unit, integration and system tests"
_FEATURES = {
    "simulation /model/": SIMULATION,
    "witness": registry.WITNESSES,
    "distance two_cities": registry.SITES,
    "disaster /recovery/": registry.DISASTER,
    "lifecycle": registry.LIFECYCLE,
    "group innodb_cluster": registry.GROUP,
    "backup restore released binlog undo": registry.BACKUP,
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


_STATIC = "tests/gates"
"""CI runs the slow static checks on every commit, and they depend on no platform, so they have no step."""
_DRAWN_HISTORIES = "tests/unit/simulation/test_drawn_histories.py"
_STORED_DATA = "tests/integration/released"
_GATE_DRILLS = (
    *("rewind", "rewind_refused", "clone_rejoin", "witness_only_has_it CASE=host"),
    *("point_in_time CASE=failover", "table_recovery", "runbook", "total_loss"),
)
"""They share one cluster; the one that replaces its servers comes last. The rotation runs the other cases."""
_GATE_GROUP_DRILLS = ("cluster_primary_crash CASE=kill", "cluster_complete_outage")


class Step(NamedTuple):
    """One run of make. Consecutive steps with the same ``variables`` and ``group`` share their hosts.

    :param inputs: if there are any, a pass stands until one of these paths changes.
    """

    feature: str
    arguments: tuple[str, ...]
    group: str = ""
    platform: str = BOOKWORM
    variables: tuple[str, ...] = PLATFORMS[BOOKWORM]
    inputs: tuple[str, ...] = ()

    def on(self, platform: str, *more: str) -> Step:
        return self._replace(platform=platform, variables=(*PLATFORMS[platform], *more))

    @property
    def lab(self) -> tuple[str, ...]:
        return (self.group, *self.variables)

    @property
    def words(self) -> list[str]:
        return [each for each in self.arguments if not each.startswith("PYTEST_ARGS")]

    @property
    def name(self) -> str:
        return " ".join((*self.words, *self.variables))


def _feature(path: str) -> str:
    return next((row for words, row in _FEATURES.items() if any(word in path for word in words.split())), DEPLOYMENT)


def _drill(words: str) -> Step:
    name, *options = words.split()
    return Step(registry.DRILLS[name].feature, ("drill", f"SCENARIO={name}", *options))


def _demo_and_matrix(platform: str, *more: str) -> tuple[Step, Step]:
    demo, matrix = (
        Step(DEPLOYMENT, ("demo", "LAB_UNTIDY=yes", "COMPILE_CACHE=no")),
        Step(MATRIX, ("managed", "drills", "GATE=1")),
    )
    return demo.on(platform, "LAB_HAPROXY=yes", *more), matrix.on(platform, "LAB_HAPROXY=yes", *more)


def gate() -> list[Step]:
    """Return the steps that every release passes, all with MySQL 8.4. Only sid has Router and the tests' tools."""
    without_vector = "PYTEST_ARGS=-k 'not VECTOR'"
    return [
        Step(_SUITES, ("test", without_vector)).on(SID_84),
        Step(_SUITES, ("test-extended", without_vector)).on(SID_84),
        Step("Stored data of all releases", ("test-long", f"TESTS={_STORED_DATA}")).on(SID_84),
        *(_drill(name)._replace(group=registry.GROUP).on(SID_84) for name in _GATE_GROUP_DRILLS),
        *_demo_and_matrix(BOOKWORM),
        *map(_drill, _GATE_DRILLS),
        _drill("update_collection")._replace(group="previous release"),
        Step(SIMULATION, ("test-long", f"TESTS={_DRAWN_HISTORIES}"), "no lab"),
    ]


def _platforms() -> Iterator[Step]:
    for platform in PLATFORMS:
        demo, matrix = _demo_and_matrix(platform)
        yield demo
        if platform in (SID_97, SID_80):
            yield matrix
    yield _demo_and_matrix(BOOKWORM, "LAB_BINLOG_ENCRYPTION=yes")[1]
    yield _demo_and_matrix(BOOKWORM, "LAB_BINLOG_ENCRYPTION=yes", "LAB_ACKNOWLEDGEMENT=witness")[1]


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
        if path.startswith((_STATIC, _STORED_DATA, _DRAWN_HISTORIES, mutants.GENERIC_TEST, *mutants.OWN_TESTS)):
            continue
        if path == _HISTORIES:
            for first in range(0, 100_000, 10_000):
                yield Step(
                    _feature(path), ("test-long", f"TESTS={path}::test_hundred_thousand_generated_histories[{first}]")
                ).on(SID_97)
        elif path == _TOPOLOGIES:
            for name in re.findall(r"(?m)^(?:class|def) ([Tt]est\w+)", file.read_text()):
                yield Step(_feature(name.lower()), ("test-long", f"TESTS={path}::{name}"), path).on(_platform(path))
        elif "pytest.mark.long" in file.read_text() and file.name != _ONLY_DRILLS:
            step = Step(_feature(path), ("test-long", f"TESTS={path}"), path if file.parent.name == "system" else "")
            yield step.on(_platform(path), *_LABS.get(file.name, ()))
            if file.parent.name == "model":
                yield step.on(SID_97)


def _mutants() -> Iterator[Step]:
    for path, drills in mutants.OWN_TESTS.items():
        arguments = ("test-long", f"TESTS={path}", "PYTEST_ARGS=-m 'long and not repeats_drill'")
        yield Step(MUTANTS, arguments, path, inputs=mutants.inputs(path, drills)).on(_platform(path))
    for name in mutants.WITHOUT_OWN_TEST:
        arguments = ("test-long", f"TESTS={mutants.GENERIC_TEST}::test_every_mutant_fails_a_check[{name}]")
        step = Step(MUTANTS, arguments, name, inputs=mutants.inputs(mutants.GENERIC_TEST, [name]))
        yield step.on(SID_97) if registry.DRILLS[name].packaged else step


def _deployment() -> Iterator[Step]:
    for target in ("test-fresh", "test-shuffled"):
        yield Step(_SUITES, (target,), target).on(SID_97)
    for name in sorted({each.parent.name for each in CHECKOUT.glob("molecule/*/molecule.yml")} - {"default"}):
        step = Step(_feature(name), ("molecule", f"SCENARIO={name}"), "molecule")
        yield step.on(SID_97) if step.feature == registry.GROUP else step
    for seed in COVERING_SEEDS:
        yield Step("Existing MySQL settings", ("system",)).on(BOOKWORM, f"LAB_SEED={seed}")


def _ansible_versions() -> Iterator[Step]:
    feature = "Oldest and newest Ansible"
    for core in (f"ANSIBLE_CORE={each}" for each in (OLDEST, NEWEST)):
        yield Step(feature, ("test-long", "TESTS=tests/gates/test_ansible.py")).on(SID_97, core)
        jobs = Step(feature, ("test-long", "TESTS=tests/system/test_awx_jobs.py"))
        yield jobs.on(SID_97, *_LABS["test_awx_jobs.py"], core)
        yield Step(feature, ("drill", "SCENARIO=journey"), variables=(core,))


def rotation() -> list[Step]:
    in_gate = {step.name for step in gate()}
    every = (*_platforms(), *_deployment(), *_drills(), *_long_tests(), *_ansible_versions(), *_mutants())
    return [step for step in every if step.name not in in_gate]
