# SPDX-License-Identifier: GPL-3.0-or-later
"""The report of rejoin_city. A filter may be imported only after this directory's conftest.py has set up Ansible."""

from ansible_collections.lossless.mysql_ha.plugins.filter.lost_rows import lost_rows

A, B = (f"{digit * 8}-0000-0000-0000-000000000000" for digit in "ab")


def test_the_report_names_each_archive_that_adds_rows_and_each_server_that_is_missing():
    def waits(lost):
        return {"code": "may_be_acknowledged", "evidence": {"gtids": lost, "archive": "/x"}}

    results = {"db1": waits(f"{A}:5-6"), "db2": waits(f"{A}:5-9"), "db3": waits(f"{B}:1"), "db4": {"skipped": True}}
    report = lost_rows({**results, "db5": {"unreachable": True, "skipped": True, "msg": "no route"}})
    text = "\n".join(report["lines"])
    assert [f"{host}:/x/rows.jsonl" in text for host in results] == [False, True, True, False]
    assert text.endswith(f"mysql_ha_given_up={A}:5-9,{B}:1")
    assert "db5 has not rejoined, and may have further rows" in text
    assert not report["complete"]


def test_rows_that_only_a_witness_has_are_reported_and_an_unread_witness_is_named():
    def has(gtids):
        return {"lost": [{"gtids": gtids, "archive": "/w", "promoted_at": "noon", "contents": "3 row changes."}]}

    servers = {"db2": {"code": "may_be_acknowledged", "evidence": {"gtids": f"{A}:5-6", "archive": "/x"}}}
    report = lost_rows(servers, {"db2": has(f"{A}:5-6"), "ha1": has(f"{A}:7"), "ha2": {"skipped": True}})
    located = [line for line in report["lines"] if line.startswith("Lost rows")]
    assert located == ["Lost rows: db2:/x/rows.jsonl", "Lost rows: ha1:/w/rows.jsonl"]
    assert "The primary lacks 3 transactions" in report["lines"][-2]
    assert lost_rows({}, {"ha1": has(f"{A}:7")})["complete"]
    assert "cannot reach db4" in lost_rows({}, {"ha1": {"lost": [], "unanswered": ["db4"]}})["lines"][0]
    unread = lost_rows({}, {"ha1": {"unreachable": True, "msg": "no route"}})
    assert not unread["complete"] and "ha1 was not read" in unread["lines"][0]
