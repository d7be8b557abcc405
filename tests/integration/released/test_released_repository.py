# SPDX-License-Identifier: GPL-3.0-or-later
"""The backup repository of release 1e4ae68 is restored to its end from each of its full backups.

The repository is compressed and encrypted, and has the binlog of two primaries. It is not part of this project:
``RELEASED_DATA`` names the directory that holds ``stored-1e4ae68`` (tests/README.md).
"""

from __future__ import annotations

import base64
import json
import os
import subprocess
from pathlib import Path

import ansible
import pytest
import scratch
from containers import WITHOUT_SYNC

from tests import released_data

ROOT = Path(__file__).resolve().parents[3]
STORED = released_data.stored_by("1e4ae68")
MODULES = "ansible_collections.lossless.mysql_ha.plugins.modules"
REPOSITORY = {"directory": "/srv/lossless-mysql-ha-backup", "key_file": "/srv/key"}

pytestmark = released_data.required


@pytest.fixture(scope="module")
def backup_host(farm):
    """A container with the unpacked repository and the image's own MySQL, which is at least as new as the backups."""
    name = f"{farm.name}-released"
    scratch.docker(
        *("run", "-d", "--name", name, "--network", "none", "-v", f"{ROOT}:{ROOT}:ro", "-v", f"{STORED}:/stored:ro"),
        *("-v", f"{Path(ansible.__file__).parent}:/opt/python/ansible:ro", *WITHOUT_SYNC),
        *("-e", f"PYTHONPATH={ROOT}/build/collections:/opt/python", "-e", "PYTHONPYCACHEPREFIX=/tmp/pyc"),
        *("--init", "--entrypoint", "sleep", scratch.image(), "infinity"),
    )
    try:
        unpack = "tar xzf /stored/backup-repository.tgz -C /srv && install -m 0600 /stored/throwaway-test.key /srv/key"
        scratch.docker("exec", name, "sh", "-c", f"{unpack} && chown -R mysql: /srv")
        yield name
    finally:
        scratch.docker("rm", "-f", "-v", name, check=False)


def run_module(host, module, status=0, **arguments):
    done = subprocess.run(
        ["docker", "exec", "-i", "--user", "mysql", host, "python3", "-m", f"{MODULES}.{module}"],
        input=json.dumps({"ANSIBLE_MODULE_ARGS": arguments}),
        capture_output=True,
        text=True,
        check=False,
        timeout=300,
    )
    assert done.returncode == status, done.stdout + done.stderr
    return json.loads(done.stdout)


@pytest.mark.parametrize("backup", ["20261226T055654Z-clone", "20261226T055716Z-mysqldump"])
def test_restore_reaches_the_last_archived_transaction(backup_host, backup):
    into = f"/srv/restored/{backup}"
    restored = run_module(backup_host, "mysql_restore", **REPOSITORY, backup=backup, into=into)["restored"]
    query = "SELECT COUNT(*), SUM(amount), (SELECT COUNT(*) FROM kept.entry) FROM shop.orders"
    rows = scratch.docker("exec", backup_host, "mysql", f"--defaults-file={restored['login']}", "-NBe", query)
    run_module(backup_host, "mysql_restore", into=into, state="absent")
    assert rows.split() == ["6", "30.00", "745"]


@pytest.mark.long
def test_every_reader_finds_the_old_key_after_a_rotation_and_a_missing_one_is_named(backup_host):
    old, new = (STORED / "throwaway-test.key").read_text(), base64.b64encode(os.urandom(32)).decode()
    repository, into = {**REPOSITORY, "key_file": "/srv/rotated.key"}, "/srv/restored/rotated"
    scratch.docker("exec", "--user", "mysql", backup_host, "cp", "-p", "/srv/key", repository["key_file"])
    assert run_module(backup_host, "mysql_backup_key", 1, **repository, owner="mysql", key=new)["code"] == (
        "stored_key_differs"
    )
    rotated = run_module(backup_host, "mysql_backup_key", **repository, owner="mysql", key=new, old_keys=[old])
    assert new not in json.dumps(rotated) and old.strip() not in json.dumps(rotated)
    _current, retained = rotated["encryption_keys"]
    assert retained["state"] == "old" and retained["binlog_files"] and len(retained["full_backups"]) == 2
    assert run_module(backup_host, "mysql_binlog_stream", **repository, state="verified")["verified"]["files"]
    assert run_module(backup_host, "mysql_binlog_stream", **repository, state="searched")["found"]
    restored = run_module(backup_host, "mysql_restore", **repository, into=into)["restored"]
    query = "SELECT COUNT(*) FROM kept.entry"
    rows = scratch.docker("exec", backup_host, "mysql", f"--defaults-file={restored['login']}", "-NBe", query)
    run_module(backup_host, "mysql_restore", into=into, state="absent")
    assert rows.split() == ["745"]

    scratch.docker("exec", backup_host, "rm", "-r", f"{repository['key_file']}.d")
    for module, options in (
        ("mysql_restore", {"into": into, "_ansible_check_mode": True}),
        ("mysql_binlog_stream", {"state": "searched"}),
        ("mysql_binlog_stream", {"state": "verified"}),
    ):
        refused = run_module(backup_host, module, 1, **repository, **options)
        assert refused["code"] == "stored_key_wrong" and retained["id"] in refused["msg"], refused
