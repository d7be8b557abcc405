# SPDX-License-Identifier: GPL-3.0-or-later
"""The next run on a host finds an interrupted run, whichever user started it."""

from __future__ import annotations

import fcntl
import json
import os
import stat
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover import interrupted
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.interrupted import QUIET, InterruptedRuns
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files.journal import END, Journal

LATER = 1e9
"""A time long after all writes."""


def killed_run(directory: Path, run_id: str = "run-1", *what: str) -> Journal:
    """Write the journal of a run that was killed, which released its lock."""
    journal = Journal(str(directory), "ledger", run_id)
    journal.acquire()
    for each in what or ("begin", "freeze"):
        journal.write(each, names=["db2"], old_primary="db1")
    journal.release()
    return journal


def find_interrupted(directory: Path, wall: float = LATER) -> Any:
    return InterruptedRuns(str(directory), wall=lambda: wall).of("ledger")


# --- detection -------------------------------------------------------------------------------------------------------
def test_killed_run_is_found(tmp_path: Path) -> None:
    journal = killed_run(tmp_path)
    found = find_interrupted(tmp_path)
    assert (found.run_id, found.path, found.stopped_receivers()) == ("run-1", journal.path, ("db2",))


@pytest.mark.parametrize("what", [("begin", END), ()])
def test_finished_or_unstarted_run_is_not_found(tmp_path: Path, what: tuple[str, ...]) -> None:
    if what:
        killed_run(tmp_path, "run-1", *what)
    else:
        (tmp_path / "ledger").mkdir()
        (tmp_path / "ledger" / "run-1.jsonl").write_text('{"what": "be')
    assert find_interrupted(tmp_path) is None


def test_missing_journal_directory_is_not_created(tmp_path: Path) -> None:
    assert find_interrupted(tmp_path / "journal") is None
    assert list(tmp_path.iterdir()) == []


def test_live_run_is_never_reported_as_interrupted(tmp_path: Path) -> None:
    journal = Journal(str(tmp_path), "ledger", "run-1")
    journal.acquire()
    journal.write("begin")
    assert find_interrupted(tmp_path) is None
    journal.release()
    assert find_interrupted(tmp_path) is not None


@pytest.mark.parametrize(("after", "found"), [(QUIET - 1, False), (QUIET + 1, True), (1 - QUIET, False)])
def test_recently_interrupted_run_is_reported_only_after_a_delay(tmp_path: Path, after: float, found: bool) -> None:
    written = os.stat(killed_run(tmp_path).path).st_mtime
    assert (find_interrupted(tmp_path, written + after) is not None) is found


def test_detection_blocks_no_run_and_changes_nothing(tmp_path: Path) -> None:
    journal = killed_run(tmp_path)
    with open(journal.path, "a") as torn:
        torn.write('{"what": "pro')
    before = Path(journal.path).read_bytes()
    assert find_interrupted(tmp_path) is not None
    assert Path(journal.path).read_bytes() == before
    with open(tmp_path / "ledger" / "lock") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)


def test_later_finished_run_does_not_hide_it_and_is_read_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    killed_run(tmp_path, "run-1")
    killed_run(tmp_path, "run-2", "begin", END)
    read: list[str] = []
    real = interrupted.journal.read_run
    monkeypatch.setattr(interrupted.journal, "read_run", lambda place, name: (read.append(name), real(place, name))[1])
    looker = InterruptedRuns(str(tmp_path), wall=lambda: LATER)
    for _time in range(2):
        found = looker.of("ledger")
        assert found is not None and found.run_id == "run-1"
    assert read == ["run-2.jsonl", "run-1.jsonl", "run-1.jsonl"]


def test_damaged_journal_is_reported(tmp_path: Path) -> None:
    with open(killed_run(tmp_path).path, "a") as out:
        out.write("garbage\n")
    with pytest.raises(HaError) as caught:
        find_interrupted(tmp_path)
    assert caught.value.code == "journal_damaged"


# --- two users of one host -------------------------------------------------------------------------------------------
USER, GROUP = 54321, 54322
as_root = pytest.mark.skipif(os.geteuid() != 0, reason="needs root to switch users")

RUN = """
import json, os, sys
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files.journal import END, Journal
user, directory, run_id, *what = sys.argv[1:]
os.umask(0o077)
fchmod = os.fchmod
def restricted(handle, mode):
    # As in the manager's unit: RestrictSUIDSGID.
    if mode & 0o6000:
        raise PermissionError(1, "Operation not permitted")
    fchmod(handle, mode)
os.fchmod = restricted
if int(user):
    os.setgroups([])
    os.setgid({group})
    os.setuid(int(user))
journal = Journal(directory, "ledger", run_id)
try:
    journal.acquire()
    found = journal.unfinished()
    if found:
        journal.close_other(found, "undone")
    for each in what:
        journal.write(each, names=["db2"])
    print(json.dumps(found.run_id if found else None))
except HaError as error:
    print(json.dumps([error.code, error.message]))
"""


def run_as(user: int, directory: Path, run_id: str, *what: str) -> Any:
    """Run as that user: resume any interrupted run, write these records, and die."""
    code = RUN.format(group=GROUP)
    done = subprocess.run(
        [sys.executable, "-c", code, str(user), str(directory), run_id, *what],
        env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


@pytest.fixture
def shared(tmp_path: Path) -> Path:
    """Create the shared directory as the role does."""
    for above in (tmp_path, *tmp_path.parents):
        if above.stat().st_mode & 0o005 != 0o005:
            above.chmod(0o755)
    made = tmp_path / "journal"
    made.mkdir()
    os.chown(made, 0, GROUP)
    made.chmod(0o2770)
    return made


@as_root
@pytest.mark.parametrize("first", [0, USER], ids=["of a module as root", "of the manager"])
def test_interrupted_run_is_resumed_by_the_other_user(shared: Path, first: int) -> None:
    second = USER - first
    assert run_as(first, shared, "run-1", "begin", "freeze") is None
    assert find_interrupted(shared).run_id == "run-1"
    assert run_as(second, shared, "run-2", "begin", "promote") == "run-1"
    assert run_as(first, shared, "run-3", "begin", END) == "run-2"
    assert run_as(second, shared, "run-4") is None
    for path in (shared / "ledger").iterdir():
        about = path.stat()
        assert (stat.S_IMODE(about.st_mode), about.st_gid) == (0o660, GROUP), path
    place = (shared / "ledger").stat()
    assert (stat.S_IMODE(place.st_mode) & 0o777, place.st_gid) == (0o770, GROUP)


@as_root
def test_journals_from_before_the_directory_was_shared_become_shared(shared: Path) -> None:
    """The role gives existing files to the group; their owner's next run does the rest."""
    shared.chmod(0o700)
    assert run_as(0, shared, "run-1", "begin") is None
    assert run_as(USER, shared, "run-2")[0] == "journal_unwritable"
    shared.chmod(0o2770)
    for path, mode in ((shared / "ledger", 0o770), *((p, 0o660) for p in (shared / "ledger").iterdir())):
        os.chown(path, 0, GROUP)
        path.chmod(mode)
    assert run_as(USER, shared, "run-2", "begin") == "run-1"
    assert run_as(0, shared, "run-3", "begin") == "run-2"
    assert run_as(USER, shared, "run-4") == "run-3"


@as_root
def test_unreadable_journal_is_not_treated_as_missing(shared: Path) -> None:
    run_as(0, shared, "run-1", "begin")
    (shared / "ledger" / "run-1.jsonl").chmod(0o600)
    code, message = run_as(USER, shared, "run-2", "begin")
    assert code == "journal_unreadable" and "run-1.jsonl" in message


DETECT = """
import json, os, sys
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.interrupted import InterruptedRuns
os.setgroups([])
os.setgid({group})
os.setuid({user})
try:
    found = InterruptedRuns(sys.argv[1], wall=lambda: 1e9).of("ledger")
    print(json.dumps(found.run_id if found else None))
except HaError as error:
    print(json.dumps([error.code, error.evidence["path"]]))
"""


@as_root
def test_unwritable_directory_is_detected_before_any_run(shared: Path) -> None:
    def detect() -> Any:
        done = subprocess.run(
            [sys.executable, "-c", DETECT.format(group=GROUP, user=USER), str(shared)],
            env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)},
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)

    assert detect() is None
    run_as(0, shared, "run-1", "begin")
    assert detect() == "run-1"
    place = shared / "ledger"
    for path, mode, code in (
        (place / "run-1.jsonl", 0o600, "journal_unreadable"),
        (place / "lock", 0o640, "journal_unwritable"),
        (place, 0o750, "journal_unwritable"),
        (shared, 0o2700, "journal_unwritable"),
    ):
        before = stat.S_IMODE(path.stat().st_mode)
        path.chmod(mode)
        assert detect()[0] == code, path
        path.chmod(before)
    place.rename(shared / "another")
    shared.chmod(0o2750)
    assert detect() == ["journal_unwritable", str(shared)]


@pytest.mark.parametrize("what", ["lock", "run-2.jsonl", "run-1.jsonl"])
@pytest.mark.parametrize("how", [os.symlink, os.link, "pipe"])
def test_link_in_place_of_a_journal_file_is_not_written_to(tmp_path: Path, what: str, how: Any) -> None:
    """The manager's user can write to the directory that root's runs use, and must not gain privileges by that."""
    precious = tmp_path / "precious"
    precious.write_text('{"what": "begin"}\n{"what')
    killed_run(tmp_path, "run-1")
    place = tmp_path / "ledger" / what
    place.unlink(missing_ok=True)
    if how == "pipe":
        os.mkfifo(place)
    else:
        how(precious, place)
    journal = Journal(str(tmp_path), "ledger", "run-2")
    with pytest.raises(HaError) as caught:
        journal.acquire()
        found = journal.unfinished()
        assert found is not None
        journal.write("begin")
    assert caught.value.code in ("journal_unwritable", "journal_unreadable")
    journal.release()
    assert precious.read_text() == '{"what": "begin"}\n{"what'


def test_symlink_in_place_of_the_directory_is_not_followed(tmp_path: Path) -> None:
    (tmp_path / "elsewhere").mkdir()
    os.symlink(tmp_path / "elsewhere", tmp_path / "ledger")
    journal = Journal(str(tmp_path), "ledger", "run-1")
    with pytest.raises(HaError) as caught:
        journal.acquire()
    assert caught.value.code == "journal_unwritable" and not list((tmp_path / "elsewhere").iterdir())
