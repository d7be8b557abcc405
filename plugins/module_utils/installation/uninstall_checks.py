# SPDX-License-Identifier: BSD-2-Clause
"""Find what uninstalling would break on this host, and what nothing would repair afterwards."""

from __future__ import annotations

import os
from typing import Sequence

from ..errors import HaError
from ..files.durable_file import read_json_or_empty
from ..server import option_files
from ..server.session import Session
from . import paths

_WITHIN, _LISTED = 30.0, 20
_DEFINED = """SELECT CONCAT(kind, ' ', db, '.', name, ' (', definer, ')') AS object FROM (
    SELECT 'event' AS kind, EVENT_SCHEMA AS db, EVENT_NAME AS name, DEFINER AS definer FROM information_schema.EVENTS
    UNION ALL SELECT 'trigger', TRIGGER_SCHEMA, TRIGGER_NAME, DEFINER FROM information_schema.TRIGGERS
    UNION ALL SELECT 'view', TABLE_SCHEMA, TABLE_NAME, DEFINER FROM information_schema.VIEWS
        WHERE SECURITY_TYPE = 'DEFINER'
    UNION ALL SELECT LOWER(ROUTINE_TYPE), ROUTINE_SCHEMA, ROUTINE_NAME, DEFINER FROM information_schema.ROUTINES
        WHERE SECURITY_TYPE = 'DEFINER'
    ) objects WHERE db NOT IN %s AND definer IN (SELECT CONCAT(User, '@', Host) FROM mysql.user WHERE User IN %s)
    ORDER BY 1"""
_THREADS = """SELECT c.SERVICE_STATE AS receiver, a.SERVICE_STATE AS applier
    FROM performance_schema.replication_connection_status c
    JOIN performance_schema.replication_applier_status a USING (CHANNEL_NAME) WHERE CHANNEL_NAME = ''"""
_EXPIRY = """SELECT VARIABLE_VALUE AS expiry FROM performance_schema.global_status
    WHERE VARIABLE_NAME = 'Ssl_server_not_after'"""


def check_host(cluster: str) -> None:
    """Refuse a host that serves something else, or whose mysqld would start without its settings.

    :raises HaError: ``uninstall_refused``.
    """
    documents = [read_json_or_empty(path) for path in paths.find(*paths.CONFIGURATION)]
    names = {each["cluster"] for each in documents if isinstance(each.get("cluster"), str)}
    names |= {entry["name"] for each in documents for entry in each.get("clusters", ())}
    others = sorted(names - {cluster}) or paths.find(paths.PROXY_CONFIGURATION)[1:]
    if others:
        hint = "Remove this cluster from the host's services, and the host from this inventory. Then run again."
        raise HaError("uninstall_refused", f"this host serves other clusters: {', '.join(others)}", next_step=hint)
    if os.path.exists(f"{paths.ETC}/group.json"):
        hint = "Run the playbook lossless.mysql_ha.dissolve_cluster first."
        raise HaError("uninstall_refused", "this host is a member of an InnoDB Cluster", next_step=hint)
    included = {
        path for first in option_files.FIRST_FILES for path, _text in option_files.read_with_includes(first, {})
    }
    for path in paths.find(*paths.OPTION_FILE):
        if os.path.realpath(path) not in included:
            raise HaError(
                "uninstall_refused",
                f"no my.cnf includes {path}, so mysqld would next start without its settings",
                next_step=f"Add the line '!includedir {os.path.dirname(path)}/' to my.cnf, and run again.",
            )


def check_definers(primary: Session, users: Sequence[str], schemas: Sequence[str]) -> None:
    """Refuse to drop users as whom objects outside these schemas run. MySQL would only warn root of that.

    :raises HaError: ``uninstall_refused``.
    """
    objects = [row["object"] for row in primary.query(_DEFINED, (tuple(schemas), tuple(users)), within=_WITHIN)]
    if objects:
        listed = ", ".join(objects[:_LISTED]) + (f", and {len(objects) - _LISTED} more" if objects[_LISTED:] else "")
        raise HaError(
            "uninstall_refused",
            f"these objects would fail without their definer, which uninstall drops: {listed}",
            evidence={"objects": objects},
            next_step="Create them again with a definer of your own, or use ALTER DEFINER = ... EVENT. Then run again.",
        )


def find_warnings(server: Session, *, is_primary: bool) -> list[str]:
    """Return what the collection would have repaired or renewed on this server."""
    found = []
    threads = server.query(_THREADS, within=_WITHIN)
    if not is_primary and [(row["receiver"], row["applier"]) for row in threads] != [("ON", "ON")]:
        state = (
            "its receiver is {receiver}, its applier {applier}".format(**threads[0]) if threads else "it has no source"
        )
        found.append(
            f"{server.name} does not replicate: {state}. After uninstall nothing repairs that, so its data stays"
            " stale. See SHOW REPLICA STATUS there."
        )
    for row in server.query(_EXPIRY, within=_WITHIN):
        found.append(
            f"The certificate of {server.name} expires on {row['expiry']}. After uninstall nothing renews it, and"
            " replicas do not connect to a source whose certificate has expired."
        )
    return found
