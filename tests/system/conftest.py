# SPDX-License-Identifier: GPL-3.0-or-later
"""The state in which a test needs the lab. Each fixture establishes it, whatever ran before."""

from __future__ import annotations

import pytest

from harness.cluster import Cluster

from . import playbooks

_INSTALLED = ("/etc/lossless-mysql-ha", "/usr/lib/lossless-mysql-ha")


def _make(target: str) -> None:
    done = playbooks.make(target)
    assert done.returncode == 0, playbooks.end(done.stdout)


@pytest.fixture
def new_hosts() -> None:
    """Provide hosts on which the collection has installed nothing."""
    if any(playbooks.on_host(host, "ls", "-d", *_INSTALLED).strip() for host in playbooks.HOSTS):
        _make("lab-new")


@pytest.fixture
def deployed() -> Cluster:
    """Return a lossless semi-sync cluster. Any server may be its primary."""
    _make("deployed")
    return Cluster.open()
