# SPDX-License-Identifier: GPL-3.0-or-later
"""Stored files are read back byte for byte, and any damage is reported with its offset."""

from __future__ import annotations

import base64
import hashlib
import os
import random
import subprocess
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import file_codec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.file_codec import (
    FileCodec,
    Writer,
    name_suffixes,
    read_chunks,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from hypothesis import given, settings
from hypothesis import strategies as st

KEY = bytes(range(32))
SEALINGS = (FileCodec(), FileCodec(compress=True), FileCodec(key=KEY), FileCodec(key=KEY, compress=True))
every = pytest.mark.parametrize("codec", SEALINGS, ids=[name_suffixes(each) or "plain" for each in SEALINGS])
encrypted = pytest.mark.parametrize("codec", SEALINGS[2:], ids=[name_suffixes(each) for each in SEALINGS[2:]])


def some(size: int, seed: int = 0) -> bytes:
    """Return data of which half is compressible."""
    return random.Random(seed).randbytes(size // 2) + (b"ab" * size)[: size - size // 2]


def write(place: Path, codec: FileCodec, *parts: bytes | None) -> tuple[str, Writer]:
    """Write the parts to a file; None flushes."""
    path = str(place / f"file{name_suffixes(codec)}")
    handle = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
    writer = Writer(handle, codec)
    for part in parts:
        if part is None:
            writer.flush()
        else:
            writer.write(part)
    writer.close()
    os.close(handle)
    return path, writer


def read(path: str, key: bytes | None = KEY, **how: Any) -> bytes:
    return b"".join(read_chunks(path, key, **how))


@every
@pytest.mark.parametrize(
    "size", [0, 1, file_codec.FRAME - 1, file_codec.FRAME, file_codec.FRAME + 1, 3 * file_codec.FRAME + 7]
)
def test_round_trip(tmp_path: Path, codec: FileCodec, size: int) -> None:
    data = some(size)
    path, writer = write(tmp_path, codec, data)
    found = list(read_chunks(path, KEY))
    assert b"".join(found) == data and all(0 < len(piece) <= file_codec.FRAME for piece in found)
    assert (writer.size, writer.sha256) == (size, hashlib.sha256(data).hexdigest())
    stored_bytes = Path(path).read_bytes()
    assert (writer.stored_size, writer.stored_sha256) == (len(stored_bytes), hashlib.sha256(stored_bytes).hexdigest())


@every
@settings(max_examples=30, deadline=None)
@given(parts=st.lists(st.one_of(st.none(), st.binary(max_size=3000))))
def test_round_trip_in_parts_of_any_size(tmp_path_factory: Any, codec: FileCodec, parts: list[bytes | None]) -> None:
    path, _writer = write(tmp_path_factory.mktemp("parts"), codec, *parts)
    assert read(path) == b"".join(part for part in parts if part)


def test_zstd_program_reads_compressed_file(tmp_path: Path) -> None:
    for parts in ((), (some(2_500_000),), (b"one", None, b"two")):
        path, _writer = write(tmp_path, SEALINGS[1], *parts)
        told = subprocess.run(["zstd", "-dc", path], capture_output=True, check=True)
        assert told.stdout == b"".join(part for part in parts if part)


def test_large_frame_from_zstd_program_is_read_in_chunks(tmp_path: Path) -> None:
    data = some(5_000_000)
    (tmp_path / "plain").write_bytes(data)
    subprocess.run(["zstd", "-q", tmp_path / "plain"], check=True)
    found = list(read_chunks(str(tmp_path / "plain.zst")))
    assert b"".join(found) == data and max(map(len, found)) <= file_codec.FRAME


@every
def test_flushed_data_survives_crash(tmp_path: Path, codec: FileCodec) -> None:
    """The writer was never closed, and its last frame is torn."""
    path = str(tmp_path / f"file{name_suffixes(codec)}")
    handle = os.open(path, os.O_WRONLY | os.O_CREAT, 0o600)
    writer = Writer(handle, codec)
    writer.write(some(1_500_000))
    writer.flush()
    whole = writer.stored_size
    writer.write(b"later")
    writer.flush()
    os.close(handle)
    assert read(path, unfinished=True) == some(1_500_000) + b"later"
    if codec != FileCodec():
        os.truncate(path, writer.stored_size - 2)
        assert read(path, unfinished=True) == some(1_500_000)
        with pytest.raises(HaError) as caught:
            read(path)
        assert (caught.value.code, caught.value.evidence["offset"]) == ("stored_damaged", whole)
        # After a power loss: the file has its length, but the data was never written.
        with open(path, "r+b") as file:
            file.seek(whole)
            file.write(b"\0" * 40)
        assert read(path, unfinished=True) == some(1_500_000)


@pytest.mark.parametrize("codec", SEALINGS[1:], ids=[name_suffixes(each) for each in SEALINGS[1:]])
@settings(max_examples=150, deadline=None)
@given(data=st.data())
def test_any_flipped_bit_is_reported_with_offset(tmp_path_factory: Any, codec: FileCodec, data: Any) -> None:
    path, _writer = write(tmp_path_factory.mktemp("flip"), codec, some(300), None, some(200, 1), None, some(50, 2))
    stored_bytes = bytearray(Path(path).read_bytes())
    place, bit = data.draw(st.integers(0, len(stored_bytes) - 1)), data.draw(st.integers(0, 7))
    stored_bytes[place] ^= 1 << bit
    Path(path).write_bytes(stored_bytes)
    try:
        found = read(path)
    except HaError as error:
        assert error.code == "stored_damaged" and error.evidence["offset"] <= place
        assert path in error.message and str(error.evidence["offset"]) in error.message
    else:
        # One bit of the zstd header is unused.
        assert codec.key is None and found == some(300) + some(200, 1) + some(50, 2)


def frames(stored_bytes: bytes) -> list[bytes]:
    """Split an encrypted file into its header and frames."""
    found, at = [stored_bytes[: file_codec._HEADER.size]], file_codec._HEADER.size
    while at < len(stored_bytes):
        size = 4 + (int.from_bytes(stored_bytes[at : at + 4], "big") & 0x7FFFFFFF)
        found.append(stored_bytes[at : at + size])
        at += size
    return found


@encrypted
def test_missing_moved_or_foreign_frame_is_detected(tmp_path: Path, codec: FileCodec) -> None:
    parts = (b"one", None, b"two", None, b"three", None, b"four")
    path, _writer = write(tmp_path, codec, *parts)
    header, one, two, three, four = frames(Path(path).read_bytes())
    write(tmp_path, codec, *parts)
    other = frames(Path(path).read_bytes())
    for changed, place in (
        ((header, two, three, four), 0),
        ((header, one, three, four), 1),
        ((header, one, two, three), 3),
        ((header, one, two), 2),
        ((header, two, one, three, four), 0),
        ((header, one, one, two, three, four), 1),
        ((header, one, other[2], three, four), 1),
        ((other[0], one, two, three, four), 0),
        ((header, one, two, three, four, four), 4),
        ((header,), 0),
    ):
        Path(path).write_bytes(b"".join(changed))
        with pytest.raises(HaError) as caught:
            read(path)
        assert caught.value.code == "stored_damaged"
        assert caught.value.evidence["offset"] == sum(map(len, changed[: place + 1]))
    Path(path).write_bytes(b"".join((header, one, two, three, four)))
    assert read(path) == b"onetwothreefour"


@encrypted
def test_missing_or_wrong_key_is_reported(tmp_path: Path, codec: FileCodec) -> None:
    path, _writer = write(tmp_path, codec, b"x")
    for key, code in ((None, "stored_key_missing"), (bytes(32), "stored_key_wrong")):
        with pytest.raises(HaError) as caught:
            read(path, key)
        assert caught.value.code == code and path in caught.value.message
    assert b"x" * 9 not in Path(write(tmp_path, codec, b"x" * 99)[0]).read_bytes()


@every
def test_full_disk_loses_no_data(tmp_path: Path, codec: FileCodec, monkeypatch: pytest.MonkeyPatch) -> None:
    """Part of a frame is written before the disk is full. Later there is space again."""
    path = str(tmp_path / f"file{name_suffixes(codec)}")
    handle = os.open(path, os.O_WRONLY | os.O_CREAT, 0o600)
    writer, real, room = Writer(handle, codec), os.write, [1_200_000]

    def until_full(to: int, data: Any) -> int:
        if not room[0]:
            raise OSError(28, "No space left on device")
        room[0] -= (taken := real(to, data[: room[0]]))
        return taken

    monkeypatch.setattr(file_codec.os, "write", until_full)
    data = random.Random(5).randbytes(3_000_000)
    with pytest.raises(OSError, match="No space"):
        writer.write(data)
    assert os.stat(path).st_size == writer.stored_size
    assert data.startswith(read(path, unfinished=True))
    with pytest.raises(OSError, match="No space"):
        writer.close()
    room[0] = 10_000_000
    writer.write(b"more")
    writer.flush()
    room[0] = 0
    if codec.key is not None:
        with pytest.raises(OSError, match="No space"):
            writer.close()
    room[0] = 100
    writer.close()
    os.close(handle)
    assert read(path) == data + b"more"
    assert writer.stored_sha256 == hashlib.sha256(Path(path).read_bytes()).hexdigest()


def test_key_is_read_from_private_file(tmp_path: Path) -> None:
    file = tmp_path / "key"
    for text, mode, code in (
        (base64.b64encode(KEY).decode() + "\n", 0o600, ""),
        (base64.b64encode(KEY).decode(), 0o640, "config_not_private"),
        (base64.b64encode(KEY[1:]).decode(), 0o600, "stored_key_invalid"),
        ("no base64", 0o600, "stored_key_invalid"),
    ):
        file.write_text(text)
        file.chmod(mode)
        if code:
            with pytest.raises(HaError) as caught:
                file_codec.read_key(str(file))
            assert caught.value.code == code and text not in str(caught.value)
        else:
            assert file_codec.read_key(str(file)) == KEY
    assert "\\x" not in repr(FileCodec(key=KEY))


def test_missing_library_is_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path, _writer = write(tmp_path, SEALINGS[3], b"x")
    for place, name, value, code in (
        (file_codec.zstd, "zstd", None, "zstd_missing"),
        (file_codec, "HAS_CRYPTOGRAPHY", False, "cryptography_missing"),
    ):
        with monkeypatch.context() as patch:
            patch.setattr(place, name, value)
            for call in (lambda: read(path), lambda: write(tmp_path / "other", SEALINGS[3])):
                (tmp_path / "other").mkdir(exist_ok=True)
                with pytest.raises(HaError) as caught:
                    call()
                assert caught.value.code == code
    with pytest.raises(HaError) as caught:
        read(str(tmp_path / "none"))
    assert caught.value.code == "stored_unreadable"
