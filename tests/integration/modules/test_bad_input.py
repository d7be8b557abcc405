# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that invalid input gives one error with evidence and a next step, and changes nothing."""

from __future__ import annotations

import contextlib
import dataclasses
import re
import socket
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
import scratch
from module_runner import Call, run

INFO, FAILOVER, REPLICATION = "mysql_topology_info", "mysql_failover", "mysql_replication"
MEMBER = "mysql_member"
EXPIRES = 3.0
"""Certificate lifetime in seconds: long enough for a server to load it."""
QUICK: dict[str, dict[str, Any]] = {
    INFO: {"connect_timeout": 1.0, "deadline": 1.5},
    FAILOVER: {"deadline": 1.0, "mode": "planned"},
    REPLICATION: {"connect_timeout": 1.0},
    MEMBER: {"connect_timeout": 1.0, "name": "s3", "state": "out_of_service"},
}
MODES = {INFO: (False,), FAILOVER: (True, False), REPLICATION: (True, False), MEMBER: (True, False)}
"""The check mode values to run. test_topology_info.py covers mysql_topology_info in check mode."""


@dataclasses.dataclass(frozen=True)
class Environment:
    """The servers for the cases: a lossless cluster, a server without GTIDs, and two fake unsupported servers."""

    cluster: Any
    stray: scratch.Server
    mariadb: int
    old: int

    def with_member(self, **member: Any) -> dict[str, Any]:
        return {"members": [*self.cluster.arguments(INFO)["members"], member]}

    def with_fake_server(self, port: int) -> dict[str, Any]:
        return self.with_member(name="other", host="127.0.0.1", port=port)

    @property
    def unreachable_members(self) -> list[dict[str, Any]]:
        """Return members at unused addresses in the servers' network."""
        return [{"name": f"s{number}", "host": self.cluster.farm.address(number + 90)} for number in (1, 2, 3)]


@dataclasses.dataclass(frozen=True)
class Case:
    """One case of invalid input.

    ``codes``: the error code of each module, or the verdict if mysql_topology_info does not fail (empty: any lossless
    verdict). ``fragments``: text in every message. ``advice``: a pattern in every next step. ``certificate``: the
    certificate that the primary presents.
    """

    name: str
    arguments: Callable[[Environment], dict[str, Any]]
    codes: dict[str, str]
    fragments: tuple[str, ...]
    advice: str
    certificate: str = ""
    options: dict[str, Any] = dataclasses.field(default_factory=dict)


def everywhere(code: str) -> dict[str, str]:
    return dict.fromkeys((INFO, FAILOVER, REPLICATION, MEMBER), code)


UNREACHABLE = {
    INFO: "no_answer",
    FAILOVER: "topology_no_answer",
    REPLICATION: "member_does_not_answer",
    MEMBER: "member_does_not_answer",
}
LOGIN_FAILS = {
    INFO: "primary_unreachable_from_here",
    FAILOVER: "not_lossless_primary_unreachable_from_here",
    REPLICATION: "primary_does_not_answer",
    MEMBER: "primary_does_not_answer",
}
UNSUPPORTED = {INFO: "", FAILOVER: "connect_not_supported", REPLICATION: "connect_not_supported"}

CASES = [
    Case(
        "unknown primary",
        lambda f: {"primary": "nobody"},
        {FAILOVER: "unknown_primary", REPLICATION: "unknown_primary"},
        ("'nobody'",),
        "Set primary .* to the name of a member|Name one of the members",
    ),
    Case(
        "unknown member",
        lambda f: {"name": "nobody"},
        {MEMBER: "unknown_member"},
        ("'nobody'",),
        "Name a member of the cluster",
    ),
    Case("empty member list", lambda f: {"members": []}, everywhere("no_members"), ("empty",), "mysql_ha_hosts"),
    Case(
        "wrong password",
        lambda f: {"login_password": "wrong'canary"},
        UNREACHABLE,
        ("Access denied", "s1 (", "s2 (", "s3 (", "1045"),
        "password",
    ),
    Case(
        "unreachable members",
        lambda f: {"members": f.unreachable_members},
        UNREACHABLE,
        ("s1 (", "s2 (", "s3 ("),
        "network|route",
    ),
    Case("MariaDB", lambda f: f.with_fake_server(f.mariadb), UNSUPPORTED, ("other", "MariaDB"), "Use MySQL 8.0.26"),
    Case("MySQL 5.7", lambda f: f.with_fake_server(f.old), UNSUPPORTED, ("other", "MySQL 5.7.44"), "Use MySQL 8.0.26"),
    Case(
        "gtid_mode OFF",
        lambda f: f.with_member(name="s4", host=f.stray.address, zone="z4", city="one"),
        {INFO: "", REPLICATION: "settings_drift"},
        ("s4", "gtid_mode"),
        "Run the server role",
    ),
    Case("expired certificate", lambda f: {}, LOGIN_FAILS, ("s1 (", "expired"), "certificate's dates", "-expired"),
    Case("certificate of another CA", lambda f: {}, LOGIN_FAILS, ("s1 (", "certificate"), "the CA file", "-foreign"),
    Case(
        "expired certificate, taken for a death",
        lambda f: {},
        {FAILOVER: "primary_alive_no_login"},
        ("s1 (", "expired"),
        "The primary is running",
        "-expired",
        {"mode": "emergency"},
    ),
]


@contextlib.contextmanager
def fake_server(version: str) -> Iterator[int]:
    """Run a server that sends the handshake of the given version and disconnects. Yield its port."""
    greeting = b"\x0a" + version.encode() + b"\0" + bytes(4) + b"12345678\0" + b"\x05\xa2\x21\x02\0\x08\0\x15"
    greeting += bytes(10) + b"123456789012\0" + b"mysql_native_password\0"
    with socket.create_server(("127.0.0.1", 0)) as server:

        def greet() -> None:
            while True:
                try:
                    client = server.accept()[0]
                except OSError:
                    return
                with client, contextlib.suppress(OSError):
                    client.sendall(len(greeting).to_bytes(3, "little") + b"\0" + greeting)
                    client.recv(4096)

        thread = threading.Thread(target=greet, daemon=True)
        thread.start()
        try:
            yield server.getsockname()[1]
        finally:
            server.shutdown(socket.SHUT_RDWR)
            thread.join(5)


@contextlib.contextmanager
def using_certificate(server: scratch.Server, label: str) -> Iterator[None]:
    """Make the server present a certificate. MySQL rejects an expired one, so it loads one that then expires."""
    if label == "-expired":
        server.farm.certify(server.number, label, seconds=EXPIRES)
        expires = time.monotonic() + EXPIRES
    with server.presenting_certificate(label) if label else contextlib.nullcontext():
        if label == "-expired":
            time.sleep(max(expires - time.monotonic(), 0))
        yield


@dataclasses.dataclass(frozen=True)
class ModuleRun:
    """The results of one module; in check mode first, if the module makes changes."""

    module: str
    results: list[dict[str, Any]]


_told: dict[str, list[ModuleRun]] = {}


@pytest.fixture
def module_runs(lossless: Any, stray: scratch.Server, tmp_path: Path) -> dict[str, list[ModuleRun]]:
    """Run all modules for all cases, in one play per certificate, because starting Ansible takes most of the time."""
    if _told:
        return _told
    farm = lossless.farm
    farm.certify(1, "-foreign", authority=scratch.Authority("somebody else"))
    untouched = scratch.snapshot_servers([*lossless.servers, stray])
    with fake_server("5.5.5-10.11.6-MariaDB-0+deb12u1") as mariadb, fake_server("5.7.44-log") as old:
        field = Environment(lossless, stray, mariadb, old)
        for certificate in ("", "-expired", "-foreign"):
            cases = [case for case in CASES if case.certificate == certificate]
            calls = []
            for case in cases:
                for module in case.codes:
                    journal = {"journal_directory": str(tmp_path / "journal")} if module == FAILOVER else {}
                    options = {**QUICK[module], **journal, **case.options, **case.arguments(field)}
                    given = lossless.arguments(module, **options)
                    calls += [Call(module, given, check) for check in MODES[module]]
            with using_certificate(lossless.servers[0], certificate):
                results = iter(run(*calls))
            for case in cases:
                _told[case.name] = [
                    ModuleRun(module, [next(results) for _mode in MODES[module]]) for module in case.codes
                ]
    assert scratch.snapshot_servers([*lossless.servers, stray]) == untouched, "something was changed"
    return _told


@pytest.mark.parametrize("case", CASES, ids=[case.name for case in CASES])
def test_bad_input_is_one_clear_error_and_changes_nothing(module_runs: dict[str, list[ModuleRun]], case: Case) -> None:
    assert [module_run.module for module_run in module_runs[case.name]] == list(case.codes)
    for module_run in module_runs[case.name]:
        for result in module_run.results:
            assert_clear(case, module_run.module, result)


def assert_clear(case: Case, module: str, result: dict[str, Any]) -> None:
    assert not result.get("changed")
    if module == INFO and not result["failed"]:
        assert_shown(case, result)
        return
    assert result["failed"], result
    assert (result["code"], module) == (case.codes[module], module), result
    for fragment in case.fragments:
        assert fragment in result["msg"], result
    assert re.search(case.advice, result["next_step"]), result
    assert "evidence" in result
    reasons = [reason["code"] for reason in result["evidence"].get("reasons", [])]
    # No keeper runs here, so a module that inspects the cluster also reports that a failover could not be proven.
    assert [code for code in reasons if code != "not_lossless_lossless_uncertain"] in ([], [result["code"]]), result


def assert_shown(case: Case, result: dict[str, Any]) -> None:
    """Check that mysql_topology_info, which does not fail, reports the same for unreachable or drifted servers."""
    expected = case.codes[INFO]
    assert result["verdict"] == expected or (not expected and result["verdict"].startswith("lossless")), result
    servers = result["servers"].values()
    shown = [s["error"] for s in servers if not s["answered"]]
    shown += [f"{name} {d['name']}" for name, s in result["servers"].items() for d in s.get("drift", [])]
    for fragment in case.fragments:
        assert any(fragment in text for text in shown), (fragment, result)
    advice = [s["next_step"] for s in servers if not s["answered"]]
    assert not advice or any(re.search(case.advice, text) for text in advice), advice
