# SPDX-License-Identifier: GPL-3.0-or-later
"""Off-site copies in an S3 store: interrupted, resumed, damaged, and downloaded without the original host."""

from __future__ import annotations

import base64
import contextlib
import dataclasses
import json
import math
import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import s3
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import index, manifest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.catalogue import catalogue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.file_codec import read_chunks
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite import bring, copy, fetch_files, follow
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.remote import Rclone
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.programs import environment
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository_reader import read
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream import contents
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.verify import verify
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.services.fault_points import VARIABLE
from test_binlog_stream import ACCOUNT, PASSWORD, USER, executed, until_has, writing
from waiting import eventually

from harness.streaming import Service
from tests import prerequisites
from tests.unit.backup.fake_remote import lies_in, small, written
from tests.unit.backup.world import World


class Host:
    """A backup host that uploads through a write-once account."""

    def __init__(self, place: Path, account: s3.Account, directory: Path, cluster: str = "ledger", **more: Any) -> None:
        self.directory = directory
        self.account = account
        self._asked = place / "asked"
        # Record every rclone command line.
        program = place / "rclone"
        program.write_text(f'#!/bin/sh\nprintf "%s\\n" "$*" >>{self._asked}\nexec {s3.client()} "$@"\n')
        program.chmod(0o755)
        given = {"cluster": cluster, "directory": str(directory), "remote": "offsite:bucket/ledger"}
        given |= {"rclone_config": str(s3.configuration(account, place / "rclone.conf")), "rclone": str(program)}
        self._config = place / f"{directory.name}.json"
        self._config.write_text(json.dumps({**given, **more}))
        self._config.chmod(0o600)

    def run(self, module: Any, *arguments: str, fault: str = "", tries: int = 2) -> tuple[int, Any]:
        """:returns: the exit status, and the result or the error output."""
        environment = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path), VARIABLE: fault}
        environment |= {"RCLONE_RETRIES": str(tries), "RCLONE_LOW_LEVEL_RETRIES": str(tries)} if tries else {}
        command = [sys.executable, "-m", module.__name__, "--config", str(self._config), *arguments]
        done = subprocess.run(command, capture_output=True, text=True, env=environment, timeout=300, check=False)
        assert s3.SECRET not in done.stdout + done.stderr + self._asked.read_text()
        return done.returncode, json.loads(done.stdout) if done.stdout else done.stderr

    @contextlib.contextmanager
    def following(self) -> Iterator[subprocess.Popen[bytes]]:
        """Run the service that uploads the binlog."""
        command = [sys.executable, "-m", follow.__name__, "--config", str(self._config)]
        with subprocess.Popen(command, env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}) as process:
            try:
                yield process
            finally:
                process.kill()

    def rpo(self) -> float:
        """Return the off-site RPO that the catalogue shows."""
        offsite = catalogue(read(Repository.open(str(self.directory))), 1.0, time.time()).offsite
        return math.inf if offsite is None or offsite.rpo_s is None else offsite.rpo_s

    def worst_rpo(self, seconds: float) -> float:
        found, until = 0.0, time.monotonic() + seconds
        while time.monotonic() < until:
            found = max(found, self.rpo())
            time.sleep(0.1)
        return found


@pytest.fixture
def account(tmp_path: Path) -> Iterator[s3.Account]:
    with s3.store(tmp_path / "store") as found:
        yield found


@pytest.fixture
def world() -> World:
    return small()


@pytest.fixture
def host(world: World, account: s3.Account, tmp_path: Path) -> Host:
    written(world, tmp_path / "here")
    return Host(tmp_path, account, tmp_path / "here")


def _add_a_large_file(directory: Path, world: World) -> None:
    """Add a file that is uploaded in parts, and whose interrupted download is resumed."""
    full = world.backups[-1].full.manifest
    path = directory / "full" / full.name / "data" / "large.ibd"
    path.write_bytes(os.urandom(1 << 20) * ((fetch_files.LARGE >> 20) + 4))
    file = manifest.File("data/large.ibd", path.stat().st_size, fetch_files.digest(str(path)))
    made = manifest.text(dataclasses.replace(full, files=(*full.files, file)))
    (path.parents[1] / "manifest.json").write_text(made)


@pytest.mark.long
def test_interrupted_upload_and_download_resume(host: Host, account: s3.Account, world: World, tmp_path: Path) -> None:
    _add_a_large_file(host.directory, world)
    for fault in ("offsite:put", "offsite:there"):
        assert host.run(copy, fault=fault)[0] == -9
    account.cut = 100 << 20
    code, said = host.run(copy, tries=1)
    assert code == 1 and "[offsite_failed]" in said
    account.cut = 1 << 60
    code, found = host.run(copy)
    assert (code, found["behind"], found["troubles"]) == (0, 0, [])
    assert account.refused == [] and len(set(account.written)) == len(account.written)
    assert host.run(copy)[1]["copied"] == 0

    new = Host(tmp_path, account, tmp_path / "new")
    assert new.run(bring, fault="offsite:came")[0] == -9
    assert not (new.directory / "repository.json").exists()
    code, found = new.run(bring)
    assert (code, found["missing"], found["changed"]) == (0, {}, True)
    assert lies_in(new.directory) == lies_in(host.directory)
    assert new.run(copy)[1]["copied"] == 0 and account.refused == []


def test_corrupted_remote_byte_is_detected(host: Host, account: s3.Account, world: World, tmp_path: Path) -> None:
    """Both on upload and on download."""
    code, said = host.run(copy)
    assert code == 0, said
    file = world.files[0].entry
    path = tmp_path / "store" / "bucket" / "ledger" / "stream" / file.epoch / file.stored
    data = path.read_bytes()
    path.write_bytes(bytes([data[0] ^ 1]) + data[1:])
    code, found = Host(tmp_path, account, tmp_path / "new").run(bring)
    assert (code, found["missing"]) == (0, {f"stream/{file.epoch}/{file.stored}": "it is damaged on the remote"})
    # A host without a record of the remote reads every file back.
    (host.directory / "offsite" / "read.jsonl").unlink()
    code, found = host.run(copy)
    assert code == 1 and [file.stored in trouble for trouble in found["troubles"]] == [True] and found["copied"] == 1
    assert account.refused == []
    code, found = Host(tmp_path, account, tmp_path / "newer").run(bring)
    assert (code, found["missing"]) == (0, {})
    assert lies_in(tmp_path / "newer") == lies_in(host.directory)


def test_write_once_account_refuses_and_records_overwrites(host: Host, account: s3.Account) -> None:
    """Shows that the proxy's check can fail."""
    code, said = host.run(copy)
    assert code == 0, said
    name = next(path for path in account.written if path.endswith("repository.json"))
    over = [s3.client(), f"--config={host.directory.parent / 'rclone.conf'}", "--retries=1", "--ignore-times", "copyto"]
    over += [str(host.directory / "repository.json"), f"offsite:{name.lstrip('/')}"]
    assert subprocess.run(over, capture_output=True, check=False, env=environment()).returncode != 0
    assert account.refused


def test_archiver_resumes_after_download_to_new_host(lossless: Any, account: s3.Account, tmp_path: Path) -> None:
    """The backup host is lost, and a new one has only the remote."""
    primary = lossless.servers[0]
    primary.sql(*ACCOUNT)
    (tmp_path / "old").mkdir()
    (tmp_path / "new").mkdir()
    ca = str(lossless.farm.files / "ca.pem")
    sources = [("s1", primary.address, 3306)]
    with writing(primary), Service(tmp_path / "old", sources, USER, PASSWORD, ca=ca, compress=True) as service:
        for _file in range(3):
            primary.sql("FLUSH BINARY LOGS")
            until_has(service, primary)
    old = Host(tmp_path, account, tmp_path / "old" / "repository", "scratch")
    code, found = old.run(copy)
    assert (code, found["behind"]) == (0, 0)
    assert Host(tmp_path, account, tmp_path / "new" / "repository", "scratch").run(bring)[0] == 0
    with writing(primary), Service(tmp_path / "new", sources, USER, PASSWORD, ca=ca, compress=True) as service:
        primary.sql("FLUSH BINARY LOGS")
        until_has(service, primary)
    assert [each["reason"] for each in service.entries("epoch")] == [index.START], "no new epoch and no gap"
    assert verify(Repository.open(str(tmp_path / "new" / "repository"))).problems == ()


RPO = 15


def _pretend_full_backup(directory: Path, gtids: str) -> None:
    """Add the manifest of a backup with these transactions: without one, nothing counts as restorable."""
    made = dataclasses.replace(small().backups[0].full.manifest, cluster="scratch", files=())
    made = dataclasses.replace(made, gtids=GtidSet.parse(gtids), started_at=time.time(), finished_at=time.time())
    (directory / "full" / made.name).mkdir()
    (directory / "full" / made.name / "manifest.json").write_text(manifest.text(made))


@pytest.mark.long
@pytest.mark.timeout(220)
@pytest.mark.parametrize("encrypted", [False, True])
def test_open_file_is_off_site_within_the_rpo(
    lossless: Any, account: s3.Account, tmp_path: Path, encrypted: bool
) -> None:
    """Quiet, under writes and across a crash of the archiver. Then the host is lost, and a new one continues."""
    primary, key = lossless.servers[0], os.urandom(32)
    primary.sql(*ACCOUNT)
    for name in ("old", "new"):
        (tmp_path / name).mkdir()
    (tmp_path / "key").write_bytes(base64.b64encode(key))
    (tmp_path / "key").chmod(0o600)
    options = {"ca": str(lossless.farm.files / "ca.pem"), "key_file": str(tmp_path / "key") if encrypted else ""}
    archiver = ([("s1", primary.address, 3306)], USER, PASSWORD)
    old = Host(tmp_path, account, tmp_path / "old" / "repository", "scratch", rpo=RPO)
    with Service(tmp_path / "old", *archiver, compress=True, **options) as service:
        with writing(primary):
            eventually(lambda: service.durable)
        until_has(service, primary)
        _pretend_full_backup(old.directory, executed(primary))
        assert old.run(copy)[0] == 0
        with old.following():
            eventually(lambda: old.rpo() < RPO)
            quiet = old.worst_rpo(RPO + 2)
            with writing(primary):
                busy = old.worst_rpo(RPO + 2)
            for _crash in range(2):
                service.end(signal.SIGKILL)
                service.start()
                primary.sql("INSERT INTO app.t (text) VALUES ('in the open file')")
                acknowledged, at = executed(primary), time.time()
                eventually(lambda at=at: time.time() - old.rpo() > at)
        print(f"off-site RPO with a limit of {RPO} s: {quiet:.1f} s quiet, {busy:.1f} s under writes")
        assert max(quiet, busy) < RPO
        primary.sql("INSERT INTO app.t (text) VALUES ('not uploaded')")
        eventually(lambda: old.rpo() > RPO / 2)

    new = Host(tmp_path, account, tmp_path / "new" / "repository", "scratch", rpo=RPO)
    code, found = new.run(bring)
    assert (code, found["missing"]) == (0, {})
    (part,) = new.directory.glob("stream/*/*.part*")
    has = contents.read(read_chunks(str(part), key, unfinished=True))
    assert has.previous is not None and has.gtids and has.previous | has.gtids == GtidSet.parse(acknowledged)
    assert (b"in the open file" in part.read_bytes()) != encrypted
    with Service(tmp_path / "new", *archiver, compress=True, **options) as service, new.following():
        primary.sql("FLUSH BINARY LOGS", "INSERT INTO app.t (text) VALUES ('on the new host')")
        at = time.time()
        eventually(lambda: time.time() - new.rpo() > at)
    assert [each["reason"] for each in service.entries("epoch")] == [index.START], "no new epoch and no gap"
    assert verify(Repository.open(str(new.directory)), key).problems == () and account.refused == []


@pytest.mark.timeout(120)
def test_unreachable_store_fails_fast(tmp_path: Path) -> None:
    with socket.socket() as nobody:
        nobody.bind(("127.0.0.1", 0))
        config = tmp_path / "rclone.conf"
        config.write_text(
            f"[gone]\ntype = s3\nprovider = Other\nendpoint = http://127.0.0.1:{nobody.getsockname()[1]}\n"
            "access_key_id = test\nsecret_access_key = test\n"
        )
        with pytest.raises(HaError, match="refused"):
            Rclone(prerequisites.s3_server(), str(config), "gone:bucket").listing()
