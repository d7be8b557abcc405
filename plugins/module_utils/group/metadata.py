# SPDX-License-Identifier: BSD-2-Clause
"""Reading the InnoDB Cluster metadata, and writing it on a primary. Our own attributes are named ``lossless_*``."""

from __future__ import annotations

import json
from typing import Optional

from ..gtid import GtidSet
from ..mysql_errors import ER
from ..server.accounts import METADATA
from ..server.dialect import version_tuple
from ..server.schema import query_if_exists
from ..server.session import Session, StatementFailed
from . import metadata_model
from .preflight import is_supported_metadata
from .state import MULTI_PRIMARY, SINGLE_PRIMARY, Instance, Metadata, Node, address

HEARTBEAT = 60
"""Seconds between a Router's check-ins. Each is a transaction of the group, and Router's default is 5."""
_MODES = {SINGLE_PRIMARY: "pm", MULTI_PRIMARY: "mm"}
_MISSING_ERRORS = frozenset({ER.DBACCESS_DENIED, ER.BAD_DB, ER.TABLEACCESS_DENIED, ER.NO_SUCH_TABLE, ER.VIEW_INVALID})
"""Errors meaning that the metadata does not exist, lacks a table, or is not visible to this account."""
_PLACEHOLDER = (1, 1, 1)
"""The version while a dump is being loaded: until its end, each view is a placeholder that selects 1."""
_CLUSTERS = f"SELECT cluster_name, group_name, primary_mode, clusterset_id FROM {METADATA}.v2_gr_clusters"
_INSTANCES = f"""SELECT mysql_server_uuid AS uuid, address, addresses->>'$.grLocal' AS local,
    attributes->>'$.recoveryAccountUser' AS user, attributes->>'$.lossless_name' AS name,
    attributes->>'$.lossless_trusted' AS trusted, attributes->>'$.tags._hidden' IN ('true', '1') AS hidden,
    attributes->>'$.lossless_hidden' IS NOT NULL AS hidden_for_lag FROM {METADATA}.instances
    WHERE addresses->>'$.grLocal' IS NOT NULL ORDER BY instance_id"""


def read(session: Session, *, within: float) -> Optional[Metadata]:
    try:
        version = tuple(
            session.one(f"SELECT major, minor, patch FROM {METADATA}.schema_version", within=within).values()
        )
        if version == _PLACEHOLDER:
            return None
        if not is_supported_metadata(version):
            return Metadata(version)
        cluster, rows = session.one(_CLUSTERS, within=within), session.query(_INSTANCES, within=within)
    except StatementFailed as error:
        if error.errno in _MISSING_ERRORS:
            return None
        raise
    if not cluster or not isinstance(cluster["group_name"], str):
        return None
    instances = tuple(
        Instance(
            row["uuid"],
            row["address"],
            row["local"],
            row["user"] or "",
            row["name"] or "",
            trusted=None if row["trusted"] is None else GtidSet.parse(row["trusted"]),
            hidden=bool(row["hidden"]),
            hidden_for_lag=bool(row["hidden_for_lag"]),
        )
        for row in rows
    )
    mode = MULTI_PRIMARY if cluster["primary_mode"] == "mm" else SINGLE_PRIMARY
    return Metadata(
        version, cluster["cluster_name"], cluster["group_name"].lower(), mode, instances, bool(cluster["clusterset_id"])
    )


def hosts_of(session: Session, user: str, *, within: float) -> list[str]:
    """Return the host parts of all accounts with this user name."""
    return [row["Host"] for row in session.query("SELECT Host FROM mysql.user WHERE User = %s", (user,), within=within)]


def router_hosts(session: Session, user: str, *, within: float) -> list[str]:
    """Return the hosts of the registered Routers that use this account."""
    statement = f"SELECT address, attributes->>'$.MetadataUser' AS user FROM {METADATA}.routers"
    rows = query_if_exists(session, statement, within=within) or ()
    return sorted({row["address"] for row in rows if row["user"] == user})


def recovery_host(session: Session, member: Node, within: float) -> str:
    return min(hosts_of(session, member.recovery_user, within=within), default="%")


def _has_schema(session: Session, within: float) -> bool:
    """Return whether the schema is intact, and only lacks a cluster."""
    try:
        session.query(f"SELECT 1 FROM {METADATA}.schema_version, {METADATA}.v2_instances LIMIT 0", within=within)
        return not session.query(_CLUSTERS, within=within)
    except StatementFailed as error:
        if error.errno in _MISSING_ERRORS:
            return False
        raise


def create(session: Session, cluster: str, primary: Node, *, within: float) -> None:
    """Create what is missing of the metadata schema, and the cluster's row without any members."""
    if not _has_schema(session, within):
        for statement in metadata_model.statements(version_tuple(session.version)):
            session.execute(statement, within=within)
        if read(session, within=within):
            return
    # Members of a cluster whose row is gone would count as registered.
    session.execute(f"DELETE FROM {METADATA}.instances", within=within)
    attributes = {
        "group_replication_group_name": primary.group_name,
        "adopted": 0,
        "default": True,
        "opt_gtidSetIsComplete": False,
        "opt_manualStartOnBoot": primary.variables["start_on_boot"] == "OFF",
        "opt_replicationAllowedHost": recovery_host(session, primary, within),
        "opt_memberAuthType": "PASSWORD",
        "opt_certIssuer": "",
        "opt_transactionSizeLimit": int(primary.variables["transaction_size_limit"]),
        "capabilities": {"communicationStack": {"value": primary.variables["communication_stack"], "allow": []}},
    }
    routers = {"tags": {}, "read_only_targets": "secondaries", "stats_updates_frequency": HEARTBEAT}
    session.execute(
        f"INSERT INTO {METADATA}.clusters (cluster_id, cluster_name, description, attributes, cluster_type,"
        " primary_mode, router_options) VALUES (UUID(), %s, '', %s, 'gr', %s, %s)",
        (cluster, json.dumps(attributes), _MODES[primary.mode], json.dumps(routers)),
        within=within,
    )


def register(session: Session, instance: Instance, member: Node, *, within: float) -> None:
    """Register a member. A new server at an old address takes over that row, with its label and tags."""
    addresses = {"mysqlClassic": instance.address, "grLocal": instance.local_address}
    if "mysqlx_port" in member.variables:
        addresses["mysqlX"] = address(member.host, member.variables["mysqlx_port"])
    attributes = {
        "server_id": member.server.server_id,
        "recoveryAccountUser": instance.recovery_user,
        "recoveryAccountHost": recovery_host(session, member, within),
        "lossless_name": instance.name,
    }
    identity = (instance.server_uuid, instance.address)
    values = (*identity, json.dumps(addresses), json.dumps(attributes))
    known = session.one(
        f"SELECT instance_id FROM {METADATA}.instances WHERE mysql_server_uuid = %s OR address = %s",
        identity,
        within=within,
    )
    if known:
        session.execute(
            f"UPDATE {METADATA}.instances SET mysql_server_uuid = %s, address = %s, addresses = %s,"
            " attributes = JSON_MERGE_PATCH(IFNULL(attributes, '{}'), %s) WHERE instance_id = %s",
            (*values, known["instance_id"]),
            within=within,
        )
        return
    # instance_type, where the version has it, is 'group-member' by default.
    session.execute(
        f"INSERT INTO {METADATA}.instances (mysql_server_uuid, address, addresses, attributes, instance_name,"
        f" cluster_id) SELECT %s, %s, %s, %s, %s, cluster_id FROM {METADATA}.clusters",
        (*values, instance.address),
        within=within,
    )


def unregister(session: Session, server_uuid: str, *, within: float) -> None:
    session.execute(f"DELETE FROM {METADATA}.instances WHERE mysql_server_uuid = %s", (server_uuid,), within=within)


def set_trusted(session: Session, server_uuid: str, trusted: Optional[GtidSet], *, within: float) -> None:
    """Store or clear the GTID set up to which a member is trusted; see ``Instance``."""
    session.execute(
        f"UPDATE {METADATA}.instances SET attributes = JSON_MERGE_PATCH(attributes, %s) WHERE mysql_server_uuid = %s",
        (json.dumps({"lossless_trusted": None if trusted is None else str(trusted)}), server_uuid),
        within=within,
    )


def set_hidden_for_lag(session: Session, server_uuid: str, hidden: bool, *, within: float) -> None:
    """Take a member out of Router's rotation, which also closes its routed connections, or put it back."""
    patch = {"tags": {"_hidden": hidden or None}, "lossless_hidden": hidden or None}
    session.execute(
        f"UPDATE {METADATA}.instances SET attributes = JSON_MERGE_PATCH(attributes, %s) WHERE mysql_server_uuid = %s",
        (json.dumps(patch), server_uuid),
        within=within,
    )


def set_heartbeat(session: Session, *, within: float) -> None:
    session.execute(
        f"UPDATE {METADATA}.clusters SET router_options = JSON_MERGE_PATCH(IFNULL(router_options, '{{}}'), %s)",
        (json.dumps({"stats_updates_frequency": HEARTBEAT}),),
        within=within,
    )


def set_mode(session: Session, mode: str, *, within: float) -> None:
    session.execute(f"UPDATE {METADATA}.clusters SET primary_mode = %s", (_MODES[mode],), within=within)


def drop(session: Session, *, within: float) -> None:
    session.execute(f"DROP DATABASE IF EXISTS {METADATA}", within=within)
