"""A client process that writes one large transaction through the write endpoint.

Configuration: address, port, user, password, tls_ca, megabytes, batch, and notes, the file for its output lines:

    {"type": "large", "batch", "what", "rows", "at", "error"}

``what``: began, committing (all rows are sent, COMMIT follows), then acknowledged or unknown. It uses one session.
"""

from __future__ import annotations

import argparse
import json
import os
import time
from pathlib import Path
from typing import Any

import pymysql

TABLE = "lossless_drill.large"
ROW = 1 << 20
CONNECT_WITHIN = 30.0
CREATE = (
    f"CREATE TABLE IF NOT EXISTS {TABLE} (batch VARCHAR(64), number INT, body MEDIUMBLOB, PRIMARY KEY (batch, number))"
)
INSERT = f"INSERT INTO {TABLE} (batch, number, body) VALUES (%s, %s, %s)"


def connect(config: dict[str, Any]) -> Any:
    """Connect, with retries. They are safe because the transaction has not started."""
    ends = time.monotonic() + CONNECT_WITHIN
    while True:
        try:
            return pymysql.connect(
                host=config["address"],
                port=config["port"],
                user=config["user"],
                password=config["password"],
                ssl={"ca": config["tls_ca"]},
                connect_timeout=5,
                read_timeout=600,
            )
        except pymysql.err.OperationalError:
            if time.monotonic() > ends:
                raise
            time.sleep(0.1)


def write(config: dict[str, Any]) -> None:
    """Write random bytes, so that compression does not shrink the transaction."""
    with Path(config["notes"]).open("a") as notes:

        def note(what: str, error: str = "") -> None:
            line = {"type": "large", "batch": config["batch"], "what": what, "rows": config["megabytes"]}
            notes.write(json.dumps({**line, "at": time.time(), "error": error}) + "\n")
            notes.flush()
            os.fsync(notes.fileno())

        try:
            connection = connect(config)
            with connection, connection.cursor() as cursor:
                cursor.execute(CREATE)
                note("began")
                for number in range(config["megabytes"]):
                    cursor.execute(INSERT, (config["batch"], number, pymysql.Binary(os.urandom(ROW))))
                note("committing")
                connection.commit()
        except (pymysql.err.MySQLError, OSError) as error:
            note("unknown", f"{type(error).__name__}: {error}")
        else:
            note("acknowledged")


def main() -> None:
    parser = argparse.ArgumentParser(description="One large transaction through the write endpoint.")
    parser.add_argument("--config", required=True)
    write(json.loads(Path(parser.parse_args().config).read_text()))


if __name__ == "__main__":
    main()
