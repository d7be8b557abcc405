# SPDX-License-Identifier: BSD-2-Clause
"""The database host on which a step of a cluster restore runs: its paths, and what it holds."""

from __future__ import annotations

import contextlib
import dataclasses
import glob
import os
from typing import Any, Iterator, Mapping, Optional

from ..backup import programs
from ..backup.manifest import SETTINGS
from ..backup.names import binlog_sort_key
from ..binlog import tail
from ..binlog.archive import server_uuid
from ..binlog.index import read_index
from ..clone.facts import read_clone_facts
from ..errors import HaError
from ..files import durable_file
from ..group import metadata
from ..gtid import EMPTY, GtidSet, union
from ..server import keyring, option_files, scheduled_events
from ..server.read import read_state
from ..server.session import Login, Session
from ..server.state import TermRow
from .model import HostState

WITHIN = 30.0
"""Timeout in seconds for one statement."""
MARKER = "wiped_by.json"
LOST_AND_FOUND = "lost+found"
GROUP_CHANNEL = "group_replication_applier"


@dataclasses.dataclass(frozen=True)
class LocalHost:
    """A database host.

    :param host: its address, and ``port`` its MySQL port, as the other members reach them.
    :param option_file: the first option file that mysqld reads.
    :param rejoin_config: the configuration that names the cluster that the host belongs to.
    :param state_directory: where a restore keeps its marker and the progress of the clone.
    """

    name: str
    host: str
    port: int
    datadir: str
    socket: str
    option_file: str
    rejoin_config: str = "/etc/lossless-mysql-ha/rejoin.json"
    state_directory: str = "/var/lib/lossless-mysql-ha/restore"

    def connect(self) -> Session:
        """Open a session as root through the local server's Unix socket.

        :raises HaError: mysqld does not answer.
        """
        return Session.connect(self.name, "localhost", 0, Login("root", unix_socket=self.socket), within=WITHIN)

    @contextlib.contextmanager
    def session(self) -> Iterator[Session]:
        with contextlib.closing(self.connect()) as session:
            yield session

    @property
    def options(self) -> dict[str, str]:
        """Return the options of mysqld."""
        return option_files.read_server_options(self.option_file)

    def _basename(self, option: str, default: str) -> str:
        return os.path.join(self.datadir, os.path.splitext(self.options.get(option) or default)[0])

    def log_index(self, option: str, default: str) -> str:
        """Return the index file of the binlog (``log_bin``) or of the relay log (``relay_log``)."""
        index = self.options.get(f"{option}_index") or f"{self._basename(option, default)}.index"
        return os.path.join(self.datadir, index)

    def log_files(self, option: str, default: str) -> list[str]:
        """Return the existing files of that log, oldest first, including any that a damaged index no longer lists."""
        listed = []
        with contextlib.suppress(HaError):
            listed = list(filter(os.path.isfile, read_index(self.log_index(option, default), self.datadir)))
        numbered = numbered_files(os.path.normpath(self._basename(option, default)))
        return [*(path for path in listed if path not in numbered), *numbered]

    @property
    def relay_logs(self) -> dict[str, list[str]]:
        """Return the files of the default channel and of Group Replication's channels, where there are any."""
        basename = self._basename("relay_log", "relay-bin")
        found = {name: numbered_files(f"{basename}-{name}") for name in ("group_replication_recovery", GROUP_CHANNEL)}
        found[""] = self.log_files("relay_log", "relay-bin")
        return {name: paths for name, paths in found.items() if paths}

    @property
    def entries(self) -> list[str]:
        """Return the paths in the data directory."""
        names = os.listdir(self.datadir) if os.path.isdir(self.datadir) else []
        return [os.path.join(self.datadir, name) for name in names if name != LOST_AND_FOUND]


def numbered_files(basename: str) -> list[str]:
    """Return the files ``BASENAME.NUMBER``, oldest first."""
    paths = glob.glob(f"{glob.escape(basename)}.{'[0-9]' * 6}*")
    return sorted((path for path in paths if path[len(basename) + 1 :].isdigit()), key=binlog_sort_key)


def inspect(local: LocalHost) -> HostState:
    """Read what the host holds, from mysqld if it answers and otherwise from its files. Changes nothing."""
    mysqld = programs.program_of("mysqld", "")
    state = HostState(
        local.name,
        local.host,
        local.port,
        cluster=json_field(local.rejoin_config, "cluster"),
        has_files=bool(local.entries),
        server_uuid=server_uuid(local.datadir),
        run_id=json_field(os.path.join(local.state_directory, MARKER), "run_id"),
        version=mysqld.version,
        keyring="keyring" in local.options.get("early_plugin_load", "") or keyring.has_manifest(mysqld.path),
    )
    if not state.has_files:
        return state
    try:
        with local.session() as session:
            return _with_server_state(state, session)
    except HaError:
        return dataclasses.replace(state, gtids=str(_last_logged(local)))


def _with_server_state(state: HostState, session: Session) -> HostState:
    server, facts = read_state(session, within=WITHIN), read_clone_facts(session, "", within=WITHIN)
    term = server.term
    named = term is not None and term.primary_uuid == server.server_uuid
    return dataclasses.replace(
        state,
        keyring=state.keyring or facts.keyring,
        running=True,
        version=server.version,
        gtids=str(server.received),
        variables={name: value for name, value in facts.variables.items() if name in SETTINGS},
        has_tables=bool(facts.user_tables),
        writable=server.writable,
        primary=bool(session.query(_GROUP_PRIMARY, within=WITHIN)) if server.in_group else named,
        term=term.term if term else 0,
        revision=term.revision if term else 0,
        peers=read_peers(session, term),
        disabled_events=scheduled_events.read_disabled(session, within=WITHIN),
    )


_GROUP_PRIMARY = """SELECT 1 FROM performance_schema.replication_group_members
    WHERE MEMBER_ID = @@GLOBAL.server_uuid AND MEMBER_ROLE = 'PRIMARY' AND MEMBER_STATE = 'ONLINE'"""


def read_peers(session: Session, term: Optional[TermRow]) -> list[Mapping[str, Any]]:
    """Return the members that a server's InnoDB Cluster metadata lists, or else its membership record."""
    group = metadata.read(session, within=WITHIN)
    if group is None:
        return [
            {"name": each.name, "host": each.host, "port": each.replication_port, "server_uuid": each.server_uuid}
            for each in (term.members if term else ())
            if not each.witness
        ]
    peers: list[Mapping[str, Any]] = []
    for each in group.instances:
        host, _colon, port = each.address.rpartition(":")
        peers.append(
            {"name": each.name or host, "host": host.strip("[]"), "port": int(port), "server_uuid": each.server_uuid}
        )
    return peers


def _last_logged(local: LocalHost) -> GtidSet:
    """Return the GTIDs before the newest binlog file, and those at its end; empty if it cannot be read."""
    try:
        end = tail.read_tail(local.log_files("log_bin", "binlog")[-1], lambda _gtid: True)
    except (HaError, IndexError):
        return EMPTY
    return end.previous | union(each.gtid.as_set() for each in end.transactions if each.gtid)


def json_field(path: str, name: str) -> str:
    return str(durable_file.read_json_or_empty(path).get(name, ""))
