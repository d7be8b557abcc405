# SPDX-License-Identifier: GPL-3.0-or-later
"""Timelines on real servers. Each scenario of ``rebuild_clusters.py`` or ``surviving_logs.py`` has a container."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

import pytest
import scratch
from containers import WITHOUT_SYNC

from tests import released_data

ROOT = Path(__file__).resolve().parents[3]
STORED = released_data.stored_by("1e4ae68")

pytestmark = pytest.mark.long


def run_scenario(name, *options, prepare="true", script="rebuild_clusters.py"):
    container = f"timelines-{os.getpid()}-{name}"
    scratch.docker(
        *("run", "-d", "--name", container, "--network", "none", "-v", f"{ROOT}:{ROOT}:ro", *WITHOUT_SYNC, *options),
        *("-e", f"PYTHONPATH={ROOT}/build/collections"),
        *("--rm", "--init", "--entrypoint", "sleep", scratch.image(), "1200"),
    )
    try:
        scratch.docker("exec", container, "sh", "-c", f"{prepare} && chown -R mysql: /srv")
        program = ["python3", "-u", str(Path(__file__).with_name(script)), name]
        command = ["docker", "exec", "--user", "mysql", container, *program]
        return subprocess.run(command, check=False).returncode
    finally:
        scratch.docker("rm", "-f", "-v", container, check=False)


def test_each_timeline_is_restored_after_two_rollbacks_and_one_by_hand():
    assert run_scenario("fork_twice") == 0


def test_remaining_binlog_is_archived_from_a_replica_that_is_behind_or_ahead():
    assert run_scenario("archive_from_replica") == 0


@pytest.mark.parametrize("name", ["after_failover", "of_group"])
def test_logs_of_killed_servers_are_restored(name):
    assert run_scenario(name, *scratch.of_installation(), script="surviving_logs.py") == 0


@pytest.mark.skipif(not STORED.is_dir(), reason=f"{STORED} does not exist; set RELEASED_DATA")
def test_repository_of_the_last_release_is_continued_by_a_new_timeline():
    unpack = "tar xzf /stored/backup-repository.tgz -C /srv && install -m 0600 /stored/throwaway-test.key /srv/key"
    assert run_scenario("continue_released", "-v", f"{STORED}:/stored:ro", prepare=unpack) == 0
