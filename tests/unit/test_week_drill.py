# SPDX-License-Identifier: GPL-3.0-or-later
"""The week: its schedule, its growth rule, its verdict, its files, and how it counts operators."""

from __future__ import annotations

import json
import os
import random
import time
from collections import Counter
from pathlib import Path
from types import SimpleNamespace
from unittest import mock
from xml.etree import ElementTree

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import index, index_file
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import schedule as backups
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files import journal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.history import History
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.recover import Cause, entry
from ansible_collections.lossless.mysql_ha.tests.unit.fake_time import replace_time

from drills.errors import DrillError
from drills.week import growth, jobs, judge, old_records, run, samples, schedule, stage
from drills.week.record import Incident, Record, Sample
from lab.errors import LabError
from lab.faults import FAULTS

MOVES = {"primary_crash": 1.0, "switchover": 0.3, "primary_hang": 3.0, "primary_disk_hung": 11.0, "replication_cut": 6}
IDLE = {
    "verdict": "healthy",
    "action": "none",
    "primary": "db1",
    "reasons": [],
    "held_by": [],
    "failover": {"held_by": [], "obstacles": []},
    "withdrawn_proofs": [],
}


def promotion(seconds, in_journals=0.03):
    phases = [
        {"name": "observe", "start_ms": 1, "duration_ms": 20},
        {"name": "lock", "start_ms": 21 + in_journals * 1000, "duration_ms": 5},
    ]
    return {"outcome": "promoted", "at": 0.0, "ended_at": seconds, "phases": phases}


def week(minutes=120, seed=1, added=lambda topic, subject, at: 0.0):
    """Return a run with warm-up, noise and peaks."""
    chance, record = random.Random(seed), Record(seed, minutes, minutes * 60.0)
    for step in schedule.draw(seed, minutes):
        slower = added("failover", "", step.at) + chance.uniform(0, 0.2)
        moved = [promotion(0.4 + slower)] if step.kind in MOVES else []
        record.incidents.append(
            Incident(step.kind, step.at, "db1", MOVES.get(step.kind, 0) + slower, 20, "", "", moved)
        )
    for at in range(0, minutes * 60 + 1, 10):
        values = {}
        for topic, subject, _unit, _limit in growth._SAMPLED:
            level = 20 + 10 * min(at / (minutes * 12), 1) + chance.uniform(0, 1) + 15 * (chance.random() < 0.05)
            values.setdefault(topic, {})[subject] = level + added(topic, subject, at)
        record.samples.append(Sample(at, at // 60, {"manager": 7}, values))
    record.jobs = {"full backup": list(range(100, minutes * 60, 120))}
    return record


def failed(record):
    return [each["name"] for each in judge.judge_week(record, growth.collect_series(record)) if not each["holds"]]


def test_schedule_is_seeded_and_has_every_fault_several_times():
    steps = schedule.draw(3, 120)
    assert steps == schedule.draw(3, 120) != schedule.draw(4, 120)
    assert steps[:8] == schedule.draw(3, 8) and steps[0].kind == "primary_crash"
    assert len(steps) == 120 and steps[-1].at < 7200
    counts = Counter(each.kind for each in steps)
    assert min(counts[name] for name in schedule.KINDS) >= 6
    assert {each.kind for each in schedule.draw(3, 8, ["switchover"])} == {"switchover"}
    assert {each.fault for each in schedule.KINDS.values()} - FAULTS.keys() == {schedule.SWITCHOVER}
    for step in steps:
        assert (step.target("db2", ["db1", "db2", "db3"]) == "db2") is schedule.KINDS[step.kind].on_primary


@pytest.mark.parametrize("minutes", [8, 30, 120])
@pytest.mark.parametrize("seed", range(3))
def test_warm_up_noise_and_peaks_are_not_growth(minutes, seed):
    assert failed(week(minutes, seed)) == []


@pytest.mark.parametrize(
    ("topic", "per_hour"), [("memory", 5), ("threads", 6), ("descriptors", 8), ("disk", 5), ("failover", 0.5)]
)
def test_slow_leak_is_found(topic, per_hour):
    assert failed(week(added=lambda of, _subject, at: (of == topic) * per_hour * at / 3600)) == [topic]


@pytest.mark.parametrize(("step", "found"), [(8, []), (20, ["threads"])])
def test_one_late_step_is_growth_only_if_it_is_large(step, found):
    assert failed(week(added=lambda topic, _subject, at: step * (topic == "threads" and at > 5000))) == found


def test_archive_without_retention_grows():
    assert failed(week(added=lambda _topic, subject, at: (subject == "archived binlog") * at / 300)) == ["disk"]


def test_smoke_run_finds_the_leak_of_the_mutant():
    assert failed(week(8, added=lambda topic, _subject, at: (topic == "descriptors") * at * 0.4)) == ["descriptors"]


def test_long_run_without_measurements_does_not_pass():
    record = week()
    record.samples.clear()
    assert failed(record) == ["processes", "memory", "threads", "descriptors", "disk"]


@pytest.mark.parametrize(
    ("name", "change"),
    [
        ("faults", lambda record: record.incidents.__delitem__(slice(99, None))),
        ("operator", lambda record: setattr(record.incidents[5], "operator", "no writes")),
        ("round", lambda record: setattr(record.incidents[5], "error", "no effect")),
        ("processes", lambda record: record.samples[9].pids.update(manager=8)),
        ("jobs", lambda record: record.jobs.update(renewal=[])),
        ("jobs", lambda record: record.jobs.update(renewal=[60.0, 120.0])),
        (
            "journals",
            lambda record: [one.recoveries.__setitem__(slice(None), [promotion(1, 3)]) for one in record.incidents],
        ),
    ],
)
def test_each_check_can_fail(name, change):
    record = week()
    change(record)
    assert failed(record) == [name]


@pytest.mark.parametrize("record", [Record(1, 8), week(8)], ids=["empty", "short"])
def test_unfinished_run_leaves_plots_and_json(tmp_path, record):
    run.save(tmp_path, record)
    assert json.loads((tmp_path / "week.json").read_text())["verdict"] == "unfinished"
    for topic in judge.GROWTH:
        assert ElementTree.parse(tmp_path / f"{topic}.svg").getroot().tag.endswith("svg")


@pytest.mark.parametrize("mutant", run.MUTANTS.values(), ids=run.MUTANTS)
def test_mutant_names_a_check(mutant):
    assert mutant.check in judge.TITLES


def test_manager_reads_the_old_records(tmp_path):
    real = entry(SimpleNamespace(name="lab"), Cause(), "switchover", "promoted", time.time())
    text = json.dumps({"what": "end", "report": {"run_id": real["run_id"]}}) + "\n"
    old_records.write_copies(tmp_path, real, text, time.time(), 30)
    history = History(str(tmp_path / "state"))
    entries = history.entries("lab")
    assert len(history.attempts("lab")) == 30
    history.close()
    place = str(tmp_path / "journal/lab")
    assert journal.list_journals(place) == [Path(each["journal"]).name for each in entries]
    assert journal.read_records(f"{place}/{entries[0]['id']}.jsonl")[0]["report"] == {"run_id": entries[0]["id"]}


def test_backup_jobs_are_read_from_the_repository(tmp_path):
    repository = Repository.open(str(tmp_path), "lab", create=True)
    lines = [
        backups.ended(90, "a"),
        backups.began("clone", 101),
        backups.ended(110, "b"),
        backups.failed(120, "c", "d", ""),
    ]
    (tmp_path / "full/schedule-clone.jsonl").write_text("".join(lines) + '{"beg')
    (tmp_path / "full/removed.jsonl").write_text('{"name": "a", "at": 130}\n')
    index_file.append(repository, [index.Removed("0001", name, 130.0) for name in ("binlog.1", "binlog.2")])
    found, failures = jobs.read_backup_jobs(tmp_path, 100)
    assert (list(found.values()), failures) == ([[10], [30], [30]], ["backup at 20 s: d"])


def test_sample_measures_processes_and_directories(tmp_path, monkeypatch):
    (tmp_path / "proc").symlink_to("/proc")
    (tmp_path / "var/lib/lossless-mysql-ha-backup/full/one").mkdir(parents=True)
    (tmp_path / "var/lib/lossless-mysql-ha-backup/full/one/data").write_bytes(bytes(1 << 19))
    (tmp_path / "var/lib/lossless-mysql-ha-witness").mkdir()
    (tmp_path / "var/lib/lossless-mysql-ha-witness/witness.000001").write_bytes(bytes(1 << 18))
    monkeypatch.setattr(samples, "path_on", lambda *_all: tmp_path)
    monkeypatch.setattr(samples.units, "main_pid", lambda *_all: os.getpid())
    cluster = mock.Mock(access=SimpleNamespace(members=[SimpleNamespace(name=each) for each in ("db1", "Pay-DB2")]))
    values = samples.take(cluster, 1.0, 0).values
    assert all(subject in values[topic] for topic, subject, _unit, _limit in growth._SAMPLED)
    assert values["descriptors"]["keepers"] == 2 * values["descriptors"]["keeper on db2"] > 0
    assert list(values["disk"].values()) == [0.5, 1.0, 0.5, 0.0, 1, 0.5]
    assert samples.measure_process(tmp_path, 0) == {}


@pytest.mark.parametrize(("anonymous", "files", "swapped"), [(20, 13, 0), (20, 9, 0), (15, 13, 5)])
def test_memory_does_not_fall_when_the_kernel_reclaims_pages(tmp_path, anonymous, files, swapped):
    (tmp_path / "proc/7/fd").mkdir(parents=True)
    sizes = {"VmRSS": anonymous + files, "RssAnon": anonymous, "RssFile": files, "VmSwap": swapped}
    lines = [f"{name}:\t{mebibytes * 1024} kB" for name, mebibytes in sizes.items()]
    (tmp_path / "proc/7/status").write_text("\n".join([*lines, "Threads:\t3"]))
    assert samples.measure_process(tmp_path, 7)["memory"] == 20


@pytest.fixture
def lab(tmp_path, monkeypatch):
    """Return mocks of a cluster that recovers at once."""
    cluster, manager, writer, healthy = (mock.Mock() for _each in range(4))
    cluster.access.members = [SimpleNamespace(name=each) for each in ("db1", "db2", "db3")]
    cluster.hosts.names, cluster.hosts.run.return_value = ["db1"], "a log"
    cluster.observe.return_value = (SimpleNamespace(states={"db1": SimpleNamespace(receiver=None)}), None)
    manager.status.return_value, manager.history.return_value = IDLE, []
    manager.since.return_value = [{"trigger": "automatic", "acknowledged": None, **promotion(1)}]
    manager.switchover.return_value = promotion(1)
    writer.program.ended = False
    writer.program.new_lines = lambda: (
        [{"outcome": "acknowledged", "started": (now := time.monotonic()), "ended": now}] * 5
    )
    monkeypatch.setattr(stage, "wait_until_healthy", healthy)
    monkeypatch.setattr(stage, "WRITES_WITHIN", 0.01)
    monkeypatch.setattr(stage, "MANAGER_WITHIN", 0.0)

    def play(kind):
        incident = Incident(kind, 0.0)
        stage.Stage(cluster, manager, writer, tmp_path).play(schedule.Step(kind, 0, 0, 0.5), incident, 1)
        return incident

    return SimpleNamespace(cluster=cluster, manager=manager, writer=writer, healthy=healthy, play=play)


@pytest.mark.parametrize("kind", schedule.KINDS)
def test_drill_repairs_and_acknowledges_nothing_if_the_cluster_recovers(lab, kind):
    incident = lab.play(kind)
    assert (incident.operator, incident.error) == ("", "") and incident.outage is not None
    assert not lab.cluster.repair.called and not lab.manager.acknowledge.called and not lab.manager.ready.called
    assert lab.cluster.hosts.heal.called is not kind.endswith(("crash", "switchover"))


def test_cluster_that_stays_broken_is_counted_and_repaired(lab, tmp_path):
    lab.healthy.side_effect = [0, DrillError("db1 not counted"), 0]
    assert "db1 not counted" in lab.play("primary_crash").operator
    assert lab.cluster.repair.called and (tmp_path / "fault-1-db1.log").exists()


def test_cluster_is_not_whole_while_a_receiver_waits_for_disk_space(lab, monkeypatch):
    monkeypatch.setattr(stage, "WHOLE_WITHIN", 0.0)
    lab.cluster.observe()[0].states["db1"].receiver = SimpleNamespace(no_space=True)
    with pytest.raises(stage.OperatorNeeded, match="waits for disk space"):
        stage.wait_until_whole(lab.cluster, lab.manager)


def test_recovery_that_must_be_acknowledged_is_counted(lab):
    held = {**IDLE, "failover": {"held_by": ["acknowledge it first"], "obstacles": []}}
    lab.manager.status.side_effect = [IDLE, held, held, IDLE]
    assert "acknowledge it first" in lab.play("primary_crash").operator
    assert lab.manager.acknowledge.called


def test_writes_that_do_not_resume_are_counted_and_the_fault_is_healed(lab):
    lab.cluster.hosts.inject.side_effect = lambda *_all: setattr(lab.writer.program, "new_lines", list)
    assert "during the fault" in lab.play("primary_hang").operator
    lab.cluster.hosts.heal.assert_called_once_with("db1", "hang")


def test_fault_without_effect_is_an_error_of_the_drill(lab):
    lab.cluster.hosts.inject.side_effect = LabError("no effect")
    incident = lab.play("replica_hang")
    assert (incident.operator, incident.error) == ("", "LabError: no effect")


def test_whole_run_on_mocks_writes_its_report(lab, tmp_path, monkeypatch):
    lab.cluster.primary.return_value.version = "8.4.0"
    lab.cluster.hosts.network_of.return_value, lab.cluster.hosts.sql.return_value = (), "binlog.1\t4"
    rows = run.run_case("rows", lambda: ([run.check("rows", [], "all")], {}), judge.TITLES)
    replaced = {
        "DIRECTORY": tmp_path / "week",
        "Manager": lambda _cluster: lab.manager,
        "Writer": lambda *_all, **_more: mock.MagicMock(program=lab.writer.program),
        "_set_up": lambda *_all: mock.Mock(gaps=list),
        "check_rows": lambda *_all: rows,
        "_LEAST_REST": 0.0,
    }
    for name, value in replaced.items():
        monkeypatch.setattr(run, name, value)
    monkeypatch.setattr("drills.core.rounds.REPORTS", tmp_path)
    monkeypatch.setattr(schedule, "draw", lambda *_all: [schedule.Step("primary_crash", 0, 0, 0)])
    monkeypatch.setattr(samples, "take", lambda _cluster, at, faults: Sample(at, faults, {"manager": 7}, {}))
    monkeypatch.setattr(jobs, "read_backup_jobs", lambda *_all: ({}, []))
    replace_time(monkeypatch, sleep=lambda _seconds: None)
    assert run.run(lab.cluster, run.Options("week", 1, minutes=1)) == 1
    assert [each.split(":")[0] for each in json.loads((tmp_path / "report.json").read_text())["reasons"]] == [
        "week, jobs"
    ]
    assert json.loads((tmp_path / "week/week.json").read_text())["verdict"] == "fail"


@pytest.mark.parametrize("obstacles", [[], ["the receiver of db1 cannot be stopped while it waits for disk space"]])
def test_healthy_primary_is_not_enough_for_the_next_fault(obstacles):
    assert stage.objections({**IDLE, "failover": {"held_by": [], "obstacles": obstacles}}) == obstacles
