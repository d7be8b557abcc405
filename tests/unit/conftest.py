# SPDX-License-Identifier: GPL-3.0-or-later
"""Make the checkout importable as ``ansible_collections.lossless.mysql_ha``, without Ansible or Docker."""

from __future__ import annotations

import importlib
import os
import signal
import socket
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, settings

CHECKOUT = Path(__file__).resolve().parents[2]
NAME = "ansible_collections.lossless.mysql_ha"


def _make_importable() -> None:
    """Prepend a collections path for this checkout; fail if another checkout is imported anyway."""
    if str(CHECKOUT) not in sys.path:
        sys.path.append(str(CHECKOUT))
    from lab.collection_tree import ensure

    collections = str(ensure(CHECKOUT))
    if collections not in sys.path:
        sys.path.insert(0, collections)
    found = importlib.import_module(f"{NAME}.plugins.module_utils.gtid").__file__
    if found is None or CHECKOUT not in Path(found).resolve().parents:
        raise RuntimeError(f"the tests of {CHECKOUT} would test {found}")


_make_importable()

# No deadline: timings are meaningless on a machine that also runs a lab. Every run uses the same examples, so that its
# failures are reproducible. HYPOTHESIS_PROFILE=dev tries new ones.
_QUIET = [HealthCheck.too_slow]
settings.register_profile("dev", deadline=None, max_examples=150, suppress_health_check=_QUIET)
settings.register_profile("ci", deadline=None, max_examples=150, suppress_health_check=_QUIET, derandomize=True)
settings.load_profile(os.environ.get("HYPOTHESIS_PROFILE", "ci"))


@pytest.fixture(autouse=True)
def _block_remote_connections(monkeypatch: pytest.MonkeyPatch) -> None:
    """Fail a unit test that connects to another machine: it would wait for a response or disturb that machine."""
    connect = socket.socket.connect

    def guarded(self: socket.socket, address: Any) -> None:
        if isinstance(address, tuple) and address[0] not in ("localhost", "::1") and not address[0].startswith("127."):
            pytest.fail(f"a unit test connects to {address[0]}")
        connect(self, address)

    monkeypatch.setattr(socket.socket, "connect", guarded)


@pytest.fixture(autouse=True)
def default_umask() -> Iterator[None]:
    """Give each test the same umask: a service's ``main`` that runs in this process changes it."""
    previous = os.umask(0o022)
    yield
    os.umask(previous)


@pytest.fixture(autouse=True)
def _restore_signal_handlers() -> Iterator[None]:
    """Remove the handlers that a service's ``main`` installs in this process: it would no longer end on SIGTERM."""
    before = {number: signal.getsignal(number) for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP)}
    yield
    for number, handler in before.items():
        signal.signal(number, handler)
