# SPDX-License-Identifier: GPL-3.0-or-later
"""Histories with members that restart or forget, lost and full disks, one-way partitions and backlogs."""

from __future__ import annotations

import os

import pytest

from . import history, seams
from .faults import Faults
from .mutants import ignores_the_manager, trusts_settings
from .scenario import DISK_FAULTS, WITH_DISK_FAULTS, Fault, generate, written
from .search import search

ONLY_DB2_HAS_THEM = (
    Fault("backlog", "db2", lasts=6),
    Fault("cut_link", value="db3", lasts=6),
    Fault("power_off", value="host", lasts=25, after=2),
)
FORGETTING = [
    Fault(kind, "db2", value, lasts=0.5, after=0.1)
    for kind in ("reset_replica", "shorten_relay_log")
    for value in DISK_FAULTS[kind]
]


def outcome(*faults):
    ended = history.run(written("Ax Ay Az", 1, *faults))
    return ended.code, ended.promotions, ended.actions


@pytest.mark.extended
def test_generated_histories():
    seeds = range(WITH_DISK_FAULTS + 15, WITH_DISK_FAULTS + 30)
    assert set(DISK_FAULTS) <= {fault.kind for seed in seeds for fault in generate(seed).faults} & set(vars(Faults))
    summary = search(seeds)
    assert not summary.failures, str(summary)


@pytest.mark.long
@pytest.mark.timeout(3600)
def test_many_generated_histories():
    summary = search(range(WITH_DISK_FAULTS, WITH_DISK_FAULTS + 1500), len(os.sched_getaffinity(0)))
    assert not summary.failures, str(summary)


@pytest.mark.parametrize("fault", FORGETTING, ids=str)
def test_either_the_replica_or_the_manager_prevents_the_false_proof(fault):
    for mutant in (ignores_the_manager, trusts_settings):
        with seams.applied(mutant()):
            assert outcome(*ONLY_DB2_HAS_THEM, fault) == ("", 0, ())
    with seams.applied([*ignores_the_manager(), *trusts_settings()]):
        assert outcome(*ONLY_DB2_HAS_THEM, fault)[0] == "lost"


@pytest.mark.parametrize("names", [["db2"], ["db2", "db3"]])
def test_intact_replicas_count_after_a_reboot(names):
    reboots = [Fault("power_off", name, "host", lasts=3, after=0.1) for name in names]
    assert outcome(*ONLY_DB2_HAS_THEM, *reboots) == ("", 1, ())


@pytest.mark.parametrize("fault", FORGETTING, ids=str)
def test_replica_counts_again_once_it_has_caught_up(fault):
    assert outcome(ONLY_DB2_HAS_THEM[0], fault, Fault("crash", lasts=12, after=8)) == ("", 1, ())


def test_primary_that_returns_with_all_others_is_not_replaced():
    assert outcome(Fault("power_off", value="city", lasts=3)) == ("", 0, ())
