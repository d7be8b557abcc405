# SPDX-License-Identifier: GPL-3.0-or-later
"""The summary of what an operator is asked to give up."""

import json

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin.archive_contents import describe


def archive(directory, tables, statements=0, undecoded=()):
    """Each table's rows are in one event."""
    directory.mkdir()
    counted = [{"schema": s, "table": t, "write": 0, "update": 1, "delete": 0} for s, t, _n in tables]
    lines = [{"kind": "row", "schema": s, "table": t} for s, t, n in tables for _row in range(n)]
    lines += [{"kind": "statement"}] * statements
    (directory / "rows.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    rows = {"statements": statements, "undecoded": list(undecoded)}
    (directory / "manifest.json").write_text(json.dumps({"tables": counted, "rows": rows}))
    return str(directory)


HEARTBEATS = ("lossless_ha", "heartbeat", 900)


def test_rows_are_counted_by_table_across_archives(tmp_path):
    binlog = archive(tmp_path / "a", [HEARTBEATS, ("bank", "account", 2), ("bank", "ledger", 3)])
    relay_log = archive(tmp_path / "b", [("bank", "account", 5)])
    expected = "The archive has 7 row changes in bank.account, 3 row changes in bank.ledger."
    assert describe(f"{binlog}, {relay_log}") == expected


@pytest.mark.parametrize(
    ("others", "expected"),
    [({}, "no application data"), ({"statements": 2}, "has 2 statements."), ({"undecoded": [{}]}, "NOT in rows.jsonl")],
)
def test_no_application_data_is_claimed_only_if_everything_was_decoded(tmp_path, others, expected):
    assert expected in describe(archive(tmp_path / "a", [HEARTBEATS], **others))


def test_nothing_is_claimed_about_an_unreadable_archive(tmp_path):
    assert describe(f"{archive(tmp_path / 'a', [HEARTBEATS])}, {tmp_path}") == describe("") == ""
    (tmp_path / "a" / "rows.jsonl").unlink()
    assert describe(str(tmp_path / "a")) == ""
