# SPDX-License-Identifier: GPL-3.0-or-later
"""A checkpoint is restored exactly or not at all."""

from __future__ import annotations

import dataclasses
import json
import stat
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import run, state_file
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.checkpoint import (
    FORMAT,
    OLDEST,
    Checkpoint,
    State,
    TablePosition,
    drop_restarted,
    fingerprint,
    name_of,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.findings import (
    BY_SEVERITY,
    Difference,
    TableResult,
    result_from,
    worst,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from hypothesis import given
from hypothesis import strategies as st

STATE = State(
    "asked", 900.0, {"a": {"verdict": "pass"}}, TablePosition("t", "l", ["r1"], [5, {"hex": "00ff"}], 7),
    [{"way": "x"}],
    saved_at=1000.0,
)  # fmt: skip


def test_checkpoint_round_trip(tmp_path: Path) -> None:
    kept = Checkpoint(str(tmp_path / "new" / "directory"), "ledger")
    kept.save(STATE)
    assert kept.load("asked", 1001.0) == STATE
    (file,) = (tmp_path / "new" / "directory").iterdir()
    assert stat.S_IMODE(file.stat().st_mode) == 0o600, "it may hold values of rows"
    kept.forget()
    assert kept.load("asked", 1001.0) is None
    kept.forget()


@pytest.mark.parametrize(
    ("asked", "now"), [("other", 1001.0), ("asked", 999.0), ("asked", 1000.0 + OLDEST + 1)],
    ids=["different request", "from the future", "too old"],
)  # fmt: skip
def test_inapplicable_checkpoint_is_ignored(asked: str, now: float, tmp_path: Path) -> None:
    kept = Checkpoint(str(tmp_path), "ledger")
    kept.save(STATE)
    assert kept.load(asked, now) is None


def corrupted(**changes: Any) -> str:
    good = {"format": FORMAT, "question": "asked", "started_at": 900.0, "saved_at": 1000.0, "done": {}, "place": None}
    return json.dumps({**good, **changes})


FILES = {
    "empty": "", "half": corrupted()[:-9], "a list": "[5]", "a text": '"abc"', "a number": "5", "nothing": "null",
    "no fields": "{}",
    "another format": corrupted(format=FORMAT - 1), "no format": corrupted(format=None),
    "an extra field": corrupted(more=1),
    "a place that is none": corrupted(place={"table": "t"}), "a place of text": corrupted(place="t"),
    "a time that is none": corrupted(started_at="yesterday"), "no text": "\udcff",
}  # fmt: skip


@pytest.mark.parametrize("text", FILES.values(), ids=FILES)
def test_invalid_checkpoint_file_is_ignored(text: str, tmp_path: Path) -> None:
    (tmp_path / "ledger.run.json").write_bytes(text.encode("utf-8", "surrogateescape"))
    assert Checkpoint(str(tmp_path), "ledger").load("asked", 1001.0) is None


def test_valid_checkpoint_file_is_loaded(tmp_path: Path) -> None:
    (tmp_path / "ledger.run.json").write_text(corrupted())
    assert Checkpoint(str(tmp_path), "ledger").load("asked", 1001.0) == State("asked", 900.0, saved_at=1000.0)


def test_nothing_is_stored_without_a_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    kept = Checkpoint("", "ledger")
    kept.save(STATE)
    kept.forget()
    assert kept.load("asked", 1001.0) is None
    assert not list(tmp_path.iterdir())


def test_unwritable_checkpoint_is_an_error(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    with pytest.raises(HaError) as raised:
        Checkpoint(str(tmp_path / "file"), "ledger").save(STATE)
    assert raised.value.code == "state_unwritable"
    assert str(tmp_path / "file") in raised.value.message


def test_state_directory_lock_excludes_a_second_run(tmp_path: Path) -> None:
    directory = str(tmp_path / "made")
    with state_file.lock_directory(directory, "ledger"):
        with pytest.raises(HaError) as raised, state_file.lock_directory(directory, "ledger"):
            raise AssertionError("two at once")
        assert raised.value.code == "already_running" and directory in raised.value.message
        with state_file.lock_directory(directory, "shop"), state_file.lock_directory("", "ledger"):
            """Another cluster, or no directory, is not blocked."""
    with pytest.raises(ZeroDivisionError), state_file.lock_directory(directory, "ledger"):
        raise ZeroDivisionError
    with state_file.lock_directory(directory, "ledger"):
        """The lock is released however the run ended."""


def test_concurrent_run_is_refused_before_any_query(tmp_path: Path) -> None:
    request = run.Request("ledger", (), Login("nobody"), state_directory=str(tmp_path))
    with state_file.lock_directory(str(tmp_path), "ledger"), pytest.raises(HaError) as raised:
        run.run(request)
    assert raised.value.code == "already_running"


def test_unwritable_state_directory_is_an_error(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    with pytest.raises(HaError) as raised, state_file.lock_directory(str(tmp_path / "file"), "ledger"):
        raise AssertionError("nothing is there")
    assert raised.value.code == "state_unwritable"


def test_regularly_resumed_run_never_expires() -> None:
    old = State("asked", 0.0, saved_at=10 * OLDEST)
    assert Checkpoint("", "ledger", old.as_json()).load("asked", 99 * OLDEST) == old, "passed between invocations"


def test_results_of_restarted_replica_are_dropped() -> None:
    done = {name_of("whole", "s", "t", name): {} for name in ("r1", "r2")}
    plans = [{"replica": "r1"}, {"replica": "r2"}]
    state = State(
        "asked", 0.0, done, TablePosition("t", "l", ["r1", "r2"], [5], 7), plans, started={"p": 1.0, "r1": 2.0}
    )
    assert drop_restarted(state, {"p": 1.9, "r1": 1.1}, "p") == dataclasses.replace(
        state, started={"p": 1.9, "r1": 1.1}
    )
    left = drop_restarted(state, {"p": 1.0, "r1": 900.0, "r2": 3.0}, "p")
    assert left is not None and left.place is None
    assert list(left.done) == [name_of("whole", "s", "t", "r2")] and left.repair == [{"replica": "r2"}]
    assert left.started == {"p": 1.0, "r1": 900.0, "r2": 3.0}
    assert drop_restarted(state, {"p": 900.0}, "p") is None


def test_fingerprint_covers_all_parameters() -> None:
    asked = {"primary": "u", "modes": ["whole"], "include": ["a"], "limits": {"lock": 2.0}}
    first = fingerprint(**asked)
    assert first == fingerprint(**dict(reversed(asked.items())))
    for name, value in asked.items():
        assert first != fingerprint(**{**asked, name: [value, value]})


@given(st.lists(st.lists(st.text(max_size=5), min_size=4, max_size=4).map(tuple), unique=True, max_size=5))
def test_joined_names_are_unique(parts: list[tuple[str, ...]]) -> None:
    assert len({name_of(*each) for each in parts}) == len(parts)


# --- results ---------------------------------------------------------------------------------------------------------
shown = st.none() | st.dictionaries(st.text(max_size=5), st.none() | st.text(max_size=9), max_size=3)
differences = st.builds(
    Difference,
    st.dictionaries(st.text(max_size=5), st.none() | st.text(max_size=9), max_size=3),
    st.sampled_from(["missing", "extra", "value", "count"]),
    st.lists(st.text(max_size=5), max_size=3).map(tuple),
    shown,
    shown,
    st.text(max_size=9),
)
results = st.builds(
    TableResult,
    *[st.text(max_size=5)] * 4,
    st.sampled_from(BY_SEVERITY),
    *[st.text(max_size=9)] * 3,
    *[st.integers(0, 1 << 60)] * 3,
    st.lists(differences, max_size=3).map(tuple),
    st.floats(0, 1),
    st.floats(0, 1e6),
)


@given(results)
def test_table_result_round_trip(result: TableResult) -> None:
    assert result_from(json.loads(json.dumps(result.as_result()))) == result


@given(st.lists(st.sampled_from(BY_SEVERITY)))
def test_worst_is_pass_only_if_all_pass(verdicts: list[str]) -> None:
    assert (worst(verdicts) == "pass") == (bool(verdicts) and set(verdicts) == {"pass"})
    if "different" in verdicts:
        assert worst(verdicts) == "different"


def test_mutant_best_verdict_instead_of_worst(monkeypatch: pytest.MonkeyPatch) -> None:
    assert min(["pass", "error"], key=BY_SEVERITY.index) == "pass" != worst(["pass", "error"])
