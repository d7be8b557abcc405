# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the arguments, exit codes, stop signals and sd_notify that the services share."""

from __future__ import annotations

import signal
import socket
import threading
from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils import service_runner
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError


def test_config_has_a_default_and_check_is_a_flag() -> None:
    parser = service_runner.argument_parser("x", "X.", config_path="/etc/x.json", check=True)
    assert vars(parser.parse_args([])) == {"config": "/etc/x.json", "check": False}
    assert vars(parser.parse_args(["--config", "y", "--check"])) == {"config": "y", "check": True}


@pytest.mark.parametrize("arguments", [[], ["--config", "y", "--check"]])
def test_missing_config_and_unsupported_check_are_usage_errors(arguments: list[str]) -> None:
    with pytest.raises(SystemExit, match="2"):
        service_runner.argument_parser("x", "X.").parse_args(arguments)


@pytest.mark.parametrize(
    ("code", "default", "custom"), [("config_invalid", 78, 78), ("stored_key_missing", 1, 78), ("refused", 1, 75)]
)
def test_exit_code(code: str, default: int, custom: int) -> None:
    error = HaError(code, "failed")
    assert service_runner.exit_code(error) == default
    assert service_runner.exit_code(error, "stored_key", otherwise=service_runner.EXIT_TEMPFAIL) == custom


def test_sigterm_and_sigint_call_stop() -> None:
    before = {number: signal.getsignal(number) for number in (signal.SIGTERM, signal.SIGINT)}
    calls: list[None] = []
    try:
        service_runner.on_stop_signal(lambda: calls.append(None))
        for number in before:
            signal.raise_signal(number)
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)
    assert len(calls) == 2


def test_only_ready_waits_for_a_busy_systemd() -> None:
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as listener:
        listener.bind("")  # a free abstract address
        listener.settimeout(10)
        systemd = service_runner.Systemd({"NOTIFY_SOCKET": "@" + listener.getsockname()[1:].decode()})
        capacity = int(Path("/proc/sys/net/unix/max_dgram_qlen").read_text()) + 1
        for _attempt in range(2 * capacity):
            systemd.notify("WATCHDOG=1")
        ready = threading.Thread(target=systemd.notify, args=("READY=1",), daemon=True)
        ready.start()
        ready.join(0.2)
        assert ready.is_alive()
        assert list(iter(lambda: listener.recv(64), b"READY=1")) == [b"WATCHDOG=1"] * capacity
