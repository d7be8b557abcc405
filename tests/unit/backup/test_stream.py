# SPDX-License-Identifier: GPL-3.0-or-later
"""The archiver on files of real servers: after any interruption, the archive matches the source byte for byte."""

from __future__ import annotations

import dataclasses
import errno
import functools
import hashlib
import os
import random
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import index
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.file_codec import PLAIN, FileCodec, read_chunks
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream import plan
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.archive import Archive
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.contents import read
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import stream_copier as copier_module
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.events import format_not_in_use
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.stream_copier import Copier
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY, GtidSet, union
from ansible_collections.lossless.mysql_ha.tests.unit.backup import fake_source
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import samples
from hypothesis import given, settings
from hypothesis import strategies as st

UUID = samples.UUID


def closed(data: bytes) -> bytes:
    """Return the file as a server sends it, without the in-use flag."""
    end = 4 + int.from_bytes(data[13:17], "little")
    return data[:4] + format_not_in_use(data[4:end]) + data[end:]


NAMES = (*samples.SERIES, "killed")
FILES = [(f"binlog.{number:06}", closed(samples.content(name))) for number, name in enumerate(NAMES, 1)]


@functools.cache
def previous(file: str) -> GtidSet:
    return samples.opened(dict(FILES)[file]).prelude().previous_gtids or EMPTY


@functools.cache
def executed() -> GtidSet:
    return union(each.gtid.as_set() for _name, data in FILES for each in samples.whole(data) if each.gtid)


def source(uuid: str = UUID, files: list[tuple[str, bytes]] | None = None, has: GtidSet | None = None) -> plan.Source:
    listed = tuple(plan.LogFile(name, len(data)) for name, data in files or FILES)
    return plan.Source("db1", uuid, "9.7.4", "ON", executed() if has is None else has, listed)


KEY = bytes(range(32))


def stored(repository: Repository, key: bytes | None = None) -> dict[str, bytes]:
    """Return the files in the epoch directories, by their names on the source."""
    found = sorted(Path(repository.stream).glob("0*/*"))
    return {
        ".".join(path.name.split(".")[:2]): b"".join(read_chunks(str(path), key, unfinished=True)) for path in found
    }


def entries(repository: Repository) -> list[index.Entry]:
    return list(index.entries((Path(repository.stream) / "index.jsonl").read_text().splitlines()))


def receive(
    repository: Repository,
    sizes: random.Random,
    cut: int | None,
    files: list[tuple[str, bytes]],
    codec: FileCodec = PLAIN,
    kept: Archive | None = None,
) -> bool:
    """Simulate one connection that delivers a limited number of bytes, and return whether everything arrived.

    ``kept``: an archive that stays open.
    """
    archive = kept or Archive(repository, codec)
    first = plan.ArchivePosition(UUID, "binlog.000000", had=EMPTY, closed=True)
    known = archive.known if archive.epoch else first
    decision = plan.decide(known, source(files=files), previous)
    if not archive.epoch:
        decision = plan.NewEpoch(index.START, files[0][0])
    assert isinstance(decision, (plan.Resume, plan.NewEpoch)), decision
    position = archive.prepare(decision, UUID, "9.7.4")
    data = fake_source.sent(files, decision.file, position)
    copier, buffer = Copier(archive), bytearray()
    whole = cut is None or cut >= len(data)
    data = data if cut is None else data[:cut]
    while data:
        size = sizes.choice((1, 7, 100, 5000))
        buffer += data[:size]
        data = data[size:]
        del buffer[: copier.feed(buffer, len(buffer))]
        if sizes.random() < 0.2:
            copier.flush()
            archive.sync()
    copier.flush()
    if kept:
        archive.pause(whole=copier.between_events)
    else:
        archive.close()
    return whole


@settings(max_examples=15)
@given(st.integers(0, 2**32), st.lists(st.integers(0, 9000), max_size=6))
def test_archive_matches_source_after_any_interruption(tmp_path_factory: Any, seed: int, cuts: list[int]) -> None:
    repository = Repository.open(str(tmp_path_factory.mktemp("r") / "r"), "ledger", create=True)
    sizes = random.Random(seed)
    for cut in [*cuts, None]:
        receive(repository, sizes, cut, FILES)
    assert stored(repository) == dict(FILES)
    ended = [entry for entry in entries(repository) if isinstance(entry, index.Closed)]
    assert [entry.file for entry in ended] == [name for name, _data in FILES[:-1]]
    for entry, (_name, data) in zip(ended, FILES, strict=False):
        gtids = union(each.gtid.as_set() for each in samples.whole(data) if each.gtid)
        assert (entry.size, entry.gtids) == (len(data), gtids)
        assert entry.previous == previous(entry.file)
    archive = Archive(repository)
    assert archive.durable == executed()
    archive.close()


@pytest.mark.parametrize("codec", [FileCodec(KEY), FileCodec(None, compress=True), FileCodec(KEY, compress=True)])
def test_compressed_and_encrypted_archive_has_same_content(tmp_path: Path, codec: FileCodec) -> None:
    repository = Repository.open(str(tmp_path / "r"), "ledger", create=True)
    for cut in (3000, 9000, 9500, None):
        receive(repository, random.Random(7), cut, FILES, codec)
        if codec.key:
            for path in Path(repository.stream).glob("0*/*"):
                assert b"binlog" not in path.read_bytes() and path.name.endswith(".enc"), "stored in clear text"
    assert stored(repository, codec.key) == dict(FILES)
    ended = [entry for entry in entries(repository) if isinstance(entry, index.Closed)]
    assert [entry.file for entry in ended] == [name for name, _data in FILES[:-1]]
    for entry in ended:
        found = (Path(repository.stream) / entry.epoch / entry.stored).read_bytes()
        assert hashlib.sha256(found).hexdigest() == entry.stored_sha256


@pytest.mark.parametrize("codec", [PLAIN, FileCodec(KEY, compress=True)])
@pytest.mark.parametrize("large", [50, 1 << 20])
def test_open_archive_resumes_after_each_interruption(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, codec: FileCodec, large: int
) -> None:
    """Includes interruptions inside large events that are already partly written."""
    monkeypatch.setattr(copier_module, "_LARGE", large)
    repository = Repository.open(str(tmp_path / "r"), "ledger", create=True)
    archive, sizes = Archive(repository, codec), random.Random(11)
    for cut in [*(sizes.randrange(9000) for _time in range(60)), None]:
        receive(repository, sizes, cut, FILES, codec, archive)
    assert archive.durable == executed()
    archive.close()
    assert stored(repository, codec.key) == dict(FILES)


def test_full_disk_loses_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A failed write is reported, and the data is received again once there is space."""
    repository, written, room = Repository.open(str(tmp_path / "r"), "ledger", create=True), os.pwrite, [3000]

    def write(handle: int, data: bytes, offset: int) -> int:
        if not room[0]:
            raise OSError(errno.ENOSPC, "No space left on device")
        done = written(handle, data[: room[0]], offset)
        room[0] -= done
        return done

    monkeypatch.setattr(os, "pwrite", write)
    for more in (2000, 1 << 30):
        with pytest.raises(HaError) as caught:
            receive(repository, random.Random(1), None, FILES)
        assert caught.value.code == "archive_unwritable" and "No space left" in caught.value.message
        room[0] = more
    receive(repository, random.Random(1), None, FILES)
    assert stored(repository) == dict(FILES)


def test_partial_transaction_lost_by_source_is_discarded(tmp_path: Path) -> None:
    """The source crashed before it synced, and continues with its next file."""
    (name, data), (following, _data) = FILES[:2]
    repository = Repository.open(str(tmp_path / "r"), "ledger", create=True)
    archive = Archive(repository)
    archive.prepare(plan.NewEpoch(index.START, name), UUID, "9.7.4")
    copier, sent = Copier(archive), bytearray(fake_source.sent(FILES[:1], name, 4))
    ends = [each.end for each in samples.whole(data)]
    copier.feed(sent, len(sent) - 200)
    copier.flush()
    archive.pause(whole=copier.between_events)
    assert archive.known.size not in ends, "the partial transaction is discarded"
    archive.prepare(plan.Resume(following, 4), UUID, "9.7.4")
    archive.begin(following)
    archive.close()
    (closed_file,) = (entry for entry in entries(repository) if isinstance(entry, index.Closed))
    assert closed_file.size in ends


def test_large_event_is_not_trusted_before_its_checksum(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A bit flips in transit and the connection breaks inside the event; the source has not diverged."""
    monkeypatch.setattr(copier_module, "_LARGE", 50)
    repository = Repository.open(str(tmp_path / "r"), "ledger", create=True)
    archive = Archive(repository)
    archive.prepare(plan.NewEpoch(index.START, FILES[0][0]), UUID, "9.7.4")
    data = bytearray(fake_source.sent(FILES[:1], FILES[0][0], 4))
    copier, fed = Copier(archive), 0
    for end in range(3000, len(data)):
        fed += copier.feed(data[fed:end], end - fed)
        if not copier.between_events:
            break
    data[fed] ^= 4
    assert copier.feed(data[fed : fed + 1], 1) == 1
    assert not copier.between_events
    archive.pause(whole=copier.between_events)
    receive(repository, random.Random(1), None, FILES, kept=archive)
    archive.close()
    assert stored(repository) == dict(FILES)


def test_multi_packet_event_is_archived_unchanged(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Uses limits of a few bytes instead of megabytes for packets and large events."""
    monkeypatch.setattr(fake_source, "LARGEST", 130)
    monkeypatch.setattr(copier_module.protocol, "LARGEST", 130)
    monkeypatch.setattr(copier_module, "_LARGE", 50)
    repository = Repository.open(str(tmp_path / "r"), "ledger", create=True)
    files = [file for file in FILES if file[0] != "binlog.000002"][:1]
    receive(repository, random.Random(1), None, files)
    assert stored(repository) == dict(files)


@pytest.mark.parametrize("offset", [200, 900, 2000, 4000])
def test_bit_flipped_in_transit_is_not_archived(tmp_path: Path, offset: int) -> None:
    repository = Repository.open(str(tmp_path / "r"), "ledger", create=True)
    archive = Archive(repository)
    archive.prepare(plan.NewEpoch(index.START, FILES[0][0]), UUID, "9.7.4")
    data = bytearray(fake_source.sent(FILES[:1], FILES[0][0], 4))
    data[offset] ^= 4
    copier = Copier(archive)
    with pytest.raises(HaError) as caught:
        copier.feed(data, len(data))
        raise AssertionError("the flipped bit was not detected")
    assert caught.value.code in ("stream_damaged", "stream_discontinuous", "binlog_event_malformed")
    copier.flush()
    archive.close()
    kept = stored(repository).get(FILES[0][0], b"")
    assert FILES[0][1].startswith(kept)
    receive(repository, random.Random(1), None, FILES)
    assert stored(repository) == dict(FILES)


def test_different_binlog_with_same_file_names_is_detected(tmp_path: Path) -> None:
    repository = Repository.open(str(tmp_path / "r"), "ledger", create=True)
    receive(repository, random.Random(1), 4000, FILES[:1])
    other = bytearray(FILES[0][1])
    before = Archive(repository)
    begins = before.known.begins
    before.close()
    other[begins + 30] ^= 1
    archive = Archive(repository)
    position = archive.prepare(plan.Resume(FILES[0][0], begins), UUID, "9.7.4")
    with pytest.raises(HaError) as caught:
        archive.begin(FILES[0][0])
        archive.write(other[position:])
    assert caught.value.code == "stream_diverged"
    archive.close()


def test_binlog_reset_while_connected_is_detected(tmp_path: Path) -> None:
    """The connection stays up, and the next file does not begin where the last one ended."""
    repository = Repository.open(str(tmp_path / "r"), "ledger", create=True)
    after_reset = [FILES[2], ("binlog.000005", FILES[0][1])]
    with pytest.raises(HaError) as caught:
        receive(repository, random.Random(1), None, after_reset)
    assert caught.value.code == "stream_diverged"
    assert stored(repository) == {FILES[2][0]: FILES[2][1]}


def test_reused_gtids_do_not_count_as_archived(tmp_path: Path) -> None:
    repository = Repository.open(str(tmp_path / "r"), "ledger", create=True)
    receive(repository, random.Random(1), None, FILES[:2])
    archive = Archive(repository)
    had = archive.durable
    alone = GtidSet.parse(f"{UUID}:12")
    archive.prepare(plan.NewEpoch(index.FAILOVER, "binlog.000001", alone=alone), OTHER, "9.7.4")
    assert archive.durable == had - alone
    archive.prepare(plan.NewEpoch(index.RESET, "binlog.000001"), OTHER, "9.7.4")
    assert not archive.durable
    archive.close()


# --- the plan --------------------------------------------------------------------------------------------------------
LOG = tuple(plan.LogFile(f"binlog.{number:06}", 1000) for number in range(3, 9))


def had(most: int, uuid: str = UUID) -> GtidSet:
    return GtidSet.parse(f"{uuid}:1-{most}") if most else EMPTY


def before(file: str) -> GtidSet:
    """Return the Previous_gtids of a file, with ten transactions per file."""
    return had(10 * (int(file[-1]) - 1))


def of(uuid: str = UUID, most: int = 80) -> plan.Source:
    return plan.Source("db1", uuid, "8.4.2", "ON", had(most), LOG)


OTHER = "aaaaaaaa-0000-0000-0000-000000000001"


@pytest.mark.parametrize(
    ("known", "found", "expected"),
    [
        (plan.ArchivePosition(), of(), plan.NewEpoch(index.START, "binlog.000008")),
        # Interrupted before anything arrived of the first file, or of the first one after a gap.
        (plan.ArchivePosition(UUID), of(), plan.Resume("binlog.000008", 4)),
        (plan.ArchivePosition(UUID), of(OTHER), plan.NewEpoch(index.START, "binlog.000008")),
        (plan.ArchivePosition(UUID, had=had(20)), of(), plan.Resume("binlog.000003", 4)),
        (plan.ArchivePosition(UUID, "binlog.000005", 700, 400, had=had(45)), of(), plan.Resume("binlog.000005", 400)),
        (plan.ArchivePosition(UUID, "binlog.000005", 700, 1 << 33, had=had(45)), of(), plan.Resume("binlog.000005", 4)),
        (plan.ArchivePosition(UUID, "binlog.000005", 1000, 0, True, had(50)), of(), plan.Resume("binlog.000006", 4)),
        (plan.ArchivePosition(UUID, "binlog.000008", 1000, 0, True, had(80)), of(), plan.Wait()),
        # Elected by its group with a backlog: what it has yet to apply is not unacknowledged.
        (plan.ArchivePosition(UUID, had=had(90)), dataclasses.replace(of(OTHER), received=had(90)), plan.Wait()),
        # Purged after it was archived; and purged before.
        (plan.ArchivePosition(UUID, "binlog.000002", 1000, 0, True, had(20)), of(), plan.Resume("binlog.000003", 4)),
        (
            plan.ArchivePosition(UUID, "binlog.000001", 700, 400, had=had(5)),
            of(),
            plan.NewEpoch(index.GAP, "binlog.000003", had(20) - had(5)),
        ),
        # Another primary: it has everything, it lacks something, it has purged too much.
        (
            plan.ArchivePosition(UUID, "binlog.000050", 700, 400, had=had(45)),
            of(OTHER),
            plan.NewEpoch(index.FAILOVER, "binlog.000005"),
        ),
        (
            plan.ArchivePosition(UUID, "binlog.000050", 700, 400, had=had(82)),
            of(OTHER),
            plan.NewEpoch(index.FAILOVER, "binlog.000008", alone=had(82) - had(80)),
        ),
        (
            plan.ArchivePosition(UUID, "binlog.000050", 700, 400, had=had(15)),
            of(OTHER),
            plan.NewEpoch(index.GAP, "binlog.000003", had(20) - had(15)),
        ),
        # The same server with a binlog that was reset or truncated.
        (
            plan.ArchivePosition(UUID, "binlog.000005", 2000, 400, had=had(90)),
            of(),
            plan.NewEpoch(index.RESET, "binlog.000003", alone=had(90) - had(80)),
        ),
    ],
)
def test_decision_for_archive_position_and_source(
    known: plan.ArchivePosition, found: plan.Source, expected: plan.Decision
) -> None:
    assert plan.decide(known, found, before) == expected


@pytest.mark.parametrize(("received", "reason"), [(50, index.FAILOVER), (45, index.GAP)])
def test_cloned_transactions_are_in_no_binlog_file(received: int, reason: str) -> None:
    cloned = plan.Source("db2", OTHER, "8.4.2", "ON", had(80), (plan.LogFile("binlog.000001", 900),), had(50))
    found = plan.decide(
        plan.ArchivePosition(UUID, "binlog.000050", 700, 400, had=had(received)), cloned, lambda _file: EMPTY
    )
    assert found == plan.NewEpoch(reason, "binlog.000001", had(50) - had(received), unlogged=had(50))


def test_source_without_gtids_is_refused() -> None:
    refused = plan.decide(plan.ArchivePosition(), plan.Source("db1", UUID, "8.4.2", "OFF", EMPTY, ()), before)
    assert isinstance(refused, plan.Refusal) and refused.codes == ("gtid_mode_off", "binlog_off")


def test_partial_transaction_is_truncated_after_crash() -> None:
    found = read([samples.content("torn")])
    assert found.size == 824 and found.broken is not None


@pytest.mark.parametrize("name", samples.SERIES)
def test_file_is_scanned_in_chunks_of_any_size(name: str) -> None:
    data = samples.content(name)
    expected = read([data])
    assert (expected.size, expected.broken) == (len(data), None)
    assert expected.gtids == union(each.gtid.as_set() for each in samples.whole(data) if each.gtid)
    for size in (1, 7, 100):
        assert read([data[at : at + size] for at in range(0, len(data), size)]) == expected
