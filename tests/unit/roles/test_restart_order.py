# SPDX-License-Identifier: GPL-3.0-or-later
"""The role ``server`` restarts replicas before the primary, as Ansible really executes its tasks."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path

import pytest
import yaml

from lab import ansible_core

SERVICE = Path(__file__).resolve().parents[3] / "roles/server/tasks/service.yml"


def restart(tmp_path, steps, *options):
    (rolling_restart,) = (task for task in yaml.safe_load(SERVICE.read_text()) if "restart.yml" in str(task))
    states = {"db1": ("primary", True), "db2": ("replica", True), "db3": ("replica", False), "db4": ("replica", True)}
    hosts = {
        name: {"__server_status": {"answers": True, "restart": restart, "role": role, "serving": role == "primary"}}
        for name, (role, restart) in states.items()
    }
    play = {"hosts": "all", "gather_facts": False, "vars": {"server_restart_primary": True}, "tasks": [rolling_restart]}
    for name, content in {"hosts.yml": {"all": {"hosts": hosts}}, "restart.yml": steps, "play.yml": [play]}.items():
        (tmp_path / name).write_text(yaml.safe_dump(content))

    command = [ansible_core.program("ansible-playbook"), "-i", tmp_path / "hosts.yml", tmp_path / "play.yml"]
    command += options
    return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=120)


def test_primary_restarts_last_although_it_is_first_in_the_inventory(tmp_path):
    steps = [{"debug": {"msg": f"{step} {{{{ inventory_hostname }}}}"}} for step in ("restart", "resume")]
    done = restart(tmp_path, steps)

    assert done.returncode == 0, done.stdout + done.stderr
    expected = [f"{step} {host}" for host in ("db2", "db4", "db1") for step in ("restart", "resume")]
    assert re.findall(r"\b(?:restart|resume) db\d", done.stdout) == expected


@pytest.mark.extended
@pytest.mark.parametrize(
    "variable", ["__server_settings_check=check", "__server_start_state=started"], ids=["in the check", "in systemctl"]
)
def test_host_that_is_lost_in_its_restart_stops_the_others(tmp_path, variable):
    ssh = tmp_path / "ssh"
    ssh.write_text("#!/bin/sh\nexit 255\n")
    ssh.chmod(0o700)
    steps = [{"import_tasks": str(SERVICE.with_name("restart.yml"))}]
    done = restart(tmp_path, steps, "-e", f"ansible_ssh_executable={ssh} __server_unit=mysql {variable}")

    assert re.findall(r"\[(db\d)\]: UNREACHABLE", done.stdout) == ["db2"], done.stdout + done.stderr
