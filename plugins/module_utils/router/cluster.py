# SPDX-License-Identifier: BSD-2-Clause
"""Reading the cluster as a Router sees it: with its account, from its host, over the client port."""

from __future__ import annotations

import contextlib
from typing import Sequence

from ..errors import HaError
from ..server.accounts import METADATA, ROUTER_CERTIFICATE
from ..server.dialect import version_tuple
from ..server.session import ConnectFailed, Login, Session
from ..server.state import Member
from .plan import Cluster, Sidecar

_WITHIN = 15.0
_MEMBERS = f"""SELECT address, MEMBER_STATE AS state, MEMBER_ROLE AS role, MEMBER_VERSION AS version
    FROM {METADATA}.v2_instances JOIN performance_schema.replication_group_members
    ON CAST(MEMBER_ID AS BINARY) = CAST(mysql_server_uuid AS BINARY) ORDER BY instance_id"""
_OWN = f"FROM {METADATA}.routers WHERE address = %s AND router_name = %s"


def connect(address: str, login: Login, within: float) -> contextlib.closing[Session]:
    host, _colon, port = address.rpartition(":")
    return contextlib.closing(Session.connect(address, host.strip("[]"), int(port), login, within=within))


def read_cluster(members: Sequence[Member], login: Login, sidecar: Sidecar, *, connect_within: float) -> Cluster:
    """Read the cluster from the first member that has quorum.

    :raises HaError: ``cluster_does_not_serve``.
    """
    errors = []
    for member in members:
        try:
            with connect(f"{member.host}:{member.replication_port}", login, connect_within) as session:
                rows = session.query(_MEMBERS, within=_WITHIN)
                cluster = session.one(f"SELECT * FROM {METADATA}.v2_gr_clusters", within=_WITHIN)
                own = session.one(f"SELECT 1 {_OWN}", (sidecar.report_host, sidecar.name), within=_WITHIN)
                grants = [line for row in session.query("SHOW GRANTS", within=_WITHIN) for line in row.values()]
        except HaError as error:
            errors.append(error.message)
            continue
        online = [row for row in rows if row["state"] == "ONLINE"]
        primaries = [row["address"] for row in online if row["role"] == "PRIMARY"]
        if not primaries or 2 * sum(row["state"] == "UNREACHABLE" for row in rows) >= len(rows):
            errors.append(f"{member.name} is not in a group that has quorum")
            continue
        reached = {row["address"]: _connect_error(row["address"], login, connect_within) for row in online}
        return Cluster(
            name=cluster["cluster_name"],
            identity=f"{cluster['cluster_id']} {cluster['group_name']}",
            primary=primaries[0],
            addresses=tuple(row["address"] for row in rows),
            newest=max(version_tuple(row["version"]) for row in online),
            unreached={address: why for address, why in reached.items() if why},
            registered=bool(own),
            administers=any(" ON *.* " in line and not line.startswith("GRANT USAGE ") for line in grants),
        )
    raise HaError(
        "cluster_does_not_serve",
        "; ".join(errors),
        next_step="Run the playbook lossless.mysql_ha.innodb_cluster, with mysql_ha_router_password set.",
    )


def _connect_error(address: str, login: Login, within: float) -> str:
    try:
        with connect(address, login, within):
            return ""
    except ConnectFailed as error:
        return error.message


def unregister(cluster: Cluster, login: Login, sidecar: Sidecar) -> None:
    own = (sidecar.report_host, sidecar.name)
    with connect(cluster.primary, login, _WITHIN) as session:
        if session.one(f"SHOW TABLES FROM {METADATA} LIKE 'router_stats'", within=_WITHIN):
            statement = f"DELETE FROM {METADATA}.router_stats WHERE router_id IN (SELECT router_id {_OWN})"
            session.execute(statement, own, within=_WITHIN)
        session.execute(f"DELETE {_OWN}", own, within=_WITHIN)


def record_certificate(cluster: Cluster, login: Login, sidecar: Sidecar, expiry: float) -> None:
    """Store the expiry time of a Router's certificate in the cluster's metadata.

    The primary's audit reads it there, because no other host can connect to a sidecar Router.
    """
    attributes = f"JSON_SET(IFNULL(attributes, '{{}}'), '$.{ROUTER_CERTIFICATE}', %s)"
    with connect(cluster.primary, login, _WITHIN) as session:
        statement = f"UPDATE {METADATA}.routers SET attributes = {attributes} WHERE address = %s AND router_name = %s"
        session.execute(statement, (int(expiry), sidecar.report_host, sidecar.name), within=_WITHIN)
