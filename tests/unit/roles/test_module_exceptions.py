# SPDX-License-Identifier: GPL-3.0-or-later
"""Tasks that tolerate a failure also cope with a module that raises an exception, which leaves failed_when no msg."""

from __future__ import annotations

import subprocess
import zlib

import pytest
import yaml

from lab import ansible_core
from lab.config import CHECKOUT

STUB = """\
from ansible.module_utils.basic import AnsibleModule

options = "name state enabled types uris suites components signed_by".split()
module = AnsibleModule({each: {"type": "raw"} for each in options}, supports_check_mode=True)
"""
DOWNLOAD = "'Could not fetch signed_by key: refused'"
RAISES = pytest.mark.skipif(ansible_core.selected() == ansible_core.OLDEST, reason="its deb822_repository never raises")


def write_stub(tmp_path, statement):
    # The tests pack a module only once for each name.
    stub = f"stub_{zlib.crc32(statement.encode())}"
    (tmp_path / "library").mkdir(exist_ok=True)
    (tmp_path / f"library/{stub}.py").write_text(STUB + statement)
    return stub


def run_tasks(tmp_path, tasks, variables, *options):
    play = {"hosts": "localhost", "gather_facts": False, "vars": variables, "tasks": tasks}
    (tmp_path / "play.yml").write_text(yaml.safe_dump([play]))
    program = ansible_core.program("ansible-playbook")
    command = [program, "-i", "localhost,", "-c", "local", *options, tmp_path / "play.yml"]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=120)
    return done.returncode, done.stdout + done.stderr


def run(tmp_path, file, module, statement, included, variables):
    """Run a task file of the role server with a stub for the module, and one for the file that it then includes."""
    stub = write_stub(tmp_path, statement)
    tasks = (CHECKOUT / "roles/server/tasks" / file).read_text().replace(f"ansible.builtin.{module}:", f"{stub}:")
    (tmp_path / included).write_text("- debug: {msg: was included}")
    # The first task only reads from the host.
    return run_tasks(tmp_path, yaml.safe_load(tasks)[1:], variables)


def add_repository(tmp_path, statement):
    repository = dict.fromkeys(("name", "uri", "suite", "component", "key"), "mysql")
    variables = {"__server_apt_entries": {"stdout_lines": []}, "__server_repository": repository}
    return run(tmp_path, "apt_repository.yml", "deb822_repository", statement, "apt_stored_key.yml", variables)


@pytest.mark.parametrize(
    "statement",
    [f"module.fail_json(msg={DOWNLOAD})", pytest.param(f"raise RuntimeError({DOWNLOAD})", marks=RAISES)],
    ids=["fails", "raises"],
)
def test_stored_key_is_used_if_the_download_fails(tmp_path, statement):
    status, output = add_repository(tmp_path, statement)
    assert status == 0 and "was included" in output, output


def test_any_other_error_of_the_apt_entry_stops_the_host(tmp_path):
    status, output = add_repository(tmp_path, "module.fail_json(msg='disk full')")
    assert status and "mysql on localhost: disk full" in output and "was included" not in output, output


def test_start_that_raises_is_reported_as_failed(tmp_path):
    variables = {"__server_unit": "mysql"}
    _status, output = run(tmp_path, "start_unit.yml", "systemd_service", "1 / 0", "start_failed.yml", variables)
    assert '"was included"' in output, output


def test_check_mode_tolerates_an_unknown_package_but_no_exception(tmp_path):
    files = ("haproxy/tasks/install.yml", "server/tasks/install_debian.yml", "server/tasks/packages_missing.yml")
    installs = [
        {key: task[key] for key in ("register", "failed_when")}
        for file in files
        for task in yaml.safe_load((CHECKOUT / "roles" / file).read_text())
        if "ansible_check_mode" in str(task.get("failed_when"))
    ]
    unknown = write_stub(tmp_path, "module.fail_json(msg='No package matching x is available')")
    raising = write_stub(tmp_path, "1 / 0")
    tasks = [{**each, unknown: {}} for each in installs]
    tasks += [{**each, raising: {}, "ignore_errors": True} for each in installs]
    variables = yaml.safe_load((CHECKOUT / "roles/server/vars/main.yml").read_text())
    status, output = run_tasks(tmp_path, tasks, variables, "--check")
    assert len(installs) == 3 and status == 0 and "ignored=3" in output, output
    assert "failed_when_result" in output and "has no attribute" not in output, output
