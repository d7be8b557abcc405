# SPDX-License-Identifier: GPL-3.0-or-later
"""Installation and rotation of the encryption key: no key is lost, and every file stays readable."""

from __future__ import annotations

import base64
import os
import pickle
import pwd
import random
import re
import shutil
import stat
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import decrypt, key_install, key_usage
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.file_codec import (
    FRAME,
    PLAIN,
    FileCodec,
    key_id_of,
    read_chunks,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.keyring import key_id, read_key
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.archive import Archive
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.verify import verify
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.tests.unit.backup.test_file_codec import write
from ansible_collections.lossless.mysql_ha.tests.unit.backup.test_stream import FILES, executed, receive, stored

A, B, C = (bytes([number]) * 32 for number in (1, 2, 3))
PAGE = Path(__file__).resolve().parents[3] / "docs" / "backup-encryption.md"
as_root = pytest.mark.skipif(os.geteuid() != 0, reason="only root can give a file to another user")


def text(key: bytes) -> str:
    return base64.b64encode(key).decode()


class Host:
    """A repository and the path of its key file."""

    def __init__(self, place: Path, owner: str) -> None:
        self.repository = Repository.open(str(place / "repository"), "ledger", create=True)
        self.key_file, self.owner = place / "keys" / "backup.key", owner

    def install(self, key: bytes = b"", *old: bytes, check_only: bool = False) -> key_install.Report:
        given = text(key), [text(each) for each in old]
        request = key_install.Request(self.repository.directory, str(self.key_file), self.owner, *given)
        return key_install.install(request, check_only=check_only)

    def refusal(self, key: bytes = b"", *old: bytes) -> HaError:
        before = self.files()
        with pytest.raises(HaError) as caught:
            self.install(key, *old)
        assert self.files() == before
        assert not any(text(each) in repr(caught.value.as_result()) for each in (A, B, C))
        return caught.value

    def files(self) -> dict[Path, bytes]:
        return {path: path.read_bytes() for path in self.key_file.parent.rglob("*") if path.is_file()}

    def key(self) -> bytes:
        return read_key(str(self.key_file))

    def archive(self, key: bytes | None, cut: int | None = None) -> None:
        receive(self.repository, random.Random(1), cut, FILES, FileCodec(key, compress=True))

    def full_backup(self, name: str, key: bytes) -> str:
        place = Path(self.repository.full, name, "data")
        place.mkdir(parents=True)
        return write(place, FileCodec(key), name.encode())[0]

    def open_files(self) -> list[Path]:
        return sorted(Path(self.repository.stream).glob("*/*.part*"))


@pytest.fixture
def host(tmp_path: Path) -> Host:
    return Host(tmp_path, pwd.getpwuid(os.geteuid()).pw_name)


@pytest.fixture
def shared_host() -> Iterator[Host]:
    """A host whose keys belong to another user, who cannot enter pytest's directories."""
    with tempfile.TemporaryDirectory() as place:
        os.chmod(place, 0o755)
        yield Host(Path(place), "nobody")


def test_key_is_installed_once_and_not_in_check_mode(host: Host) -> None:
    assert host.install(A, check_only=True).changes and not host.key_file.parent.exists()
    report = host.install(A)
    assert host.key() == A and report.values["key_id"] == key_id(A) and text(A) not in repr(report)
    assert not host.install(A).changes and not host.install().changes
    assert repr(host.key()) == str(host.key()) == f"<key {key_id(A)}>"


@pytest.mark.skipif(not shutil.which("openssl"), reason="the advice uses openssl")
def test_advice_creates_a_first_key_and_cannot_overwrite_it(host: Host) -> None:
    command = re.findall(r"mkdir .*\)", host.refusal().next_step)[0]
    subprocess.run(["sh", "-c", command], check=True)
    created = host.key()
    assert host.install().values["key_id"] == key_id(created)
    assert subprocess.run(["sh", "-c", command], check=False, capture_output=True).returncode
    assert host.key() == created


def test_no_new_key_is_advised_for_an_encrypted_repository(host: Host) -> None:
    host.full_backup("first", A)
    for error, code in ((host.refusal(), "stored_key_missing"), (host.refusal(B), "stored_key_wrong")):
        assert error.code == code and key_id(A) in error.message
        assert "Fetch the key" in error.next_step and "openssl" not in error.next_step


def test_missing_unreadable_and_malformed_key_files_differ_and_none_is_overwritten(tmp_path: Path) -> None:
    (tmp_path / "directory").mkdir()
    for name, content in (("hex", A.hex().encode()), ("raw", b"\xff" * 32), ("empty", b"")):
        (tmp_path / name).write_bytes(content)
        (tmp_path / name).chmod(0o600)
    expected = {"absent": "does not exist", "directory": "cannot be read"}
    for name in ("absent", "directory", "hex", "raw", "empty"):
        with pytest.raises(HaError, match=expected.get(name, "32 bytes in base64")) as caught:
            read_key(str(tmp_path / name))
        assert ">" not in caught.value.next_step and "openssl" not in caught.value.next_step


def test_malformed_key_file_is_kept_when_its_advice_is_followed(host: Host) -> None:
    host.install(A)
    for damaged in ("first", "second"):
        host.key_file.write_text(damaged)
        subprocess.run(["sh", "-c", re.findall(r"mv .*\.invalid", host.refusal(A).next_step)[0]], check=True)
        host.install(A)
    assert host.key() == A and {b"first", b"second"} < set(host.files().values())


def test_malformed_vault_value_is_refused(host: Host) -> None:
    assert "mysql_ha_backup_key is not" in host.refusal(A[1:]).message
    assert "item 2 of" in host.refusal(A, B, C[1:]).message


def test_other_key_is_refused_unless_the_installed_one_is_listed_as_old(host: Host) -> None:
    host.install(A)
    assert host.refusal(B).code == "stored_key_differs"
    host.full_backup("first", A)
    assert host.refusal(B, C).code == "stored_key_differs"


def test_key_installed_by_mistake_gives_way_to_the_right_one_and_is_kept(host: Host) -> None:
    host.install(B)
    host.full_backup("downloaded", A)
    assert host.refusal(B).code == "stored_key_wrong"
    host.install(A)
    assert host.key() == A and f"{text(B)}\n".encode() in host.files().values()


def test_rotation_keeps_everything_readable_and_rewrites_no_finished_file(host: Host) -> None:
    host.install(A)
    early_reader = host.key()
    host.archive(host.key(), len(FILES[0][1]) + 900)
    backup = host.full_backup("first", A)
    finished = {path: path.read_bytes() for path in Path(host.repository.stream).glob("*/*.zst.enc")}
    assert finished and not host.install(A).values["restart_archiver"]
    assert host.install(B, A).values["restart_archiver"]
    # The playbook was killed before it restarted the archiver.
    assert host.install(B, A).values["restart_archiver"]
    host.archive(host.key())
    assert stored(host.repository, host.key()) == stored(host.repository, early_reader) == dict(FILES)
    assert b"".join(read_chunks(backup, pickle.loads(pickle.dumps(host.key())))) == b"first"
    assert verify(host.repository, host.key()).problems == ()
    assert all(path.read_bytes() == content for path, content in finished.items())
    report = host.install(B, A)
    assert not report.changes and not report.warnings and not report.values["restart_archiver"]
    assert [(each["id"], each["binlog_files"], each["full_backups"]) for each in report.values["encryption_keys"]] == [
        (key_id(B), len(FILES) - len(finished), []),
        (key_id(A), len(finished), ["first"]),
    ]
    assert "not in the vault" in host.install(B).warnings[0] and stored(host.repository, host.key()) == dict(FILES)


@pytest.mark.parametrize("step", range(3))
def test_interrupted_rotation_loses_no_key(host: Host, monkeypatch: pytest.MonkeyPatch, step: int) -> None:
    host.install(A)
    backup, steps = host.full_backup("first", A), iter(range(3))

    def reach(_point: str) -> None:
        if next(steps) == step:
            raise KeyboardInterrupt

    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(key_install, "reach", reach)
        host.install(B, A)
    assert b"".join(read_chunks(backup, host.key())) == b"first"
    host.install(B, A)
    assert host.key() == B and b"".join(read_chunks(backup, host.key())) == b"first" and len(host.files()) == 2


def test_unneeded_old_key_is_reported_with_the_off_site_copy_in_mind(host: Host) -> None:
    assert host.install(B, A).values["encryption_keys"][1]["line"].endswith("not needed by this repository")
    Path(host.repository.directory, "offsite").mkdir()
    assert "off-site" in host.install(B, A).values["encryption_keys"][1]["line"]


def test_every_missing_key_is_named(host: Host) -> None:
    paths = [host.full_backup(name, key) for name, key in (("first", A), ("second", B), ("third", C))]
    assert len(host.install(C).warnings) == 2
    with pytest.raises(HaError, match=f"{key_id(A)}.*{key_id(B)}.*stored_key_wrong"):
        key_usage.require_keys(paths, host.key())
    with pytest.raises(HaError, match=f"{key_id(C)}.*stored_key_missing"):
        key_usage.require_keys(paths, None)
    assert not host.install(C, A, B).warnings
    key_usage.require_keys([*paths, "absent.enc"], host.key())


def test_key_of_the_open_binlog_file_is_required(host: Host) -> None:
    host.full_backup("first", A)
    host.archive(B)
    assert host.refusal(A).evidence["missing_keys"] == [key_id(B)]
    with pytest.raises(HaError, match="backup_key_file is not set"):
        key_install.install(key_install.Request(host.repository.directory, "", host.owner), check_only=False)
    before = {path: path.read_bytes() for path in host.open_files()}
    for codec in (PLAIN, FileCodec(A)):
        with pytest.raises(HaError, match=key_id(B)):
            Archive(host.repository, codec)
    assert {path: path.read_bytes() for path in host.open_files()} == before


@pytest.mark.parametrize("interrupted", [False, True])
def test_turning_encryption_on_encrypts_the_open_file(host: Host, interrupted: bool) -> None:
    host.archive(None)
    (plain,) = host.open_files()
    content = plain.read_bytes()
    assert host.install(A).values["restart_archiver"]
    if interrupted:
        Archive(host.repository, FileCodec(A)).close()
        plain.write_bytes(content)
    archive = Archive(host.repository, FileCodec(host.key()))
    archive.close()
    assert archive.durable == executed() and stored(host.repository, A) == dict(FILES)
    assert [key_id_of(str(path)) for path in host.open_files()] == [key_id(A)]


def test_rotation_follows_a_symlink(host: Host, tmp_path: Path) -> None:
    host.install(A)
    target = host.key_file.rename(tmp_path / "elsewhere")
    host.key_file.symlink_to(target)
    backup = host.full_backup("first", A)
    host.install(B, A)
    assert host.key_file.is_symlink() and host.key() == B and b"".join(read_chunks(backup, host.key())) == b"first"


@as_root
def test_key_made_by_root_becomes_readable_for_the_owner(shared_host: Host) -> None:
    host, user = shared_host, pwd.getpwnam("nobody")
    host.key_file.parent.mkdir(mode=0o700)
    host.key_file.write_text(text(A))
    host.key_file.chmod(0o644)
    assert host.install().changes and not host.install().changes
    host.install(B, A)
    for path in host.files():
        subprocess.run(["test", "-r", path], user=user.pw_uid, group=user.pw_gid, extra_groups=[], check=True)
        assert stat.S_IMODE(path.stat().st_mode) == 0o600


@as_root
def test_private_directory_with_other_files_is_not_opened(shared_host: Host) -> None:
    directory = shared_host.key_file.parent
    directory.mkdir(mode=0o700)
    (directory / "other").touch()
    assert shared_host.refusal(A).code == "stored_key_inaccessible"
    assert stat.S_IMODE(directory.stat().st_mode) == 0o700


@pytest.mark.parametrize("compress", [False, True])
def test_documented_script_and_command_decrypt_a_file(host: Host, tmp_path: Path, compress: bool) -> None:
    host.install(B, A)
    data = random.Random(1).randbytes(FRAME + 99)
    path, _writer = write(tmp_path, FileCodec(A, compress), data[:7], None, data[7:])
    (script,) = re.findall(r"```python\n(.*?)```", PAGE.read_text(), re.S)
    old_key = f"{host.key_file}.d/{key_id(A)}.key"

    def run(key_file: str) -> subprocess.CompletedProcess[bytes]:
        return subprocess.run([sys.executable, "-I", "-c", script, key_file, path], capture_output=True, check=False)

    done, by_script, by_command = run(old_key), Path(path.removesuffix(".enc")), tmp_path / "out"
    by_script.write_bytes(done.stdout)
    assert done.returncode == 0 and b"".join(read_chunks(str(by_script))) == data
    assert key_id(A).encode() in run(str(host.key_file)).stderr
    arguments = ["--key-file", str(host.key_file), path, str(by_command)]
    assert decrypt.main(arguments) == 0 and by_command.read_bytes() == data
    assert decrypt.main([*arguments[:-1], str(host.key_file)]) == 1 and host.key() == B
    by_command.unlink()
    os.truncate(path, os.path.getsize(path) - 1)
    assert run(old_key).returncode == 1 and decrypt.main(arguments) == 1 and not by_command.exists()


def test_finished_files_from_before_the_key_are_reported(tmp_path: Path) -> None:
    host = Host(tmp_path, pwd.getpwuid(os.geteuid()).pw_name)
    assert host.install(A).values["unencrypted"] == {"binlog_files": 0, "full_backups": []}
    host.archive(None)
    host.full_backup("encrypted", A)
    for name in ("encrypted", "plain"):
        Path(host.repository.full, name).mkdir(exist_ok=True)
        Path(host.repository.full, name, "manifest.json").touch()
    assert len(host.open_files()) == 1
    assert host.install(A).values["unencrypted"] == {"binlog_files": len(FILES) - 1, "full_backups": ["plain"]}
