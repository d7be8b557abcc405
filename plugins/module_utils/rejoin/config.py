# SPDX-License-Identifier: BSD-2-Clause
"""Configuration file of the pre-start check and the rejoin service: one JSON object, readable only by its owner."""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Optional

from ..files import relay_log_report
from ..server import reserved_connection
from ..server.session import CloneLogin, Login
from ..server.state import Member
from ..services.config_file import MEMBER_OPTIONAL, NUMBER, Document, Kind, read_private
from . import record
from .rewind import ArchiveSettings
from .stopped_server import ServerPaths
from .verdict import PeerTimeouts

PATH = reserved_connection.CONFIG_PATH
GROUP_CONFIG_PATH = "/etc/lossless-mysql-ha/group.json"
"""If this file exists, the server belongs to an InnoDB Cluster, and terms do not apply to it."""


@dataclasses.dataclass(frozen=True)
class Config:
    """Validated configuration.

    :param name: this server's name in ``members``.
    :param login: the account that reads the state of the peers.
    :param keeper: the account that writes the rejoin result on the primary.
    :param socket: this server's Unix socket, used by the ``root`` account.
    :param password: the password of the replication accounts, each named ``prefix`` plus the server_id.
    :param clone: the account for an automatic clone; None if that is off.
    :param relay_log_index: the index of the default channel; empty in the file of an earlier release.
    :param reports: the directory shared with the keeper, for the report on the relay logs and a forced term.
    """

    cluster: str
    name: str
    members: tuple[Member, ...]
    login: Login
    keeper: Login
    socket: str
    root: str
    prefix: str
    password: str = dataclasses.field(repr=False)
    replication_ca: str
    paths: ServerPaths
    archives: str
    records: str
    timeouts: PeerTimeouts
    clone: Optional[CloneLogin] = None
    clone_bandwidth: int = 0
    relay_log_index: str = ""
    reports: str = relay_log_report.DIRECTORY
    heartbeat_period: float = 0.5

    @property
    def peers(self) -> tuple[Member, ...]:
        return tuple(member for member in self.members if member.name != self.name)

    def archive_settings(self, host: str) -> ArchiveSettings:
        return ArchiveSettings(self.cluster, host, self.archives, self.records)


_REQUIRED: Mapping[str, Kind] = {
    "cluster": str,
    "name": str,
    "members": list,
    "user": str,
    "password": str,
    "keeper_user": str,
    "keeper_password": str,
    "replication_user_prefix": str,
    "replication_password": str,
    "data_directory": str,
    "log_bin_index": str,
}
_OPTIONAL: Mapping[str, tuple[Kind, Any]] = {
    "ca": (str, ""),
    "replication_ca": (str, ""),
    "unix_socket": (str, "/run/mysqld/mysqld.sock"),
    "root": (str, "root"),
    "archive_directory": (str, "/var/lib/lossless-mysql-ha/archive"),
    "record_directory": (str, record.DIRECTORY),
    "patience": (NUMBER, PeerTimeouts.total),
    "settle": (NUMBER, PeerTimeouts.settle),
    "heartbeat_period": (NUMBER, Config.heartbeat_period),
    "clone_user": (str, ""),
    "clone_password": (str, ""),
    "clone_bandwidth": (int, 0),
    "relay_log_index": (str, ""),
    "report_directory": (str, relay_log_report.DIRECTORY),
}


def load(path: str = PATH) -> Config:
    """Read and validate the file.

    :raises HaError: ``config_unreadable``, ``config_not_private``, ``config_invalid`` (with the line number).
    """
    return parse(read_private(path, "Run the role lossless.mysql_ha.server, which writes this file."), path)


def parse(text: str, path: str = PATH) -> Config:
    """Parse the configuration text. Pure. Raises like ``load``; the errors never quote a value."""
    document = Document(text, path, "Correct the variables of the role lossless.mysql_ha.server and run it again.")
    values = document.fields(document.data, (), _REQUIRED, _OPTIONAL)
    members = [Member(**each) for each in document.members(values["members"], MEMBER_OPTIONAL)]
    if values["name"] not in [member.name for member in members]:
        raise document.invalid(("name",), "this server is not listed in members")
    for key in ("patience", "settle"):
        if values[key] < 0:
            raise document.invalid((key,), f"{key} must not be negative")
    if values["settle"] > values["patience"]:
        raise document.invalid(("settle",), "settle must not be longer than patience")
    clone = CloneLogin(values["clone_user"], values["clone_password"], values["replication_ca"])
    return Config(
        cluster=values["cluster"],
        name=values["name"],
        members=tuple(members),
        login=Login(values["user"], values["password"], ca=values["ca"]),
        keeper=Login(values["keeper_user"], values["keeper_password"], ca=values["ca"]),
        socket=values["unix_socket"],
        root=values["root"],
        prefix=values["replication_user_prefix"],
        password=values["replication_password"],
        replication_ca=values["replication_ca"],
        paths=ServerPaths(values["data_directory"], values["log_bin_index"]),
        archives=values["archive_directory"],
        records=values["record_directory"],
        timeouts=PeerTimeouts(float(values["patience"]), float(values["settle"])),
        clone=clone if clone.user else None,
        clone_bandwidth=values["clone_bandwidth"],
        relay_log_index=values["relay_log_index"],
        heartbeat_period=float(values["heartbeat_period"]),
        reports=values["report_directory"],
    )
