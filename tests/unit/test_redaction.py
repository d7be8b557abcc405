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
    ],
)
def test_the_error_log_keeps_a_message_and_hides_its_values(message):
    (line,) = redaction.error_log((HEAD + message).splitlines())
    assert line.startswith(HEAD + message[:12]) and "canary" not in line


def test_settings_keep_all_but_their_secrets():
    given = {"clusters": [{"name": "a", "password": "canary", "hooks": {"after": ["x"]}, "why": "it can't", "k": 1}]}
    hidden = dict.fromkeys(("password", "hooks"), redaction.HIDDEN)
    assert redaction.document(given) == {"clusters": [{**given["clusters"][0], **hidden}]}
    assert list(redaction.secrets_in(given)) == ["canary"]
    lines = ["port = 3306", "ldap-bind-root-pwd = canary"]
    assert redaction.options(lines) == ["port = 3306", "ldap-bind-root-pwd =[hidden]"]
