# SPDX-License-Identifier: GPL-3.0-or-later
"""A playbook goes on after probing an unreachable host. With any_errors_fatal, ignore_unreachable is not enough."""

from __future__ import annotations

import json
import shutil
import socket
import subprocess
import sys

import pytest

from lab import ansible_core

from .environment import isolated_environment


@pytest.mark.skipif(not shutil.which("ssh"), reason="ssh is not installed")
@pytest.mark.parametrize(
    ("playbook", "message"),
    [
        ("site", "Cannot reach db1, db2, and a first deployment needs every host"),
        ("restore_cluster", "add -e mysql_ha_restore_lost=db1,db2"),
    ],
)
def test_playbook_names_the_unreachable_hosts(tmp_path, playbook, message):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        down = {"ansible_host": "127.0.0.1", "ansible_port": closed.getsockname()[1]}
        here = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
        groups = {
            "mysql": {"hosts": {f"db{n}": {**down, "mysql_ha_address": f"10.0.0.{n}"} for n in (1, 2)}},
            "mysql_control": {"hosts": {"control1": here}},
            "mysql_backup": {"hosts": {"backup1": down}},
        }
        inventory = tmp_path / "inventory.json"
        inventory.write_text(json.dumps({"all": {"vars": {"mysql_ha_cluster": "ledger"}, "children": groups}}))
        done = subprocess.run(
            [ansible_core.program("ansible-playbook"), "-i", inventory, f"lossless.mysql_ha.{playbook}"],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
            cwd=tmp_path,
            env=isolated_environment(tmp_path),
        )
    assert done.returncode and message in done.stdout, done.stdout + done.stderr
