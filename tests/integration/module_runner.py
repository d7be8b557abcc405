# SPDX-License-Identifier: GPL-3.0-or-later
"""Running modules as Ansible does: with ansible-playbook -vvv --diff, on this machine or inside a container.

For tests of a module's behaviour rather than of Ansible, ``run`` starts the module directly, which is much faster.
Every run is checked for a rule that applies to all modules: no given password appears in the output.
"""

from __future__ import annotations

import dataclasses
import json
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from lab import ansible_core

ROOT = Path(__file__).resolve().parents[2]
HERE = "localhost"
_ENDED = re.compile(r"^(?:ok|changed|fatal): \[[^]]+\](?P<failed>: FAILED!)? => ", re.MULTILINE)


@dataclasses.dataclass(frozen=True)
class Call:
    """One run of one module. ``host``: the container that it runs in; by default it runs on this machine."""

    module: str
    arguments: Mapping[str, Any]
    check: bool = False
    host: str = HERE


def play(*calls: Call) -> tuple[list[dict[str, Any]], str]:
    """Run modules in order with ansible-playbook, whether or not they fail.

    :returns: the result of each, with ``failed``, and the complete output.
    """
    with tempfile.TemporaryDirectory(prefix="play-") as directory:
        command = ["ansible-playbook", "-i", _inventory(calls, Path(directory)), "-vvv", "--diff"]
        book = Path(directory) / "play.json"
        book.write_text(json.dumps([_as_play(call) for call in calls]))
        done = subprocess.run(
            [*command, str(book)], capture_output=True, text=True, check=False, env=_environment(), cwd=ROOT
        )
    printed = done.stdout + done.stderr
    results = []
    for ended in _ENDED.finditer(done.stdout):
        result, _end = json.JSONDecoder().raw_decode(done.stdout, ended.end())
        results.append(dict(result, failed=ended["failed"] is not None))
    assert len(results) == len(calls), printed[-5000:]
    _assert_no_secret(printed, calls)
    return results, printed


def run(*calls: Call) -> list[dict[str, Any]]:
    """Run modules on this machine without Ansible, each as a subprocess with its arguments on standard input."""
    results = []
    for call in calls:
        assert call.host == HERE
        out, errors = start(call).communicate(timeout=120)
        _assert_no_secret(out + errors, [call])
        assert out, errors
        results.append({"failed": False, **json.loads(out)})
    return results


def start(call: Call, **environment: str) -> subprocess.Popen[str]:
    """Start a module on this machine. It prints its result."""
    process = subprocess.Popen(
        [sys.executable, str(ROOT / "plugins" / "modules" / f"{call.module}.py")],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        env={**os.environ, "PYTHONPATH": str(ROOT / "build" / "collections"), **environment},
    )
    assert process.stdin
    process.stdin.write(json.dumps({"ANSIBLE_MODULE_ARGS": {**call.arguments, "_ansible_check_mode": call.check}}))
    process.stdin.close()
    process.stdin = None
    return process


def _assert_no_secret(printed: str, calls: Sequence[Call]) -> None:
    for secret in {secret for call in calls for secret in _secrets(call.arguments)}:
        for spelling in _spellings(secret):
            assert spelling not in printed, f"a password appears {printed.count(spelling)} times in the output"


def run_module(
    module: str, arguments: Mapping[str, Any], *, check: bool = False, host: str = HERE, fails: bool = False
) -> tuple[dict[str, Any], str]:
    """Run one module, assert that it fails or succeeds as ``fails`` says, and return its result and output."""
    (result,), printed = play(Call(module, arguments, check, host))
    assert result["failed"] == fails, result
    return result, printed


def _as_play(call: Call) -> dict[str, Any]:
    task = {f"lossless.mysql_ha.{call.module}": dict(call.arguments), "ignore_errors": True, "check_mode": call.check}
    return {"hosts": call.host, "gather_facts": False, "tasks": [task]}


def _inventory(calls: Sequence[Call], directory: Path) -> str:
    hosts = {}
    for name in {call.host for call in calls}:
        python = sys.executable
        if name != HERE:
            # With pipelining a module is piped into its interpreter, so this wrapper is enough to run it in the
            # container.
            wrapper = directory / name
            wrapper.write_text(f'#!/bin/sh\nexec docker exec -i {name} python3 "$@"\n')
            wrapper.chmod(0o755)
            python = str(wrapper)
        hosts[name] = {"ansible_connection": "local", "ansible_python_interpreter": python}
    inventory = directory / "hosts.yml"
    inventory.write_text(json.dumps({"all": {"hosts": hosts}}))
    return str(inventory)


def _environment() -> dict[str, str]:
    return {
        **os.environ,
        "ANSIBLE_COLLECTIONS_PATH": str(ROOT / "build" / "collections"),
        "ANSIBLE_STDOUT_CALLBACK": "ansible.builtin.default",
        "ANSIBLE_CALLBACK_RESULT_FORMAT": "json",
        "ANSIBLE_NOCOLOR": "1",
        "ANSIBLE_PIPELINING": "1",
        "PATH": ansible_core.search_path(),
    }


def _secrets(arguments: Mapping[str, Any]) -> Iterator[str]:
    for name, value in arguments.items():
        if name.endswith("password") and value:
            yield str(value)


def _spellings(secret: str) -> set[str]:
    """Return a secret as it is, and as JSON, Python and SQL escape it."""
    sql = secret.replace("\\", "\\\\").replace("'", "\\'")
    return {secret, json.dumps(secret)[1:-1], repr(secret)[1:-1], sql, json.dumps(sql)[1:-1]}
