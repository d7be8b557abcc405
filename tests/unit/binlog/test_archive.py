# SPDX-License-Identifier: GPL-3.0-or-later
"""Binlog archives: exact copies of the requested transactions, created once and atomically."""

from __future__ import annotations

import dataclasses
import errno
import fcntl
import hashlib
import json
import os
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import archive as archive_module
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import archive_rows, files
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.archive import Archived, Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.files import BinlogFile
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet

from .samples import SERIES, UUID, content, whole

NOW = 1795230600.0


@pytest.fixture
def request_(tmp_path: Path) -> Request:
    """Create a data directory with six binlog files of one server, and an archive directory."""
    data = tmp_path / "data"
    data.mkdir()
    for number, name in enumerate(SERIES, 1):
        (data / f"binlog.{number:06}").write_bytes(content(name))
    (data / "binlog.index").write_text("".join(f"./binlog.{number:06}\n" for number in range(1, 7)))
    (data / "auto.cnf").write_text(f"[auto]\nserver-uuid={UUID}\n")
    return Request(
        wanted=GtidSet.parse(f"{UUID}:5:13:mytag:1:3"),
        index=str(data / "binlog.index"),
        directory=str(tmp_path / "kept"),
        cluster="ledger",
    )


def run(request: Request, *, apply: bool = True) -> Archived:
    return archive_module.archive(request, apply=apply, now=NOW, host="db1")


def with_gtids(request: Request, gtids: str, **other: Any) -> Request:
    return dataclasses.replace(request, wanted=GtidSet.parse(gtids), **other)


def error_of(request: Request, *, apply: bool = True) -> HaError:
    with pytest.raises(HaError) as caught:
        run(request, apply=apply)
    assert caught.value.next_step
    json.dumps(caught.value.as_result())
    return caught.value


def tree(place: str) -> list[str]:
    return sorted(str(path.relative_to(place)) for path in Path(place).rglob("*")) if os.path.exists(place) else []


def test_archive_bytes_match_the_binlog(request_: Request) -> None:
    done = run(request_)
    assert done.changed
    target = Path(done.path)
    raw = (target / archive_module.LOG_NAME).read_bytes()
    manifest = json.loads((target / archive_module.MANIFEST_NAME).read_text())
    sources = {
        str(each.gtid): content(name)[each.start : each.end]
        for name in SERIES
        for each in whole(content(name))
        if each.gtid is not None and each.gtid.as_set() <= request_.wanted
    }
    assert [each["gtid"] for each in manifest["transactions"]] == list(sources)
    for each in manifest["transactions"]:
        piece = raw[each["archive_start"] : each["archive_start"] + each["end"] - each["start"]]
        assert piece == sources[each["gtid"]]
        assert hashlib.sha256(piece).hexdigest() == each["sha256"]
    assert manifest["archive"] == {
        "file": archive_module.LOG_NAME,
        "size": len(raw),
        "sha256": hashlib.sha256(raw).hexdigest(),
    }
    assert manifest["server_uuid"] == UUID
    assert manifest["asked"] == manifest["found"] == str(request_.wanted)
    assert [Path(each["path"]).name for each in manifest["sources"]] == [
        "binlog.000001",
        "binlog.000002",
        "binlog.000005",
    ]
    assert manifest["missing"] == []
    assert done.values["tables"] == [
        {"schema": "bank", "table": "account", "write": 0, "update": 2, "delete": 1},
        {"schema": "bank", "table": "entry", "write": 4, "update": 0, "delete": 0},
    ]
    with BinlogFile.open(str(target / archive_module.LOG_NAME)) as file:
        assert [str(each.gtid) for each in file.transactions()] == list(sources)


def test_format_description_is_repeated_when_the_format_changes(request_: Request) -> None:
    """The last transaction comes from a file without checksums, and is read without them."""
    raw = (Path(run(request_).path) / archive_module.LOG_NAME).read_bytes()
    with BinlogFile.open(str(Path(run(request_).path) / archive_module.LOG_NAME)) as file:
        assert [each.kind for each in file.events()].count(15) == 2
    assert raw.startswith(content("plain")[:127])


def test_archive_is_readable_only_by_its_owner(request_: Request) -> None:
    before = os.umask(0)
    try:
        target = Path(run(request_).path)
    finally:
        os.umask(before)
    assert target.stat().st_mode & 0o777 == 0o700
    assert target.parent.stat().st_mode & 0o777 == 0o700
    assert {path.stat().st_mode & 0o777 for path in target.iterdir()} == {0o600}


def test_archive_is_idempotent(request_: Request) -> None:
    first = run(request_)
    again = run(request_)
    assert (again.changed, again.path, again.values) == (False, first.path, first.values)
    assert again.before == again.after == first.after
    assert not run(request_, apply=False).changed


def test_archive_stays_valid_after_binlog_truncation(request_: Request) -> None:
    first = run(request_)
    for path in Path(request_.index).parent.glob("binlog.0*"):
        path.unlink()
    assert run(request_).values == first.values


def test_check_mode_writes_nothing_and_reports_the_same_result(request_: Request) -> None:
    planned = run(request_, apply=False)
    assert planned.changed
    assert not os.path.exists(request_.directory)
    done = run(request_)
    assert planned.path == done.path
    assert planned.after == done.after
    for key in ("found", "missing", "tables", "transaction_count"):
        assert planned.values[key] == done.values[key]


def test_empty_gtid_set_does_nothing(request_: Request) -> None:
    done = run(with_gtids(request_, ""))
    assert (done.changed, done.path) == (False, "")
    assert set(done.values) == set(run(request_).values)


def test_missing_gtids_are_reported_and_nothing_is_written(request_: Request) -> None:
    data = Path(request_.index).parent
    (data / "binlog.index").write_text("".join(f"./binlog.{number:06}\n" for number in range(2, 7)))
    last = content("special")
    final = whole(last)[-1]
    (data / "binlog.000006").write_bytes(last[: final.end - 1])
    error = error_of(with_gtids(request_, f"{UUID}:1:13:33:500,{UUID}:mytag:9"))
    assert error.code == "gtids_not_in_binlog"
    assert error.evidence["missing"] == [
        {"gtids": f"{UUID}:1", "why": "older_than_the_oldest_file"},
        {"gtids": f"{UUID}:33", "why": "incomplete"},
        {"gtids": f"{UUID}:500:mytag:9", "why": "unknown_here"},
    ]
    assert error.evidence["found"] == f"{UUID}:13"
    assert not os.path.exists(request_.directory)


def test_transactions_after_corruption_are_missing(request_: Request) -> None:
    path = Path(request_.index).parent / "binlog.000002"
    data = bytearray(path.read_bytes())
    data[whole(bytes(data))[2].end - 1] ^= 1
    path.write_bytes(bytes(data))
    error = error_of(with_gtids(request_, f"{UUID}:13-14:mytag:1-2"))
    assert error.evidence["missing"] == [{"gtids": f"{UUID}:14:mytag:2", "why": "damaged"}]
    assert error.evidence["files_read"][str(path)]["how"] == "damaged"


def test_executed_but_unlogged_gtid_is_missing(request_: Request) -> None:
    """The next file's PREVIOUS_GTIDS includes it only because gtid_purged was set."""
    Path(request_.index).write_text("./binlog.000001\n./binlog.000003\n")
    error = error_of(with_gtids(request_, f"{UUID}:13"))
    assert error.evidence["missing"] == [{"gtids": f"{UUID}:13", "why": "not_in_the_log"}]


def test_allow_missing_archives_available_transactions(request_: Request) -> None:
    request = with_gtids(request_, f"{UUID}:5:900", allow_missing=True)
    done = run(request)
    assert done.values["found"] == f"{UUID}:5"
    assert done.values["missing"] == [{"gtids": f"{UUID}:900", "why": "unknown_here"}]
    assert not run(request).changed
    assert error_of(dataclasses.replace(request, allow_missing=False)).code == "gtids_not_in_binlog"
    (Path(request.index).parent / "binlog.000001").write_bytes(content("plain")[:1170])
    assert not run(request).changed  # fewer are in the binlog now, but the archive has them


def test_incomplete_archive_is_not_overwritten_when_more_is_available(request_: Request) -> None:
    request = with_gtids(request_, f"{UUID}:5:13", allow_missing=True)
    path = Path(request.index).parent / "binlog.000002"
    path.write_bytes(content("tagged")[:300])
    first = run(request)
    assert first.values["missing"] == [{"gtids": f"{UUID}:13", "why": "incomplete"}]
    before = tree(request.directory)
    path.write_bytes(content("tagged"))
    assert error_of(request).code == "archive_exists"
    assert tree(request.directory) == before
    assert run(dataclasses.replace(request, name="second")).changed


def test_archive_without_transactions_is_created(request_: Request) -> None:
    done = run(with_gtids(request_, f"{UUID}:900", allow_missing=True))
    assert done.values["found"] == ""
    with BinlogFile.open(str(Path(done.path) / archive_module.LOG_NAME)) as file:
        assert list(file.transactions()) == []
        assert file.ending.how == "open"


@pytest.mark.parametrize(
    "other", [{"cluster": "other"}, {"wanted": GtidSet.parse(f"{UUID}:6")}], ids=["cluster", "gtids"]
)
def test_existing_name_with_different_request_is_refused(request_: Request, other: dict[str, Any]) -> None:
    run(dataclasses.replace(request_, name="incident"))
    assert error_of(dataclasses.replace(request_, name="incident", **other)).code == "archive_exists"


@pytest.mark.parametrize("name", ["../up", ".hidden", "a/b", "", "-x", "x" * 200])
def test_invalid_archive_name_is_refused(request_: Request, name: str) -> None:
    if name:
        assert error_of(dataclasses.replace(request_, name=name)).code == "archive_name_invalid"
    else:
        assert Path(run(request_).path).name.startswith("ledger-816c2795-")


@pytest.mark.parametrize(
    "corruption",
    ["flip", "no manifest", "no log", "empty", "file", "link", "other format", "flip rows", "no rows", "rows untold"],
)
def test_damaged_archive_is_refused(request_: Request, corruption: str, tmp_path: Path) -> None:
    target = Path(run(request_).path)
    log, manifest, rows = (
        target / archive_module.LOG_NAME,
        target / archive_module.MANIFEST_NAME,
        target / archive_module.ROWS_NAME,
    )
    if corruption == "flip":
        log.write_bytes(log.read_bytes()[:-1] + b"!")
    elif corruption == "no manifest":
        manifest.unlink()
    elif corruption == "no log":
        log.unlink()
    elif corruption == "flip rows":
        rows.write_bytes(rows.read_bytes().replace(b"-5", b"-6"))
    elif corruption == "no rows":
        rows.unlink()
    elif corruption == "rows untold":
        reported = json.loads(manifest.read_text())
        del reported["rows"]
        manifest.write_text(json.dumps(reported))
    elif corruption == "other format":
        manifest.write_text(json.dumps({"format": 2}))
    else:
        log.unlink()
        rows.unlink()
        manifest.unlink()
        if corruption != "empty":
            target.rmdir()
        if corruption == "file":
            target.write_text("x")
        if corruption == "link":
            target.symlink_to(tmp_path)
    assert error_of(request_).code == "archive_damaged"


def test_insufficient_disk_space_writes_nothing(request_: Request, monkeypatch: pytest.MonkeyPatch) -> None:
    real = os.statvfs
    full = os.statvfs_result([*real("/")[:4], 1000, *real("/")[5:]])
    monkeypatch.setattr(os, "statvfs", lambda _path: full)
    for apply in (False, True):
        assert error_of(request_, apply=apply).code == "no_space"
    assert not os.path.exists(request_.directory)


@pytest.mark.parametrize(("number", "code"), [(errno.ENOSPC, "no_space"), (errno.EIO, "archive_unwritable")])
@pytest.mark.parametrize("call", ["fsync", "rename"])
def test_disk_error_leaves_no_partial_archive(
    request_: Request, monkeypatch: pytest.MonkeyPatch, number: int, code: str, call: str
) -> None:
    def fail(*_arguments: Any) -> None:
        raise OSError(number, os.strerror(number))

    os.mkdir(request_.directory, 0o700)
    with monkeypatch.context() as broken:
        broken.setattr(os, call, fail)
        assert error_of(request_).code == code
    assert tree(request_.directory) == [".lock"]
    assert run(request_).changed


class Killed(BaseException):
    """Simulated process kill."""


def test_rerun_after_kill_at_any_point_converges(request_: Request, monkeypatch: pytest.MonkeyPatch) -> None:
    """The run is killed before each call that changes the disk; its leftovers must not count as an archive."""
    calls = ("mkdir", "open", "fsync", "rename")
    for moment in range(100):
        request = dataclasses.replace(request_, directory=f"{request_.directory}-{moment}")
        left = [moment]

        def counting(real: Any, left: list[int] = left) -> Any:  # pylint: disable=dangerous-default-value
            def call(*arguments: Any, **named: Any) -> Any:
                if left[0] == 0:
                    raise Killed
                left[0] -= 1
                return real(*arguments, **named)

            return call

        died = False
        with monkeypatch.context() as patched:
            for name in calls:
                patched.setattr(os, name, counting(getattr(os, name)))
            patched.setattr(
                archive_module.shutil, "rmtree", lambda *_a, **_k: None
            )  # a killed process does not clean up
            try:
                run(request)
            except Killed:
                died = True
        again = run(request)
        assert not run(request).changed
        assert tree(request.directory) == sorted(
            [".lock", Path(again.path).name]
            + [
                f"{Path(again.path).name}/{name}"
                for name in (archive_module.LOG_NAME, archive_module.MANIFEST_NAME, archive_module.ROWS_NAME)
            ]
        )
        if not died:
            assert moment > 8
            return
    raise AssertionError


def test_concurrent_identical_request_reuses_the_archive(request_: Request, monkeypatch: pytest.MonkeyPatch) -> None:
    check = archive_module._check_space

    def faster(directory: str, result: Any) -> None:
        monkeypatch.setattr(archive_module, "_check_space", check)
        assert run(request_).changed
        check(directory, result)

    monkeypatch.setattr(archive_module, "_check_space", faster)
    found = run(request_)
    assert not found.changed
    assert found.path == run(request_).path


def test_concurrent_writer_is_refused(request_: Request) -> None:
    os.mkdir(request_.directory, 0o700)
    with open(os.path.join(request_.directory, ".lock"), "w") as other:
        fcntl.flock(other, fcntl.LOCK_EX)
        assert error_of(request_).code == "archive_busy"
    assert run(request_).changed


def test_directory_writable_by_others_is_refused(request_: Request) -> None:
    os.mkdir(request_.directory)
    os.chmod(request_.directory, 0o777)
    assert error_of(request_).code == "archive_directory_unsafe"


def test_source_modified_during_copy_is_detected(request_: Request, monkeypatch: pytest.MonkeyPatch) -> None:
    path = Path(request_.index).parent / "binlog.000001"
    real = archive_module._write

    def change(*arguments: Any, **options: Any) -> Any:
        path.write_bytes(content("plain")[:1500] + b"!" + content("plain")[1501:])
        return real(*arguments, **options)

    monkeypatch.setattr(archive_module, "_write", change)
    assert error_of(request_).code == "archive_damaged"
    assert tree(request_.directory) == [".lock"]


def test_manifest_contains_no_secrets_or_values(request_: Request) -> None:
    """CREATE USER contains a password hash and the rows contain amounts; the manifest has neither."""
    target = Path(run(with_gtids(request_, f"{UUID}:1-12")).path)
    assert b"caching_sha2_password" in (target / archive_module.LOG_NAME).read_bytes()
    text = (target / archive_module.MANIFEST_NAME).read_text()
    assert "CREATE USER" in text
    assert "canary" not in text
    assert "$A$" not in text


def test_archive_works_without_auto_cnf(request_: Request) -> None:
    (Path(request_.index).parent / "auto.cnf").unlink()
    assert run(request_).values["server_uuid"] == ""


def test_archive_of_torn_binlog(tmp_path: Path) -> None:
    (tmp_path / "binlog.000001").write_bytes(content("torn"))
    (tmp_path / "binlog.index").write_text("./binlog.000001\n")
    request = Request(GtidSet.parse(f"{UUID}:105-106"), str(tmp_path / "binlog.index"), str(tmp_path / "kept"))
    assert error_of(request).evidence["missing"] == [{"gtids": f"{UUID}:106", "why": "incomplete"}]
    done = run(dataclasses.replace(request, allow_missing=True))
    assert done.values["found"] == f"{UUID}:105"
    manifest = json.loads(Path(done.values["manifest"]).read_text())
    assert manifest["sources"][0]["ending"]["whole"] == 824
    assert manifest["sources"][0]["ending"]["unfinished"] == f"{UUID}:106"


# Rows


def lines_of(path: str) -> list[dict[str, Any]]:
    return [json.loads(line) for line in (Path(path) / archive_module.ROWS_NAME).read_text().splitlines()]


def test_decoded_rows_match_the_binlog(request_: Request) -> None:
    done = run(with_gtids(request_, f"{UUID}:2:5"))
    text = (Path(done.path) / archive_module.ROWS_NAME).read_bytes()
    five = {"gtid": f"{UUID}:5", "kind": "row", "schema": "bank"}
    assert lines_of(done.path) == [
        {
            "gtid": f"{UUID}:2",
            "kind": "statement",
            "schema": "bank",
            "verb": "CREATE TABLE",
            "text": "CREATE TABLE account(id INT PRIMARY KEY, owner VARCHAR(32), cents BIGINT NOT NULL)",
        },
        *(
            {**five, "table": table, "operation": operation, "key": {"id": key}, "before": before, "after": after}
            for table, operation, key, before, after in (
                ("account", "update", 1, {"id": 1, "owner": "a", "cents": 100}, {"id": 1, "owner": "a", "cents": 95}),
                ("account", "update", 2, {"id": 2, "owner": "b", "cents": 200}, {"id": 2, "owner": "b", "cents": 205}),
                ("entry", "write", 1, None, {"id": 1, "account": 1, "cents": -5}),
                ("entry", "write", 2, None, {"id": 2, "account": 2, "cents": 5}),
                ("account", "delete", 1, {"id": 1, "owner": "a", "cents": 95}, None),
            )
        ),
    ]
    expected = {
        "file": archive_module.ROWS_NAME,
        "size": len(text),
        "sha256": hashlib.sha256(text).hexdigest(),
        "rows": 5,
        "statements": 1,
        "undecoded": [],
    }
    manifest = archive_module.load(done.path)
    assert manifest["rows"] == done.values["rows"] == expected
    assert [each["lines"] for each in manifest["transactions"]] == [1, 5]
    assert list(archive_module.objects(done.path, manifest)) == lines_of(done.path)


def test_decoded_rows_contain_no_password_hash(request_: Request) -> None:
    target = run(with_gtids(request_, f"{UUID}:1-12")).path
    (created,) = [each for each in lines_of(target) if each.get("verb") == "CREATE USER"]
    assert created["text"] == ""
    text = (Path(target) / archive_module.ROWS_NAME).read_text()
    assert "caching_sha2_password" not in text and "$A$" not in text


def test_undecodable_transactions_are_listed_and_others_decoded(
    request_: Request, monkeypatch: pytest.MonkeyPatch
) -> None:
    """16 is compressed and 31 has a partial JSON update; both are still archived."""
    monkeypatch.setattr(files, "_zstd", None)
    done = run(with_gtids(request_, f"{UUID}:5:16:30-31:33"))
    assert done.values["found"] == f"{UUID}:5:16:30-31:33"
    assert [(each["gtid"], each["code"]) for each in done.values["rows"]["undecoded"]] == [
        (f"{UUID}:16", "binlog_compressed"),
        (f"{UUID}:31", "binlog_rows_unsupported"),
    ]
    assert all(each["why"] for each in done.values["rows"]["undecoded"])
    assert {each["gtid"] for each in lines_of(done.path)} == {f"{UUID}:5", f"{UUID}:30", f"{UUID}:33"}
    assert [each["lines"] for each in archive_module.load(done.path)["transactions"]] == [5, -1, 1, -1, 1]
    assert not run(with_gtids(request_, f"{UUID}:5:16:30-31:33")).changed


def test_partially_decoded_transaction_is_rolled_back(request_: Request, monkeypatch: pytest.MonkeyPatch) -> None:
    """The second row of the first transaction fails; the other transactions are written, with valid checksums."""
    real, seen = archive_rows.line_of, []

    def once(gtid: str, item: Any) -> bytes:
        seen.append(gtid)
        if len(seen) == 2:
            raise HaError("binlog_event_malformed", "broken")
        return real(gtid, item)

    monkeypatch.setattr(archive_rows, "line_of", once)
    done = run(request_)
    assert [each["gtid"] for each in done.values["rows"]["undecoded"]] == [f"{UUID}:5"]
    assert [each["gtid"] for each in lines_of(done.path)] == [f"{UUID}:13", f"{UUID}:mytag:1", f"{UUID}:mytag:3"]
    assert archive_module.load(done.path)["rows"]["rows"] == 3


def test_decoded_rows_never_use_the_disk_reserve(request_: Request, monkeypatch: pytest.MonkeyPatch) -> None:
    """There is space for the raw events plus 300 bytes; the first transaction's rows need 700."""
    real = os.statvfs
    exact = archive_module.RESERVE + archive_module._MAX_MANIFEST_SIZE + 4 * 4096 + 300

    def little(path: Any) -> os.statvfs_result:
        if archive_module._PARTIAL not in str(path):
            return real(path)
        return os.statvfs_result([1, 1, 10**9, exact, exact, *real("/")[5:]])

    monkeypatch.setattr(os, "statvfs", little)
    done = run(request_)
    assert [each["code"] for each in done.values["rows"]["undecoded"]][:1] == ["no_space"]
    assert 0 < done.values["rows"]["size"] <= 300
    assert done.values["found"] == str(request_.wanted)


@pytest.mark.parametrize("corruption", ["short", "torn", "other"])
def test_rows_failing_verification_are_refused(
    request_: Request, monkeypatch: pytest.MonkeyPatch, corruption: str
) -> None:
    real = archive_rows.verify

    def corrupting(path: str, written: Any) -> str:
        raw = Path(path).read_bytes()
        changed = {
            "short": raw[: raw.index(b"\n") + 1],
            "torn": raw[:-5],
            "other": raw.replace(b"-5", b"-6"),
        }[corruption]
        Path(path).write_bytes(changed)
        return real(path, written)

    monkeypatch.setattr(archive_rows, "verify", corrupting)
    error = error_of(request_)
    assert error.code == "archive_damaged" and error.evidence["why"]
    assert tree(request_.directory) == [".lock"]


def test_wrong_row_count_fails_verification(request_: Request) -> None:
    done = run(request_)
    path = str(Path(done.path) / archive_module.ROWS_NAME)
    reported = {key: value for key, value in done.values["rows"].items() if key != "file"}
    assert archive_rows.verify(path, archive_rows.Written(**reported)) == ""
    assert "rows" in archive_rows.verify(path, archive_rows.Written(**{**reported, "rows": reported["rows"] + 1}))
    assert "statements" in archive_rows.verify(path, archive_rows.Written(**{**reported, "statements": 1}))


def test_format_1_archive_stays_valid(request_: Request) -> None:
    """An archive without decoded rows is accepted, and its rows are decoded on demand."""
    done = run(request_)
    expected = lines_of(done.path)
    manifest = json.loads((Path(done.path) / archive_module.MANIFEST_NAME).read_text())
    manifest["format"] = 1
    del manifest["rows"]
    (Path(done.path) / archive_module.MANIFEST_NAME).write_text(json.dumps(manifest))
    (Path(done.path) / archive_module.ROWS_NAME).unlink()
    again = run(request_)
    assert not again.changed
    assert again.values["rows"] == {"file": "", "size": 0, "sha256": "", "rows": 0, "statements": 0, "undecoded": []}
    assert list(archive_module.objects(done.path, archive_module.load(done.path))) == expected


def test_rows_corrupted_later_raise_an_error(request_: Request) -> None:
    done = run(request_)
    manifest = archive_module.load(done.path)
    rows = Path(done.path) / archive_module.ROWS_NAME
    for broken in (b"{\n", b"[]\n", b"\xff\n"):
        rows.write_bytes(broken)
        with pytest.raises(HaError, match="rows_unreadable"):
            list(archive_module.objects(done.path, manifest))
    rows.unlink()
    with pytest.raises(HaError, match="rows_unreadable"):
        list(archive_module.objects(done.path, manifest))


def test_load_refuses_a_non_archive(tmp_path: Path) -> None:
    with pytest.raises(HaError, match="archive_damaged"):
        archive_module.load(str(tmp_path / "none"))


def test_deferred_rows_equal_those_written_at_once(request_: Request, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(archive_module, "QUICKLY_DECODED", 10)
    at_once = Path(run(dataclasses.replace(request_, directory=request_.directory + "2")).path)
    deferred = Path(run(dataclasses.replace(request_, defer_rows=True)).path)
    assert not (deferred / "rows.jsonl").exists() and archive_module.load(str(deferred))["rows_pending"]
    (deferred / "rows.jsonl").write_text("left by a killed run")
    for _again in range(2):
        assert archive_module.add_rows(str(deferred)) == archive_module.load(str(at_once))
    assert (deferred / "rows.jsonl").read_bytes() == (at_once / "rows.jsonl").read_bytes()
