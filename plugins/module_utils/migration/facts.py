# SPDX-License-Identifier: BSD-2-Clause
"""Read what ``preflight`` judges, from the source and from the members."""

from __future__ import annotations

import os
import re
from typing import Any, Callable, Mapping, Sequence

from ..backup import programs
from ..backup.full.fallback_dump import FLOAT_COLUMNS
from ..housekeeping.facts import BYPASS_FENCING
from ..server import keyring, schema
from ..server.deadline import StallTimeout
from ..server.dialect import version_tuple
from ..server.read import ACTIVE_PLUGINS, read_log
from ..server.session import Session, StatementFailed
from ..server.session_variables import statement as reset_session
from ..server.settings import normal
from ..server.state import MIGRATION_CHANNEL
from ..server.table_list import SYSTEM, UNFIT_TABLES
from ..sql_text import identifier
from ..upgrade import run as upgrade
from . import settings
from .accounts import quoted, read_grants
from .model import STALL, WITHIN
from .preflight import SourceFacts, Target

_VARIABLES = "SELECT LOWER(VARIABLE_NAME) AS name, VARIABLE_VALUE AS value FROM performance_schema.global_variables"
_LOADED = """SELECT LOWER(PLUGIN_NAME) AS name, PLUGIN_LIBRARY AS file FROM information_schema.PLUGINS
    WHERE PLUGIN_STATUS = 'ACTIVE' AND PLUGIN_LIBRARY IS NOT NULL"""
_COMPONENTS = "SELECT REPLACE(component_urn, 'file://', '') AS name FROM mysql.component"
_REPLICATES = f"""SELECT 1 FROM performance_schema.replication_connection_status
    WHERE CHANNEL_NAME <> '{MIGRATION_CHANNEL}' AND (CHANNEL_NAME <> '' OR SERVICE_STATE <> 'OFF')"""
_REPLICA_FILTERS = (
    "SELECT FILTER_NAME AS name FROM performance_schema.replication_applier_global_filters WHERE FILTER_RULE <> ''"
)
_EVENTS = "SELECT 1 FROM information_schema.EVENTS LIMIT 1"
_TIME_ZONES = "SELECT 1 FROM mysql.time_zone_name LIMIT 1"
_ACCOUNTS = "SELECT User AS user, Host AS host FROM mysql.user WHERE account_locked = 'N'"
_ROLES = """WITH RECURSIVE held (user, host) AS (SELECT User, Host FROM mysql.user WHERE (User, Host) = (%s, %s)
    UNION SELECT FROM_USER, FROM_HOST FROM held JOIN mysql.role_edges ON (TO_USER, TO_HOST) = (user, host))
    SELECT user, host FROM held"""
_FLOATS = f"""SELECT TABLE_SCHEMA AS s, TABLE_NAME AS t, COLUMN_NAME AS name
    FROM information_schema.COLUMNS JOIN information_schema.TABLES USING (TABLE_SCHEMA, TABLE_NAME)
    WHERE TABLE_TYPE = 'BASE TABLE' AND TABLE_SCHEMA NOT IN {SYSTEM} AND {FLOAT_COLUMNS}"""
_OFFSET = "TIMESTAMPDIFF(MINUTE, {0}, CONVERT_TZ({0}, '+00:00', %s)) AS month_{1}"


def read_source(session: Session, releases: Sequence[tuple[int, ...]], *, floats: bool = False) -> SourceFacts:
    """Read the source. A fact that it refuses is listed in ``unread``, and the others are read all the same.

    :param releases: those of the members.
    :param floats: look for FLOAT values of more than six digits, which reads their tables.
    """
    variables, grants = _variables(session), read_grants(session)
    user, _at, host = str(session.one("SELECT CURRENT_USER() AS name", within=WITHIN)["name"]).rpartition("@")
    is_older = any(each > version_tuple(session.version) for each in releases)
    readers: Mapping[str, Callable[[], Mapping[str, Any]]] = {
        "plugins": lambda: {"plugins": _plugins(session), "missing_here": _missing_here(session)},
        "tables": lambda: _tables(session),
        "FLOAT values": lambda: {"with_floats": _rounded_by_mysqldump(session) if floats else ()},
        "binlog filters": lambda: {"filters": _filters(session) if variables["log_bin"] == "ON" else ()},
        "replication": lambda: _replication(session),
        "time zone tables": lambda: {"has_time_zones": bool(session.query(_TIME_ZONES, within=WITHIN))},
        "events": lambda: {"has_events": bool(session.query(_EVENTS, within=WITHIN))},
        "accounts": lambda: _accounts(session, user),
        "the upgrade checks": lambda: {
            "upgrade": upgrade.read_facts(session, (), as_primary=True) if is_older else None
        },
    }
    found: dict[str, Any] = {}
    unread = {}
    for fact, read in readers.items():
        try:
            found.update(read())
        except StatementFailed as error:
            if not session.usable:
                raise
            unread[fact] = error.message
    privileges = {name for name, subject in grants if subject == "*.*"}
    own = _settings(session, variables)
    return SourceFacts(session.version, quoted(user, host), privileges, variables, own, unread=unread, **found)


def read_member(session: Session) -> Target:
    variables = _variables(session)
    options = [f"--{name}={value}" for name, value in variables.items()]
    options += [f"--{name}=ON" for name in _names(session, ACTIVE_PLUGINS)]
    has_time_zones = bool(session.query(_TIME_ZONES, within=WITHIN))
    own = _settings(session, variables)
    return Target(
        session.name, session.version, int(variables["server_id"]), own, options, _plugins(session), has_time_zones
    )


def predict_member(source: Session, host: Mapping[str, Any]) -> Target:
    """Describe a member from an entry of the module's option ``targets``. The source interprets its settings."""
    given = [line.removeprefix("--").partition("=") for line in host["options"]]
    pairs = [(name, value if equals else None) for name, equals, value in given] + list(host["settings"].items())
    options = dict(_option(name, value) for name, value in pairs)
    values = {name: options.get(name, default) for name, default in settings.DEFAULTS.items()}
    values[settings.TIME_ZONE] = options.get("default_time_zone", "SYSTEM")
    interpreted = [name for name in ("sql_mode", "character_set_server", "collation_server") if name in options]
    for name in interpreted:
        source.execute(f"SET SESSION {name} = %s", (options[name],), within=WITHIN)
        affected = (name, "collation_server") if name == "character_set_server" else (name,)
        values.update(source.one(f"SELECT {', '.join(f'@@{each} AS {each}' for each in affected)}", within=WITHIN))
        source.execute(*reset_session({}), within=WITHIN)
    own = _settings(source, values)
    if values[settings.TIME_ZONE].upper() == "SYSTEM":
        offset = host["utc_offset"]
        own[settings.TIME_ZONE] = settings.describe_zone(
            int(offset[:3]) * 60 + int(offset[0] + offset[3:5]), host["has_dst"]
        )
    lines = [f"--{name}={value}" for name, value in options.items()]
    return Target(host["name"], host["version"], host["server_id"], own, lines)


def _option(name: str, value: Any) -> tuple[str, str]:
    name = name.replace("-", "_").lower().removeprefix("loose_")
    if disabled := re.fullmatch("(?:skip|disable)_(.+)", name):
        return disabled[1], "OFF"
    text = "ON" if value is None else ",".join(map(str, value)) if isinstance(value, list) else str(value)
    return name, {"True": "ON", "False": "OFF"}.get(text) or re.sub(r"""^(["'])(.*)\1$""", r"\2", text)


def _names(session: Session, query: str) -> list[str]:
    return [str(row["name"]) for row in session.query(query, within=WITHIN)]


def _variables(session: Session) -> dict[str, str]:
    return {row["name"]: row["value"] or "" for row in session.query(_VARIABLES, within=WITHIN)}


def _settings(session: Session, variables: Mapping[str, str]) -> dict[str, str]:
    found = {name: normal(variables.get(name, default)) for name, default in settings.DEFAULTS.items()}
    months, zone = range(12), variables[settings.TIME_ZONE]
    columns = (_OFFSET.format(f"UTC_TIMESTAMP() + INTERVAL {each} MONTH", each) for each in months)
    offsets = list(session.one(f"SELECT {', '.join(columns)}", [zone] * len(months), within=WITHIN).values())
    found[settings.TIME_ZONE] = zone if None in offsets else settings.describe_zone(offsets[0], len(set(offsets)) > 1)
    return found


def _plugins(session: Session) -> dict[str, bool]:
    stored = _names(session, "SELECT LOWER(name) AS name FROM mysql.plugin")
    loaded = {name: name in stored for name in _names(session, _LOADED)}
    return {**loaded, **dict.fromkeys(_names(session, _COMPONENTS), True)}


def _missing_here(session: Session) -> list[str]:
    mysqld = programs.find("mysqld")
    directory = keyring.installation(mysqld).get("plugin-dir") if mysqld else None
    rows = session.query(_LOADED, within=WITHIN)
    return [row["name"] for row in rows if directory and not os.path.exists(os.path.join(directory, row["file"]))]


def _table(row: Mapping[str, Any]) -> str:
    return f"{identifier(row['s'])}.{identifier(row['t'])}"


def _tables(session: Session) -> dict[str, list[str]]:
    rows = session.query(UNFIT_TABLES, within=StallTimeout(STALL))
    return {
        "not_innodb": [_table(row) for row in rows if row["engine"] != "InnoDB"],
        "without_primary_key": [_table(row) for row in rows if row["keyless"]],
    }


def _rounded_by_mysqldump(session: Session) -> list[str]:
    columns = [(_table(row), identifier(row["name"])) for row in session.query(_FLOATS, within=StallTimeout(STALL))]
    rounded = "SELECT 1 FROM {0} WHERE {1} <> CAST(CAST({1} AS CHAR) AS FLOAT) LIMIT 1"
    return [".".join(each) for each in columns if session.query(rounded.format(*each), within=StallTimeout(STALL))]


def _filters(session: Session) -> list[str]:
    _name, rules = read_log(session, within=WITHIN)
    return [f"{rule.rpartition('.')[2]}={databases}" for rule, databases in rules.items()]


def _replication(session: Session) -> dict[str, Any]:
    return {
        "replicates": bool(session.query(_REPLICATES, within=WITHIN)),
        "replica_filters": _names(session, _REPLICA_FILTERS),
        "has_term": bool(schema.query_if_exists(session, schema.SELECT_TERM, within=WITHIN)),
    }


def _accounts(session: Session, own_user: str) -> dict[str, Any]:
    def revocations(user: str, host: str) -> list[str]:
        holders = (quoted(**row) for row in session.query(_ROLES, (user, host), within=WITHIN))
        return [f"REVOKE SUPER, CONNECTION_ADMIN, SYSTEM_USER ON *.* FROM {each}" for each in holders]

    bypassing = (row for row in session.query(BYPASS_FENCING, within=WITHIN) if row["user"] != own_user)
    return {
        "hosts": {quoted(**row): row["host"] for row in session.query(_ACCOUNTS, within=WITHIN)},
        "bypassing": {f"{row['user']}@{row['host']}": revocations(**row) for row in bypassing},
    }
