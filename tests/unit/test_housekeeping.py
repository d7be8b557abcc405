# SPDX-License-Identifier: GPL-3.0-or-later
"""The rules for scheduled events, harmless transactions, differing replicas and warnings."""

from __future__ import annotations

from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.findings import TableResult
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.record import verdicts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.housekeeping import conntrack, facts, findings
from ansible_collections.lossless.mysql_ha.plugins.module_utils.housekeeping.harmless_errant import changes_no_data
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.full_check import FullCheck, with_rejections
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.event_states import Event, Record, plan
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import HostReport

IDLE = "REPLICA_SIDE_DISABLED"


@pytest.mark.parametrize(
    ("status", "record", "due"),
    [
        (IDLE, Record(True, 5), ["enable"]),
        ("SLAVESIDE_DISABLED", Record(True, None), ["enable"]),
        (IDLE, Record(False, 5), ["disable"]),
        (IDLE, Record(True, 4), ["unknown"]),
        (IDLE, None, ["unknown"]),
        ("ENABLED", Record(True, 5), []),
        ("ENABLED", Record(True, 4), ["record"]),
        ("DISABLED", Record(True, 5), ["record"]),
    ],
)
def test_event_runs_only_if_its_last_change_is_recorded(status, record, due):
    found = plan({("s", "e"): Event(status, 5)}, {("s", "e"): record} if record else {})
    assert [what for what, names in found._asdict().items() if names] == due


@pytest.mark.parametrize(
    ("statement", "harmless"),
    [
        ("flush privileges", True),
        ("use `a``; b`; /* tool */ FLUSH\nTABLES", True),
        ("ANALYZE TABLE t", True),
        ("BEGIN", False),
        ("REPAIR TABLE t", False),
        ("/* FLUSH */ DROP TABLE t /* */ FLUSH ", False),
        ("/*!50000 DROP TABLE */ flush ", False),
        ("use `FLUSH `; TRUNCATE t", False),
    ],
)
def test_harmless_statements(statement, harmless):
    assert changes_no_data({"Event_type": "Query", "Info": statement}) is harmless


def test_only_a_full_comparison_clears_a_replica():
    results = [
        TableResult("s", "bad", "db2", "recent_time", "different", difference_count=1),
        TableResult("s", "bad", "db2", "whole", "pass"),
        TableResult("s", "recent", "db2", "recent_time", "pass"),
        TableResult("s", "part", "db2", "whole", "pass", covered=0.5),
        TableResult("s", "late", "db2", "whole", "lagging"),
        TableResult("s", "good", "db2", "whole", "pass"),
    ]
    assert verdicts(results, {"db2": "u"}) == ({("u", "s", "bad")}, {("u", "s", "good")})


@pytest.mark.parametrize(
    ("days", "codes"), [(91, []), (22, ["ca_expires"]), (20, ["certificate_expires", "ca_expires"])]
)
def test_certificates_warn_weeks_before(days, codes):
    expiry = dict.fromkeys(("server", facts.CA), days * 86400)
    assert [code for code, _text in findings.of_certificates(expiry, 30, 0)] == codes


def test_low_disk_space():
    disks = [facts.Disk(0.09, 1 << 30, "/low"), facts.Disk(0.09, 1 << 40, "/huge"), facts.Disk(0.2, 1, "/small")]
    assert [text.split()[0] for _code, text in findings.of_disks(disks)] == ["/low"]


def test_expired_certificates_stay_in_the_status():
    last = FullCheck(1, 7, hosts={"db1": HostReport(certificates={"server": 2})})
    found = with_rejections(FullCheck(3, 0, rejecting={"db1": "certificate has expired"}), last, 7)
    assert (found.revision, found.hosts) == (7, last.hosts) and "has expired" in found.risks[0]


@pytest.mark.parametrize(("timeout", "warnings"), [(432000, 0), (600, 1), (None, 0)])
def test_conntrack_entries_must_outlast_the_keepalive_time(tmp_path, timeout, warnings):
    for directory in ("ipv4", "netfilter"):
        (tmp_path / directory).mkdir()
    (tmp_path / "ipv4/tcp_keepalive_time").write_text("7200\n")
    if timeout:
        (tmp_path / "netfilter/nf_conntrack_tcp_timeout_established").write_text(f"{timeout}\n")
    assert len(list(conntrack.timeout_warnings(tmp_path / "netfilter"))) == warnings


def test_connection_tracking_table_is_enlarged_and_watched(tmp_path):
    assert conntrack.usage(tmp_path) is None
    for name, value in {"count": 60_000, "max": 65_536, "buckets": 16_384}.items():
        (tmp_path / f"nf_conntrack_{name}").write_text(f"{value}\n")
    assert [code for code, _text in findings.of_conntrack(conntrack.usage(tmp_path))] == ["conntrack_table_full"]
    for memory in (4 << 30, 1 << 30):
        conntrack.enlarge(memory, tmp_path)
        assert (tmp_path / "nf_conntrack_max").read_text() == "524288"
    assert not list(findings.of_conntrack(conntrack.usage(tmp_path)))


def test_paths_that_cannot_be_read_are_reported(tmp_path):
    session = mock.Mock()
    session.one.side_effect = [
        {"ca": f"{tmp_path}/ca.pem", "cert": __file__},
        {"data": f"{tmp_path}/", "log": f"{tmp_path}/logs/bin"},
    ]
    assert facts.unreadable_paths(session) == [f"{tmp_path}/ca.pem", f"{tmp_path}/logs"]
