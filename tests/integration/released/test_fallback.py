# SPDX-License-Identifier: GPL-3.0-or-later
"""A restore of the released repository falls back from a damaged backup, and its copy is started again."""

from __future__ import annotations

import pytest
import scratch
import test_released_repository as released
from test_released_repository import REPOSITORY, run_module

backup_host = released.backup_host
pytestmark = released.pytestmark


@pytest.mark.long
def test_restore_falls_back_from_a_damaged_backup_and_its_stopped_copy_is_started(backup_host):
    older, damaged = "20261226T055654Z-clone", "20261226T055716Z-mysqldump"
    copy = {**REPOSITORY, "directory": "/srv/damaged", "into": "/srv/restored/fallback"}
    damage = f"cp -a {REPOSITORY['directory']} /srv/damaged && cd /srv/damaged/full"
    damage += f" && printf damaged | dd of=$(ls {damaged}/dump.sql*) bs=1 seek=99 conv=notrunc"
    scratch.docker("exec", backup_host, "sh", "-c", damage)
    with pytest.raises(AssertionError, match='"code": "stored_damaged"'):
        run_module(backup_host, "mysql_restore", **copy, backup=damaged)
    restored = run_module(backup_host, "mysql_restore", **copy)["restored"]
    assert restored["backup"] == older and restored["warnings"][0].startswith(f"skipped the full backup {damaged}")

    with pytest.raises(AssertionError, match="mysql_ha_restore_state=absent"):
        run_module(backup_host, "mysql_restore", **copy)
    mysql = ("exec", backup_host, "mysql", f"--defaults-file={restored['login']}", "-NBe")
    scratch.docker(*mysql, "SHUTDOWN")
    scratch.docker("exec", backup_host, "sh", "-c", f"while [ -e {copy['into']}/mysqld.pid ]; do sleep 0.2; done")
    again = run_module(backup_host, "mysql_restore", **copy)
    assert again["changed"] and "existing copy" in again["restored"]["warnings"][-1]
    assert scratch.docker(*mysql, "SELECT COUNT(*) FROM kept.entry").split() == ["745"]
    run_module(backup_host, "mysql_restore", into=copy["into"], state="absent")
