# SPDX-License-Identifier: GPL-3.0-or-later
"""The order in which backups are tried, and when a restore falls back to the next, on two weeks of backups."""

from __future__ import annotations

import dataclasses
from typing import Any, Optional

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.contents import Contents
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.manifest import MYDUMPER, Proof
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.donor_plan import newest_physical_backup
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.fallback import Failure, final_error, next_plan
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.plan import RestorePlan
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.target import Newest
from ansible_collections.lossless.mysql_ha.tests.unit.backup.world import World, schedule

from .test_restore_plan import HERE, planned, refused

PASSED, FAILED = (Proof(1.0, "pass"),), (Proof(1.0, "pass"), Proof(2.0, "3 rows differ"))


@pytest.fixture(scope="module")
def world() -> World:
    return schedule()


def verified(world: World, *proofs: tuple[Proof, ...]) -> Contents:
    """Give the backups these verifications, from the newest back, and the others none."""
    fulls = world.contents.fulls
    every = [*proofs, *[()] * (len(fulls) - len(proofs))][::-1]
    changed = tuple(dataclasses.replace(full, proofs=each) for full, each in zip(fulls, every, strict=True))
    return dataclasses.replace(world.contents, fulls=changed)


def dumped(contents: Contents, *numbers: int) -> Contents:
    fulls = list(contents.fulls)
    for n in numbers:
        fulls[n] = dataclasses.replace(fulls[n], manifest=dataclasses.replace(fulls[n].manifest, method=MYDUMPER))
    return dataclasses.replace(contents, fulls=tuple(fulls))


def plans(world: World) -> list[RestorePlan]:
    first = planned(world, Newest(), contents=verified(world))
    return [first, *first.fallbacks]


@pytest.mark.parametrize(
    ("proofs", "chosen"),
    [
        ((FAILED,), -2),
        (((), PASSED), -2),
        (((), (), (), PASSED), -1),
        (((Proof(3.0, "no disk space", tried=False), *PASSED), PASSED), -1),
        (((*FAILED, Proof(3.0, "pass")), PASSED), -1),
    ],
)
def test_verified_backup_is_preferred_for_two_days(world: World, proofs: Any, chosen: int) -> None:
    assert planned(world, Newest(), contents=verified(world, *proofs)).full == world.contents.fulls[chosen].manifest


def test_backup_that_failed_verification_is_the_last_resort_and_never_silent(world: World) -> None:
    last = world.contents.fulls[-1].name
    found = planned(world, Newest(), contents=verified(world, FAILED))
    assert found.warnings[0].startswith(f"skipped the full backup {last}") and "3 rows differ" in found.warnings[0]
    assert found.fallbacks[-1].full.name == last and "may be wrong" in found.fallbacks[-1].warnings[0]
    named = planned(world, Newest(), contents=verified(world, FAILED), backup=last)
    assert "may be wrong" in named.warnings[0] and not named.fallbacks


def test_no_backup_that_ends_earlier_is_used_without_a_target(world: World) -> None:
    whole = plans(world)
    assert 3 < len(whole) < len(world.contents.fulls) and not any(plan.ends_early for plan in whole)
    contents = verified(world, *[FAILED] * len(whole), PASSED)
    assert planned(world, Newest(), contents=contents).full == whole[0].full


def test_backup_that_finished_after_the_archivers_last_status_has_fallbacks(world: World) -> None:
    *earlier, last = verified(world).fulls
    late = dataclasses.replace(last.manifest, finished_at=world.now + 5, gtids=world.contents.status.durable)
    contents = dataclasses.replace(world.contents, fulls=(*earlier, dataclasses.replace(last, manifest=late)))
    assert planned(world, Newest(), contents=contents).fallbacks[0].full == earlier[-1].manifest


def test_missing_program_is_no_reason_to_use_a_backup_that_failed_verification(world: World) -> None:
    contents = dumped(verified(world, (), *[FAILED] * (len(plans(world)) - 1)), -1)
    bare = dataclasses.replace(HERE, loaders=frozenset())
    assert refused(world, Newest(), bare, contents).codes == ("backup_program_missing",)


def test_donor_comes_from_a_physical_backup_that_did_not_fail_verification(world: World) -> None:
    found = planned(world, Newest(), contents=dumped(verified(world, FAILED), -2), for_donor=True)
    assert [plan.full for plan in (found, *found.fallbacks)] == [plan.full for plan in plans(world)[2:]]
    assert newest_physical_backup(dumped(verified(world, FAILED), -2).fulls) == found.full.name


@pytest.mark.parametrize(
    ("code", "message", "evidence", "falls_back"),
    [
        ("stored_damaged", "checksum", {"file": "/b/full/NAME/data/ibdata1.zst"}, True),
        ("stored_damaged", "open binlog", {"file": "binlog.000099"}, False),
        ("restore_program_failed", "syntax error", {"exit": 1}, True),
        ("restore_program_failed", "ERROR 1114: The table 't' is full", {"exit": 1}, False),
        ("restore_program_failed", "killed", {"exit": -9}, False),
        ("copy_incomplete", "rows are missing", {}, True),
        ("replay_inexact", "GTID set", {}, True),
        ("replay_failed", "Can't find record", {"gtid": "", "errno": 1032}, True),
        ("replay_failed", "stalled", {"left": 5}, False),
        ("xa_prepare_missing", "XA", {"gtid": "ANONYMOUS"}, True),
        ("own_server_failed", "exited during startup: corrupt page", {"exit": 1}, True),
        ("own_server_failed", "exited during startup: Operating system error number 28", {"exit": 1}, False),
        ("restore_unreachable", "not from this backup", {"backup": "it"}, True),
        ("restore_unreachable", "not in the archived binlogs", {}, False),
        ("restore_target_unclear", "cannot skip", {}, False),
    ],
)
def test_fallback_depends_on_the_cause(
    world: World, code: str, message: str, evidence: dict[str, Any], falls_back: bool
) -> None:
    every = plans(world)
    if "file" in evidence:
        evidence = {"file": evidence["file"].replace("NAME", every[0].full.name)}
    failure = Failure(every[0], HaError(code, message, evidence=evidence))
    assert next_plan(every, [failure]) == (every[1] if falls_back else None)


def test_only_a_later_backup_avoids_a_damaged_binlog(world: World) -> None:
    newer, older, oldest, *_others = plans(world)

    def after(number: int) -> Optional[RestorePlan]:
        entry = [each.entry for each in older.files if each.entry][number]
        error = HaError("stored_damaged", "corrupt", evidence={"file": f"/b/stream/{entry.epoch}/{entry.stored}"})
        return next_plan([older, oldest, newer], [Failure(older, error)])

    assert after(0) == newer and after(-1) is None


def test_attempts_end_when_the_backups_are_not_the_cause(world: World) -> None:
    every = plans(world)
    stuck = HaError("replay_failed", "no", evidence={"gtid": str(world.history[-1].gtid), "errno": 1032})
    failures = [Failure(plan, stuck) for plan in every[:2]]
    assert next_plan(every, failures[:1]) == every[1] and next_plan(every, failures) is None
    assert next_plan(every, failures[:1], GtidSet.parse(str(world.history[-2].gtid))) is None
    assert next_plan(every, [Failure(plan, HaError("copy_incomplete", "no")) for plan in every[:3]]) is None
    assert all(plan.full.name in final_error(failures).message for plan in every[:2])
