# SPDX-License-Identifier: GPL-3.0-or-later
"""A promotion without a proof appears once in the history, from whichever host it was made."""

from __future__ import annotations

import contextlib
import dataclasses
import json

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import config, forced_promotions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.history import History
from ansible_collections.lossless.mysql_ha.tests.unit.topology.situations import term, uuid

from .config_samples import cluster_file, manager_file

FIRST = dataclasses.replace(term(3, 1), term=1)
FORCED = dataclasses.replace(FIRST, term=1001, primary_uuid=uuid(3), proof="unproven", reason="decided by ann")


@pytest.fixture
def recorded(tmp_path):
    (cluster,) = config.parse(json.dumps(manager_file(clusters=[cluster_file()]))).clusters

    def record(*promotions):
        forced_promotions.record(history, cluster, promotions)
        return history.entries(cluster.name)

    with contextlib.closing(History(str(tmp_path / "state"))) as history:
        yield record


def test_forced_promotion_is_recorded_once(recorded):
    recorded(FIRST, FORCED)
    (entry,) = recorded(FIRST, FORCED)
    shown = [entry[key] for key in ("trigger", "old_primary", "new_primary", "term", "zero_loss")]
    assert shown == ["forced", "db1", "db3", 1001, "unproven"]


@pytest.mark.parametrize(
    "promotions",
    [(), (FIRST,), (FIRST, dataclasses.replace(FORCED, proof="proven")), (dataclasses.replace(FORCED, term=1),)],
)
def test_other_terms_are_not(recorded, promotions):
    assert not recorded(*promotions)
