# SPDX-License-Identifier: GPL-3.0-or-later
"""Objects that were added to the remote neither hide nor replace a backup, and a restore verifies signatures."""

from __future__ import annotations

import dataclasses
import hashlib
import json

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import index, index_file, manifest, signature
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.coverage import ArchivedBinlog
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.file_codec import FileCodec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.keyring import key_id
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite import increments, names
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.bring import RepositoryDownload
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.copy import OffsiteCopy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.download_plan import newest_backup
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.follow import BinlogUpload
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.record import Record
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.remote_contents import Trust
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository_reader import read
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Refusal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.authenticity import unauthenticated_parts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.plan import (
    REDO,
    HostFacts,
    RestorePlan,
    RestoreSpec,
    decide,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.target import Moment, Newest

from .fake_remote import Shelf, lies_in, small, written
from .test_timeline_start import KEY, archived

INDEX = "stream/index.jsonl"
TRUST = Trust({key_id(KEY): signature.public_key(KEY)})
EPOCH = index.Epoch("0009-a", "a", "8.4.2", index.RESET, 1.0)


class Site:
    """A repository and its remote. An earlier release wrote its first backup and its first index lines."""

    def __init__(self, place):
        self.world, self.here, self.new = small(), place / "here", place / "new"
        self.repository, self.remote = written(self.world, self.here), Shelf(place / "there")
        self.fulls = [backup.full.manifest for backup in self.world.backups]
        (self.here / INDEX).unlink()
        index_file.append(self.repository, self.world.entries[:2])
        index_file.append(self.repository, self.world.entries[2:], KEY)
        for full in self.fulls[1:]:
            path = self.here / "full" / full.name / "manifest.json"
            path.write_text(signature.sign_json(KEY, "ledger", signature.MANIFEST, path.read_text()))
            proof = manifest.proof_line(manifest.Proof(1.0, "pass"))
            proof = signature.sign_json(KEY, "ledger", signature.proof_of(full.name), proof)
            (self.here / "full" / manifest.proofs_of(full.name)).write_text(proof)
        self.upload()

    def upload(self):
        return OffsiteCopy(self.repository, self.remote, public_keys=TRUST.public_keys).run()

    def add(self, name, text):
        path = self.remote.place / name
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("x") as file:
            file.write(text)
        return name

    def add_lines(self, path, *lines, at=None):
        at, text = (self.here / path).stat().st_size if at is None else at, "".join(f"{line}\n" for line in lines)
        return self.add(names.segment_name(path, at, at + len(text)), text)

    def next_line(self, entry):
        return index.line(entry, index.digest((self.here / INDEX).read_text().splitlines()[-1]))

    def download(self, trust=TRUST):
        return RepositoryDownload(str(self.new), "ledger", self.remote, trust=trust).run()

    def unauthenticated(self, number):
        contents = read(self.repository)
        full = contents.fulls[number]
        return unauthenticated_parts(
            self.repository, RestorePlan(full.manifest, ArchivedBinlog(contents).path(full)), KEY
        )


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


def test_added_objects_are_reported_and_change_nothing(site):
    newer = dataclasses.replace(site.fulls[-1], name="20300101T000000Z-clone", files=())
    added = {site.add(f"full/{newer.name}/manifest.json", manifest.text(newer))}
    for full in site.fulls:
        added.add(site.add(f"full/{full.name}/manifest.json~2", manifest.text(dataclasses.replace(full, files=()))))
    site.add("repository.json~2", '{"format": 1, "cluster": "other"}')
    site.upload()
    assert set(read(site.repository).offsite.history["conflicts"]) == added
    added |= {
        site.add_lines(INDEX, index.line(dataclasses.replace(EPOCH, version="8" * 9999), ""), at=0),
        site.add_lines(INDEX, site.next_line(EPOCH)),
        site.add_lines(INDEX, "[]", at=1 << 30),
        site.add_lines("full/removed.jsonl", '{"name": []}'),
        site.add_lines(f"full/{manifest.proofs_of(site.fulls[-1].name)}", '{"at": 9, "verdict": "bad"}'),
    }
    found = site.download()
    assert set(found["conflicts"]) == added and found["not_authenticated"] == [site.fulls[0].name]
    assert lies_in(site.new) == lies_in(site.here)


def test_backdated_unsigned_backup_with_recent_transactions_never_precedes_a_signed_one(site):
    last, at = site.world.files[-1].entry, site.fulls[1].started_at - 1
    added = dataclasses.replace(site.fulls[0], name="20200101T000000Z-clone", files=(), data_size=0, finished_at=at)
    site.add(
        f"full/{added.name}/manifest.json", manifest.text(dataclasses.replace(added, gtids=last.previous | last.gtids))
    )
    site.add_lines(f"full/{manifest.proofs_of(added.name)}", '{"at": 9, "verdict": "pass"}', at=0)
    assert added.name in site.download()["not_authenticated"]
    for full in site.fulls:
        (site.new / "full" / manifest.proofs_of(full.name)).unlink(missing_ok=True)
    contents, host = read(Repository.open(str(site.new))), HostFacts("8.4.2", frozenset(), 1 << 50, True)
    assert newest_backup(contents) == [site.fulls[-1].name]
    for spec in map(RestoreSpec, (Newest(), Moment(last.last))):
        assert decide(contents, spec, host).full.name == site.fulls[-1].name
        assert isinstance(decide(contents, spec, dataclasses.replace(host, free=2 * REDO)), Refusal)


def test_added_removals_hide_nothing_even_without_a_key(site):
    file = site.world.files[-2].entry
    site.add_lines(
        "full/removed.jsonl", *(json.dumps({"name": f.name, "at": 1, "start": 1, "end": 1}) for f in site.fulls)
    )
    assert not site.upload()["troubles"]
    site.add_lines(INDEX, site.next_line(index.Removed(file.epoch, file.file, 1.0)))
    site.download(Trust())
    old, new = read(site.repository), read(Repository.open(str(site.new)))
    assert (new.fulls, new.entries, new.absent) == (old.fulls, old.entries, old.absent)


def test_index_that_continues_with_a_missing_key_is_not_cut_short_in_silence(site):
    last, other = site.world.files[-1].entry, bytes(32)
    line = site.next_line(dataclasses.replace(last, file="binlog.000099", stored="binlog.000099.enc"))
    site.add_lines(INDEX, signature.sign_json(other, "ledger", signature.INDEX, line))
    site.add(f"stream/{last.epoch}/binlog.000099.enc", "x")
    with pytest.raises(HaError, match=key_id(other)):
        site.download()
    site.download(dataclasses.replace(TRUST, partial=True))
    assert lies_in(site.new) == lies_in(site.here)


@pytest.mark.parametrize(
    "change",
    [
        {"settings": {"init_file": "x.sql"}},
        {"settings": {"innodb_data_file_path": "../x:12M"}},
        {"encrypted": True},
        {"files": (manifest.File("../x", 1, ""),)},
    ],
)
def test_restore_refuses_a_manifest_that_no_release_writes(tmp_path, change):
    plan = RestorePlan(dataclasses.replace(small().backups[0].full.manifest, **change), ())
    with pytest.raises(HaError, match="stored_damaged"):
        unauthenticated_parts(Repository(str(tmp_path), "ledger"), plan, None)


def test_restore_reports_an_unsigned_backup_and_refuses_changed_metadata(site):
    assert len(site.unauthenticated(0)) == 1 and site.unauthenticated(1) == []
    for path in (site.here / INDEX, site.here / "full" / site.fulls[1].name / "manifest.json"):
        path.write_text('"size": 1'.join(path.read_text().rsplit('"size": ', 1)))
        with pytest.raises(HaError, match=f"{path.name}: its signature is invalid"):
            site.unauthenticated(1)


def test_added_increments_do_not_replace_the_open_file(tmp_path):
    repository, _gtids = archived(tmp_path / "here", FileCodec(KEY, True))
    remote = Shelf(tmp_path / "there")
    OffsiteCopy(repository, remote).run()
    record = Record(repository)
    assert BinlogUpload(repository, remote, record, 60).poll()
    record.close()
    (name,) = remote.listing("open")
    (real,) = increments.parse([name])
    head, _newline, data = (remote.place / name).read_bytes().partition(b"\n")
    other = bytes(len(data) + 1)
    longer = increments.Prefix.of(len(other), hashlib.sha256(other).hexdigest())
    for text, change in (
        (head + b"\n" + other, {"after": longer}),
        (head + b"\n" + data, {"transactions": 99999}),
        (head.replace(b'"position": ', b'"position": 1') + b"\n", {"before": real.after}),
        (head.replace(b".part.enc", b".part") + b"\n", {"before": real.after}),
    ):
        added = dataclasses.replace(real, checksum=hashlib.sha256(text).hexdigest()[:32], **change)
        (remote.place / added.name(name.rpartition("/")[0])).write_bytes(text)
    assert len(RepositoryDownload(str(tmp_path / "new"), "ledger", remote, trust=TRUST).run()["missing"]) == 4
    assert lies_in(tmp_path / "new") == lies_in(tmp_path / "here")
