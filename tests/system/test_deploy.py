# SPDX-License-Identifier: GPL-3.0-or-later
"""A user's first steps on the lab: deploy, deploy again, switch over."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from harness.cluster import Cluster
from lab.names import short_name

from . import playbooks
from .playbooks import HOSTS, secrets

STOP_MARKER = "/run/process-lists-are-over"
WATCHER = f"""
import os, sys, time
seen = set()
while not os.path.exists({STOP_MARKER!r}):
    for number in filter(str.isdigit, os.listdir("/proc")):
        for what in ("cmdline", "environ"):
            try:
                with open("/proc/" + number + "/" + what, "rb", 0) as file:
                    seen.add(file.read())
            except OSError:
                pass
    print("sampled")
    time.sleep(0.5)
print(b"\\n".join(seen).decode(errors="replace"))
"""
"""Samples what ``ps axwwe`` shows, without starting a process for each sample."""


@pytest.fixture
def process_lists(tmp_path: Path) -> Iterator[Callable[[], list[str]]]:
    """Sample the process lists of all hosts twice a second. Calling the result stops sampling and returns them."""
    watch_command = ("sh", "-c", f'rm -f {STOP_MARKER}; exec python3 -c "$0"', WATCHER)
    files = {host: tmp_path / host for host in HOSTS}
    watchers = [
        playbooks.start("python", "-m", "lab", "exec", host, "--", *watch_command, into=file)
        for host, file in files.items()
    ]

    def end() -> list[str]:
        for host in HOSTS:
            playbooks.on_host(host, "touch", STOP_MARKER)
        assert not any(watcher.wait(timeout=60) for watcher in watchers)
        return [file.read_text(errors="replace") for file in files.values()]

    yield end
    end()


@pytest.mark.usefixtures("new_hosts")
def test_check_mode_succeeds_on_new_hosts() -> None:
    done = playbooks.playbook("site", "--check", "--diff")
    assert done.returncode == 0, playbooks.end(done.stdout)
    assert not any(secret in done.stdout for secret in playbooks.secrets())


@pytest.mark.main_job("deployment")
@pytest.mark.usefixtures("new_hosts")
def test_site_deploys(tmp_path: Path) -> None:
    done = playbooks.playbook("site", "-e", f"mysql_ha_report_directory={tmp_path}")
    assert done.returncode == 0 and "lossless: primary" in done.stdout, playbooks.end(done.stdout)
    reports = [path.read_text() for path in tmp_path.iterdir()]
    assert reports and not any(secret in text for secret in secrets() for text in (done.stdout, *reports))


@pytest.fixture
def first_is_primary(deployed: Cluster) -> None:
    if deployed.primary().name != "db1":
        done = playbooks.playbook("switchover", "-e", "mysql_ha_primary=db1")
        assert done.returncode == 0, playbooks.end(done.stdout)


@pytest.mark.long
@pytest.mark.usefixtures("deployed")
def test_option_file_that_mysqld_would_ignore_is_refused() -> None:
    modes = {"db2": "0400", "db3": "0666"}
    try:
        for host, mode in modes.items():
            playbooks.on_host(host, "chmod", mode, "/etc/mysql/my.cnf")
        done = playbooks.playbook("site")
    finally:
        for host in modes:
            playbooks.on_host(host, "chmod", "0644", "/etc/mysql/my.cnf")
    named = re.findall(r"mysqld on (\S+) ignores /etc/mysql/my.cnf", done.stdout)
    assert done.returncode and set(map(short_name, named)) == set(modes), playbooks.end(done.stdout)


@pytest.mark.usefixtures("first_is_primary")
def test_second_run_is_idempotent_and_switchover_leaks_no_password(
    process_lists: Callable[[], list[str]],
) -> None:
    """Molecule's scenario begins with a second ``site``, and a switchover to db1 that has nothing to do."""
    done = playbooks.run("molecule", "-vvv", "test", "--scenario-name", "switchover")
    assert done.returncode == 0, playbooks.end(done.stdout)
    site, recap, _others = done.stdout.split("\nPLAY RECAP", 2)
    assert "module_args" in site, "the output is not from -vvv"
    changes = {short_name(name): count for name, count in playbooks.changed(recap).items()}
    assert set(changes) == set(HOSTS) and not any(changes.values()), changes
    listings = process_lists()
    for listing in listings:
        assert listing.count("sampled\n") >= 20, "the process lists were not sampled"
        assert "sshd" in listing and "PATH=" in listing, "arguments or environments were not seen"
    for secret in secrets():
        assert secret not in done.stdout, "a password is in the output of -vvv"
        assert not any(secret in listing for listing in listings), "a password is in a process list"
