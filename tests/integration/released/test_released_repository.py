# SPDX-License-Identifier: GPL-3.0-or-later
"""The backup repository of release 1e4ae68 is restored to its end from each of its full backups.

The repository is compressed and encrypted, and has the binlog of two primaries. It is not part of this project:
``RELEASED_DATA`` names the directory that holds ``stored-1e4ae68`` (tests/README.md).
"""

from __future__ import annotations

import json
import os
import subprocess
from pathlib import Path

import ansible
import pytest
import scratch
from containers import WITHOUT_SYNC

ROOT = Path(__file__).resolve().parents[3]
STORED = Path(os.environ.get("RELEASED_DATA", ROOT.parent / "shared/released")) / "stored-1e4ae68"
MODULES = "ansible_collections.lossless.mysql_ha.plugins.modules"
REPOSITORY = {"directory": "/srv/lossless-mysql-ha-backup", "key_file": "/srv/key"}

pytestmark = pytest.mark.skipif(not STORED.is_dir(), reason=f"{STORED} does not exist; set RELEASED_DATA")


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


def run_module(host, module, **arguments):
    done = subprocess.run(
        ["docker", "exec", "-i", "--user", "mysql", host, "python3", "-m", f"{MODULES}.{module}"],
        input=json.dumps({"ANSIBLE_MODULE_ARGS": arguments}),
        capture_output=True,
        text=True,
        check=False,
        timeout=300,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return json.loads(done.stdout)


@pytest.mark.parametrize("backup", ["20261226T055654Z-clone", "20261226T055716Z-mysqldump"])
def test_restore_reaches_the_last_archived_transaction(backup_host, backup):
    into = f"/srv/restored/{backup}"
    restored = run_module(backup_host, "mysql_restore", **REPOSITORY, backup=backup, into=into)["restored"]
    query = "SELECT COUNT(*), SUM(amount), (SELECT COUNT(*) FROM kept.entry) FROM shop.orders"
    rows = scratch.docker("exec", backup_host, "mysql", f"--defaults-file={restored['login']}", "-NBe", query)
    run_module(backup_host, "mysql_restore", into=into, state="absent")
    assert rows.split() == ["6", "30.00", "745"]
