# SPDX-License-Identifier: GPL-3.0-or-later
"""A client that acknowledges without being a member earns no lease, and supports no proof."""

from __future__ import annotations

import dataclasses

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import foreign_ack_plan, lease
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import acknowledgers

from . import history, seams
from .scenario import WITH_FOREIGN_CLIENTS, Fault
from .search import search
from .test_write_stalls import LAYOUTS, THREE, run

REFUSAL = "is not a registered semi-sync replica"


def incident(retry: str = "") -> tuple[Fault, ...]:
    """The client takes the place of a stopped receiver in MySQL's count, and stays with the isolated primary."""
    return (
        Fault("stop_receiver", "db3", lasts=5),
        Fault("foreign_client", "db1", retry, lasts=20, after=0.3),
        Fault("isolate", "db1", "host", lasts=15, after=3),
    )


@pytest.mark.parametrize("layout", LAYOUTS)
def test_failover_is_proven_once_the_client_is_ended(layout):
    assert run(LAYOUTS[layout], *incident()).promotions == 1


@pytest.mark.parametrize("layout", LAYOUTS)
def test_reconnecting_client_prevents_the_proof(layout):
    found = run(LAYOUTS[layout], *incident("0.6"))
    assert not found.promotions and REFUSAL in found.describe(full=True), found.describe()


def test_queried_primary_without_a_keeper_shows_its_client():
    stopped, client, _partition = incident()
    cut = Fault("cut_replication", "db1", lasts=15, after=4)
    found = run(THREE, Fault("stop_keeper", "db1", lasts=20), stopped, client, cut, Fault("replace_primary", "db1"))
    assert REFUSAL in found.describe(full=True), found.describe()


@pytest.mark.parametrize(
    ("change", "retry", "code"),
    [
        ((acknowledgers, "classify", lambda term, dumps, real=acknowledgers.classify: real(None, dumps)), "", "lease"),
        ((lease, "doubt", lambda beat, previous: beat), "0.6", "lease"),
        ((acknowledgers, "FOREIGN", 0), "0.6", "lost"),
        ((foreign_ack_plan.Sightings, "expects_return", lambda self, now: False), "1.6", "lost"),
    ],
)
def test_mutant_is_found(change, retry, code):
    run(THREE, *incident(retry))
    with seams.applied([change]):
        assert history.run(dataclasses.replace(THREE, faults=incident(retry))).code == code


@pytest.mark.parametrize("count", [8, pytest.param(500, marks=pytest.mark.long)])
def test_generated_histories_keep_every_promise(count):
    found = search(range(WITH_FOREIGN_CLIENTS, WITH_FOREIGN_CLIENTS + count))
    assert not found.failures, found
