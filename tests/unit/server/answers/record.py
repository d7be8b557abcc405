# SPDX-License-Identifier: GPL-3.0-or-later
"""Recorder of a lab server's responses: ``python -m tests.unit.server.answers.record CONTAINER > x.json``.

It is read-only, and runs the statements of ``server/read.py`` and ``server/schema.py``. For a missing table it records
the error number. ``situations.py`` records without a lab.
"""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Sequence
from typing import Any

# This import makes the collection importable.
from tests.unit import conftest  # noqa: F401  # pylint: disable=unused-import

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import read, schema, settings  # isort: skip

# Runs on the host of the server's socket.
ASK = """
import decimal, json, sys
import pymysql, pymysql.cursors
connection = pymysql.connect(user="root", unix_socket=sys.argv[1], cursorclass=pymysql.cursors.DictCursor)
answers = {}
with connection.cursor() as cursor:
    for name, sql, values in json.load(sys.stdin):
        try:
            cursor.execute(sql, values)
        except pymysql.err.MySQLError as error:
            answers[name] = {"errno": error.args[0]}
            continue
        rows = cursor.fetchall()
        for row in rows:
            for key, value in row.items():
                if isinstance(value, decimal.Decimal):
                    row[key] = int(value) if value == value.to_integral_value() else str(value)
                elif isinstance(value, bytes):
                    row[key] = value.decode()
        answers[name] = list(rows)
json.dump(answers, sys.stdout, default=str)
"""


def statements() -> list[tuple[str, str, list[str] | None]]:
    names = [*read._IDENTITY, *settings.NAMES]
    return [
        ("variables", read._VARIABLES.format(names=", ".join(["%s"] * len(names))), names),
        ("replica_status", "SHOW REPLICA STATUS", None),
        ("connection", read._CONNECTION, None),
        ("term", schema.SELECT_TERM, None),
        ("heartbeats", schema.SELECT_HEARTBEATS, None),
    ]


def query_server(python: Sequence[str], socket: str) -> dict[str, Any]:
    """Return the responses of the server at ``socket``. ``python``: the command that runs Python on its host."""
    done = subprocess.run(
        [*python, "-c", ASK, socket], input=json.dumps(statements()), capture_output=True, text=True, check=True
    )
    answers = json.loads(done.stdout)
    answers["variables"].sort(key=lambda row: row["name"])
    version = next(row["value"] for row in answers["variables"] if row["name"] == "version")
    return {"source": f"recorded from MySQL {version}", **answers}


def as_text(answers: dict[str, Any]) -> str:
    return json.dumps(answers, indent=1, sort_keys=True) + "\n"


def main(container: str, socket: str = "/run/mysqld/mysqld.sock") -> None:
    sys.stdout.write(as_text(query_server(["docker", "exec", "-i", container, "python3"], socket)))


if __name__ == "__main__":
    main(*sys.argv[1:])
