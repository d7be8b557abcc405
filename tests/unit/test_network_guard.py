# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the ``conftest.py`` guard that keeps unit tests from connecting to other machines."""

from __future__ import annotations

import socket

import pytest


def test_remote_connection_fails_the_test() -> None:
    with socket.socket() as client, pytest.raises(pytest.fail.Exception, match=r"nowhere\.invalid"):
        client.connect(("nowhere.invalid", 9))


def test_loopback_connection_is_allowed() -> None:
    with socket.socket() as listening, socket.socket() as client:
        listening.bind(("127.0.0.1", 0))
        listening.listen()
        client.connect(listening.getsockname())
