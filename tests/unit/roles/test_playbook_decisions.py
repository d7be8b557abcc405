# SPDX-License-Identifier: GPL-3.0-or-later
"""Decisions that playbooks leave to Python."""

from __future__ import annotations

import base64
import json

import pytest
from ansible_collections.lossless.mysql_ha.plugins.filter.rejoin_evidence import rejoin_evidence
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.render import health


@pytest.mark.parametrize(
    ("verdict", "findings", "expected"),
    [
        ("lossless", {}, "serving complete redundant healthy"),
        ("lossless", {"withdrawn_proofs": [{}]}, "serving complete redundant"),
        ("lossless_at_risk", {"reasons": ["db2: sync_binlog is 0, not 1"]}, "serving complete"),
        ("lossless_at_risk", {"reasons": ["db2 is unreachable"]}, "serving"),
        ("group_ok", {"reasons": ["db2 lags"]}, "serving complete redundant"),
        ("group_ok_no_tolerance", {}, "serving complete"),
        ("blocked", {}, ""),
    ],
)
def test_health_of_either_topology(verdict, findings, expected):
    nothing = dict.fromkeys(("reasons", "routing_problems", "withdrawn_proofs", "host_warnings"), ())
    found = health({"verdict": verdict, **nothing, **findings})
    assert [name for name, holds in found.items() if holds] == expected.split()


@pytest.mark.parametrize(
    ("record", "written", "method"),
    [
        ({"state": "verified", "at": 11}, 11, "rewound"),
        ({"state": "verified", "at": 9}, 11, ""),
        ({"state": "to_be_cloned", "at": 11}, 11, ""),
        ({}, 11, "cloned"),
        ({}, 9, ""),
    ],
)
def test_only_a_finished_rejoin_of_this_run_is_evidence(record, written, method):
    content = base64.b64encode(json.dumps({"archive": "/a, /b", "gtids": "g", **record}).encode())
    search = {"files": [{"mtime": written}], "bring_back_member": {"name": "db1"}}
    archives = [{"bring_back_server": "db2", "path": "/c"}]
    first, *rest = rejoin_evidence([{"content": content, "bring_back_found": search}], archives, {"db2": "h"}, "10")
    assert first == {"server": "db2", "how": "archived and cloned", "path": "/c", "errant": "h"}
    assert rest == [{"server": "db1", "how": f"archived and {method}", "path": "/a", "errant": "g"}] * bool(method)
