# SPDX-License-Identifier: GPL-3.0-or-later
"""What a support bundle hides."""

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.installation import redaction

HEAD = "2026-01-31T03:12:04.1Z 7 [ERROR] [MY-010584] [Repl] "


@pytest.mark.parametrize(
    "message",
    [
        "Duplicate entry 'O'Hara canary' for key 't.PRIMARY'",
        "Error on query. Query: 'INSERT INTO t\nVALUES (canary)'",
        'Invalid JSON text: "canary"',
        "A temporary password is generated for root@localhost: canary",
        "cannot reach https://chat.example/canary",
        "index mismatch: TUPLE (info_bits=0, 2 fields): canary",
        "mysqld got signal 11\nQuery (7f): SELECT canary",
        "Event Scheduler: [root@localhost][shop.nightly] Table has no partition for value canary",
        "Unsafe statement written to the binary log. Statement: DELETE FROM t WHERE id = canary LIMIT 1",
        "Replica SQL for channel '': Table has no partition for value canary, Error_code: 1526",
    ],
)
def test_the_error_log_keeps_a_message_and_hides_its_values(message):
    (line,) = redaction.error_log((HEAD + message).splitlines())
    assert line.startswith(HEAD + message[:12]) and "canary" not in line


def test_an_applier_error_keeps_its_transaction_table_and_codes():
    gtid = "3e11fa47-71ca-11e1-9e33-c80aa9429562:tag:23"
    message = (
        f"Replica SQL for channel '': Worker 1 failed executing transaction '{gtid}' at source log binlog.000002;"
        " Could not execute Write_rows event on table shop.orders; Duplicate entry 'canary' for key 'orders.PRIMARY',"
        " Error_code: 1062; handler error HA_ERR_FOUND_DUPP_KEY, Error_code: MY-001062"
    )
    expected = f"Replica SQL for channel [hidden] {gtid}, shop.orders, Error_code: 1062, Error_code: MY-001062"
    assert redaction.text(message) == expected


def test_a_crash_report_keeps_its_signal_and_stack_trace_without_the_statement():
    kept = [
        "2026-01-31T03:12:04Z UTC - mysqld got signal 11 ;",
        "Signal SIGSEGV (Address not mapped to object) at address 0x0",
        " #3 0x55d1c0a1b2c3 _Z11mysql_parseP3THDP12Parser_state",
        "/usr/sbin/mysqld(my_print_stacktrace(unsigned char const*, unsigned long)+0x41) [0x55d1c0a1b2c3]",
    ]
    statement = ["Query (7f1c2800a0e0): INSERT INTO t", "VALUES (canary),", " #1 canary", "f(canary) [1]"]
    repeated = [f"2026-01-31T03:12:04.000001Z 0 [System] [MY-013951] [Server] {line}" for line in kept + statement]
    assert list(redaction.error_log([*kept, *statement, *repeated])) == kept


def test_settings_keep_all_but_their_secrets():
    given = {"clusters": [{"name": "a", "password": "canary", "hooks": {"after": ["x"]}, "why": "it can't", "k": 1}]}
    hidden = dict.fromkeys(("password", "hooks"), redaction.HIDDEN)
    assert redaction.document(given) == {"clusters": [{**given["clusters"][0], **hidden}]}
    assert list(redaction.secrets_in(given)) == ["canary"]
    lines = ["port = 3306", "ldap-bind-root-pwd = canary"]
    assert redaction.options(lines) == ["port = 3306", "ldap-bind-root-pwd =[hidden]"]
