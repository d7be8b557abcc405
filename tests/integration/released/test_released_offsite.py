# SPDX-License-Identifier: GPL-3.0-or-later
"""The repository of every release goes off-site and back, is restored, and is authenticated if it is signed."""

from __future__ import annotations

import subprocess

import pytest
import scratch
import test_released_repository as released
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import keyring, signature
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.bring import RepositoryDownload
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.copy import OffsiteCopy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.follow import BinlogUpload
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.record import Record
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.remote_contents import Trust
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from test_released_repository import STORED, run_module

from tests.unit.backup.fake_remote import Shelf

backup_host = released.backup_host
pytestmark = [released.pytestmark, pytest.mark.long, pytest.mark.timeout(400)]
ORDERS = {"1e4ae68": "6 30.00", "2834d3e7": "4 11.00", "02e7e171": "4 13.00", "5925e40b": "4 22.00"}
UNSIGNED = ("1e4ae68", "2834d3e7", "02e7e171")


def test_no_stored_repository_is_left_out():
    stored = STORED.parent.glob("stored-*/backup-repository.tgz")
    assert {each.parent.name.removeprefix("stored-") for each in stored} == set(ORDERS)


@pytest.mark.parametrize("release", ORDERS)
def test_released_repository_is_restored_from_its_off_site_copy(backup_host, tmp_path, release):
    subprocess.run(
        ["tar", "xzf", STORED.with_name(f"stored-{release}") / "backup-repository.tgz"], cwd=tmp_path, check=True
    )
    repository, remote = Repository.open(str(next(tmp_path.iterdir()))), Shelf(tmp_path / "remote")
    key = keyring.read_key(str(STORED / "throwaway-test.key"), private=False)
    trust = Trust({keyring.key_id(key): signature.public_key(key)})
    uploaded = OffsiteCopy(repository, remote, public_keys=trust.public_keys).run()["fulls"]
    record = Record(repository)
    assert BinlogUpload(repository, remote, record, 60).poll()
    record.close()
    found = RepositoryDownload(str(tmp_path / release), repository.cluster, remote, trust=trust).run()
    assert found["missing"] == found["conflicts"] == {}
    assert found["not_authenticated"] == ([*sorted(uploaded), "stream/index.jsonl"] if release in UNSIGNED else [])

    directory, into = f"/srv/{release}", f"/srv/restored/{release}"
    scratch.docker("cp", str(tmp_path / release), f"{backup_host}:/srv")
    scratch.docker("exec", backup_host, "chown", "-R", "mysql:", directory)
    restored = run_module(backup_host, "mysql_restore", directory=directory, key_file="/srv/key", into=into)["restored"]
    query = "SELECT COUNT(*), SUM(amount) FROM shop.orders"
    rows = scratch.docker("exec", backup_host, "mysql", f"--defaults-file={restored['login']}", "-NBe", query)
    run_module(backup_host, "mysql_restore", into=into, state="absent")
    assert rows.split() == ORDERS[release].split()
    assert restored["authenticated"] is (release not in UNSIGNED)
    assert ("is not authenticated" in str(restored["warnings"])) is (release in UNSIGNED)
