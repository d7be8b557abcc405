"""SQLAlchemy, or PyMySQL in the manner that the argument names. run.py describes the input and the output."""

from __future__ import annotations

import contextlib
import importlib
import itertools
import signal
import ssl
import sys
import time
from collections.abc import Callable, Iterator
from os import environ
from typing import Any

import pymysql

Request = Callable[[int], Iterator[str]]
"""Yields each stage as it begins."""
REPORT_SECONDS, _PATIENCE = 8, 6
_INSERT, _UPDATE = "INSERT INTO request VALUES ({}, 0)", "UPDATE request SET done = 1 WHERE id = {}"


def _transaction(execute: Callable[[str], object], commit: Callable[[], object], row: int) -> Iterator[str]:
    yield "unchanged"
    execute(_INSERT.format(row))
    yield "changed"
    execute(_UPDATE.format(row))
    yield "commit"
    commit()


def _sqlalchemy(options: dict[str, Any]) -> tuple[Request, type[Exception]]:
    library = importlib.import_module("sqlalchemy")
    engine = library.create_engine("mysql+pymysql://", connect_args=options, pool_pre_ping=True)

    def request(row: int) -> Iterator[str]:
        with engine.connect() as connection:
            yield from _transaction(connection.exec_driver_sql, connection.commit, row)

    return request, library.exc.DBAPIError


def _pymysql(options: dict[str, Any], manner: str) -> tuple[Request, type[Exception]]:
    kept: list[Any] = []

    def request(row: int) -> Iterator[str]:
        with contextlib.ExitStack() as closing:
            connection = (
                kept.pop()
                if kept
                else pymysql.connect(
                    **options, autocommit=None, init_command=f"SET autocommit = {int(manner == 'autocommit')}"
                )
            )
            closing.callback(connection.close)
            if manner == "report":
                yield "unchanged"
                connection.query(f"SELECT SLEEP({REPORT_SECONDS}), (SELECT COUNT(*) FROM request)")
            elif manner == "autocommit":
                yield "commit"
                connection.query(_INSERT.format(row))
            else:
                yield from _transaction(connection.query, connection.commit, row)
            if manner not in ("per_request", "report"):
                closing.pop_all()
                kept.append(connection)

    return request, pymysql.MySQLError


def _give_up(*_details: object) -> None:
    """End a request that hangs. PyMySQL's own timeouts do not cover all of a login."""
    raise TimeoutError


def main(manner: str) -> None:
    options: dict[str, Any] = {name: environ[f"APP_{name.upper()}"] for name in ("host", "user", "password")}
    options |= {"port": int(environ["APP_PORT"]), "database": "lossless_drill"}
    options |= {"connect_timeout": 20, "read_timeout": 30, "ssl": ssl.create_default_context(cafile=environ["APP_CA"])}
    signal.signal(signal.SIGALRM, _give_up)
    request, failure = _sqlalchemy(options) if manner == "sqlalchemy" else _pymysql(options, manner)
    for row in itertools.count(int(environ["APP_FIRST_ID"])):
        began, stages, text = time.time(), ["connect"], ""
        signal.alarm(_PATIENCE + REPORT_SECONDS * (manner == "report"))
        try:
            stages.extend(request(row))
            stages.append("done")
        except failure as error:
            text = str(getattr(error, "orig", error).args[0])
        signal.alarm(0)
        print(int(began * 1000), int(time.time() * 1000), row, stages[-1], text, flush=True)
        time.sleep(int(environ["APP_PAUSE_MS"]) / 1000)


if __name__ == "__main__":
    main(sys.argv[1])
