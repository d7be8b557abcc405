# SPDX-License-Identifier: GPL-3.0-or-later
"""The report at the end of a playbook, written by ansible-playbook."""

from __future__ import annotations

import json
import os
import subprocess
import sys

from lab import ansible_core

from .rendering import CHECKOUT


def test_unwritable_report_warns_and_does_not_fail_the_play(tmp_path):
    """A failure would get the completed operation repeated."""
    (tmp_path / "a file").touch()
    report = {"artifact_name": "moved", "artifact_title": "Moved", "artifact_good": True}
    report["artifact"] = {"kind": "switchover", "verdict": "done", "at": "now", "summary": ["db2 is primary"]}
    task = {"ansible.builtin.include_tasks": str(CHECKOUT / "playbooks" / "tasks" / "artifact.yml")}
    tasks = [{**task, "vars": {"mysql_ha_reports": str(tmp_path / "a file" / "reports")}}]
    play = {"hosts": "localhost", "gather_facts": False, "vars": report, "tasks": tasks}
    (tmp_path / "play.yml").write_text(json.dumps([play]))
    done = subprocess.run(
        [ansible_core.program("ansible-playbook"), "-i", "localhost,", "-c", "local", "play.yml"],
        capture_output=True,
        text=True,
        check=False,
        cwd=tmp_path,
        env={**os.environ, "ANSIBLE_HOME": str(tmp_path / "home"), "ANSIBLE_PYTHON_INTERPRETER": sys.executable},
    )
    assert done.returncode == 0 and "could not be written" in " ".join(done.stdout.split()), done.stdout + done.stderr
