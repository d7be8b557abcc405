# SPDX-License-Identifier: GPL-3.0-or-later
"""A drill begins only on a lossless cluster, but waits out a replica that MySQL counts twice."""

from __future__ import annotations

import itertools
from types import SimpleNamespace

import pytest

from harness.cluster import Cluster
from harness.errors import HarnessError

LOSSLESS, SURPLUS, AT_RISK = ("lossless", 2), ("lossless_uncertain", 3), ("lossless_at_risk", 1)


def primary(first, then):
    samples = itertools.chain([first], itertools.repeat(then))

    def observe():
        verdict, clients = next(samples)
        state = SimpleNamespace(term=SimpleNamespace(n=2), semi_sync=SimpleNamespace(clients=clients))
        return SimpleNamespace(states={"db1": state}), SimpleNamespace(verdict=verdict, primary="db1", reasons=())

    return Cluster.primary(SimpleNamespace(observe=observe))


def test_reconnected_replica_is_waited_out():
    assert primary(SURPLUS, LOSSLESS).semi_sync.clients == 2


@pytest.mark.parametrize(("first", "then"), [(SURPLUS, SURPLUS), (AT_RISK, LOSSLESS)])
def test_lasting_surplus_and_other_verdicts_are_errors(first, then):
    with pytest.raises(HarnessError, match=first[0]):
        primary(first, then)
