# SPDX-License-Identifier: GPL-3.0-or-later
"""Each check of the disaster recovery drills passes on the right outcome and fails on each wrong one."""

from __future__ import annotations

import pytest

from drills.disaster import judge, run
from drills.disaster.judge import Kept, Sighting, Write
from drills.disaster.mutants import MUTANTS, install

WRITES = [
    Write(1, "old", 10.0, 10.1, True),
    Write(2, "old", 19.9, 20.1, True),
    Write(3, "old", 30.0, 30.1, True),
    Write(4, "new", 40.0, 40.1, True),
    Write(5, "new", 41.0, 41.1, False),
]
ROLLED_BACK = judge.history(["old"], 20.0) | judge.history(["new"])


@pytest.mark.parametrize(
    ("kept", "ids", "holds"),
    [
        (ROLLED_BACK, {1, 4}, True),
        (ROLLED_BACK, {1, 2, 4, 5}, True),
        (ROLLED_BACK, {4}, False),
        (ROLLED_BACK, {1}, False),
        (ROLLED_BACK, {1, 3, 4}, False),
        (judge.history(["old"]), {1, 2, 3}, True),
        (judge.history(["old"]), {1, 2}, False),
        (judge.history(["old"]), {1, 2, 3, 4}, False),
        ({"old": Kept(through=15.0)}, {1}, True),
        ({"old": Kept(through=15.0)}, {1, 2, 3}, True),
        ({"old": Kept(through=5.0)}, set(), None),
    ],
)
def test_rows_are_those_of_the_timeline(kept, ids, holds):
    assert judge.rows("exact", WRITES, kept, {"db1": ids})["holds"] is holds


@pytest.mark.parametrize(
    ("second", "seconds", "holds"),
    [(20, 10, True), (20, 60, True), (20, 2, False), (20, None, False), (35, 60, False), (12, 60, False)],
)
def test_rpo_is_not_understated_and_the_recovery_point_is_true(second, seconds, holds):
    restore = {"restored_to": f"1970-01-01 00:00:{second} UTC", "rpo_seconds": seconds}
    assert judge.rpo(restore, WRITES[:3], {1, 2})["holds"] is holds


def test_target_time_keeps_its_microseconds():
    assert judge.parse_time(judge.format_time(1798297871.082379)) == 1798297871.082379


def test_report_names_the_backup_and_the_next_timeline():
    restore = dict.fromkeys(judge.REPORT_FIELDS, "") | {"cluster": "lab", "backup": "b", "timeline": 3, "parent": 2}
    report = {"verdict": "restored", "summary": ["done"], "restore": restore}
    assert judge.reported(report, "lab", ["b"], 2)["holds"]
    for change in ({"cluster": "other"}, {"backup": "a"}, {"timeline": 2}, {"parent": 1}):
        assert not judge.reported(report | {"restore": restore | change}, "lab", ["b"], 2)["holds"]
    assert not judge.reported({}, "lab", ["b"])["holds"]


def test_check_mode_shows_the_whole_plan_in_its_messages():
    lines = ["Backup b-clone", "to 1970-01-01 00:01:40 UTC", "Nothing is discarded", "Estimate: 3 min"]
    assert judge.foretold(0, "\n".join(lines), ["b-clone"], 100.4, [])["holds"]
    assert not judge.foretold(0, "\n".join(lines), ["b-clone"], 100.4, ["db1 has data"])["holds"]
    assert not judge.foretold(2, "\n".join(lines), ["b-clone"], 100.4, [])["holds"]
    for line in lines:
        assert not judge.foretold(0, "\n".join(lines).replace(line, f"TASK [{line}]"), ["b-clone"], 100.4, [])["holds"]


def test_refusal_is_a_failure_that_names_its_cause_and_changes_nothing():
    output = "ok: [borrowed]\nfatal: [c]: FAILED! =>\n  code: restore_unconfirmed\nPLAY RECAP ***\nborrowed : ok=1"
    assert judge.refused("overlap", 2, output, "restore_unconfirmed", [])["holds"]
    assert not judge.refused("overlap", 0, output, "restore_unconfirmed", [])["holds"]
    assert not judge.refused("overlap", 2, output, "borrowed", [])["holds"]
    assert not judge.refused("overlap", 2, output, "restore_unconfirmed", ["db1 changed"])["holds"]


def test_only_the_archiver_may_change_the_repository():
    before = {"full/b/manifest.json": "1", "stream/1/b.1.zst": "1", "stream/1/b.2.part": "1", "stream/status.json": "1"}
    rotated = {**before, "stream/1/b.2.zst": "2", "stream/1/b.3.part": "1", "stream/status.json": "2"}
    del rotated["stream/1/b.2.part"]
    assert judge.repository_changes(before, rotated) == []
    for path in ("full/b/manifest.json", "full/c/manifest.json", "stream/1/b.1.zst", "stream/2/b.1.part"):
        assert judge.repository_changes(before, {**before, path: "2"})


def test_members_have_new_and_distinct_uuids():
    found = [judge.identities(["a"], {"db1": "b", "db2": uuid})["holds"] for uuid in "cab"]
    assert found == [True, False, False]


def test_events_run_on_the_primary_only():
    assert judge.events({"db1": ["e"], "db2": []}, "db1", ["e"])["holds"]
    for running in ({"db1": [], "db2": []}, {"db1": ["e"], "db2": ["e"]}, {"db1": ["e", "off"], "db2": []}):
        assert not judge.events(running, "db1", ["e"])["holds"]


def test_no_account_is_left_even_by_an_earlier_restore():
    assert judge.accounts(["app@%"], {"db1": ["app@%"]})["holds"]
    assert judge.accounts(["app@%"], {"db1": ["app@%", "lossless_local@localhost"]})["holds"]
    assert not judge.accounts(["app@%"], {"db1": ["app@%", "seed@%"]})["holds"]
    assert not judge.accounts(["lossless_restore@localhost"], {"db1": ["lossless_restore@localhost"]})["holds"]


def test_manager_is_ready_only_if_nothing_holds_a_failover():
    ready = {"verdict": "healthy", "reasons": [], "primary_uuid": "a", "paused": None, "failover": {"possible": True}}
    assert judge.manager_problems(ready, "a") == []
    for change in (
        {"verdict": "unknown"},
        {"reasons": ["db1 is now a different server"]},
        {"primary_uuid": "old"},
        {"paused": {"by": "restore_cluster"}},
        {"failover": {"possible": False}},
        {"failover": {"possible": True, "held_by": ["cooldown"]}},
    ):
        assert judge.manager_problems(ready | change, "a")


def test_one_observation_of_a_serving_old_primary_fails():
    idle = Sighting(holds_vip=False)
    assert judge.fenced([idle], 0, "")["holds"]
    assert judge.fenced([], 0, "")["holds"] is None
    assert not judge.fenced([idle], 1, "")["holds"]
    assert not judge.fenced([idle], 0, "new:1")["holds"]
    for field in Sighting._fields:
        assert not judge.fenced([idle, idle._replace(**{field: True}), idle], 0, "")["holds"]


def test_offsite_copy_is_encrypted_kept_and_continued():
    before = {"full/b/data.enc", "stream/0001-old/binlog.1.enc"}
    new = {"stream/0002-new/binlog.1.enc"}
    assert judge.offsite_problems(before, before | new, ["new"]) == []
    assert judge.offsite_problems(before, before, ["new"])
    assert judge.offsite_problems(before, new, ["new"])
    assert judge.offsite_problems({"full/b/data"}, {"full/b/data"} | new, ["new"])


def test_pause_includes_both_ends_and_addresses_match_whole():
    assert judge.longest_pause(WRITES, 0.0, 60.1) == pytest.approx(20.0)
    assert judge.mentioned("10.0.0.11:3306 10.0.0.101", ["10.0.0.1", "10.0.0.10", "10.0.0.11"]) == ["10.0.0.11"]


def test_each_drill_has_a_mutant_with_a_known_check():
    assert {each.drill for each in MUTANTS.values()} == set(run.DRILLS)
    assert {each.check for each in MUTANTS.values()} <= set(judge.TITLES)


@pytest.mark.parametrize("mutant", MUTANTS.values(), ids=MUTANTS)
def test_mutant_applies_to_the_current_source(mutant, tmp_path):
    root = install(mutant, tmp_path) / "ansible_collections/lossless/mysql_ha"
    for edit in mutant.edits:
        text = (root / edit.path).read_text()
        assert edit.old not in text
        if edit.path.endswith(".py"):
            compile(text, edit.path, "exec")


@pytest.mark.parametrize(("last", "count"), [("", 3), ("events", 2)])
def test_only_a_mutant_run_stops_at_a_failed_check(last, count):
    checks: list[dict] = []
    run.checks_of(({"name": name, "holds": False, "said": ""} for name in ("rpo", "events", "exact")), last, checks)
    assert len(checks) == count
