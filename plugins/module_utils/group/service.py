# SPDX-License-Identifier: BSD-2-Clause
"""The service that runs after each start of a member's mysqld, until that member is serving again.

Run it as ``python3 -m ...group.service``. MySQL can join a group at startup but cannot bootstrap one, so after a power
loss all members would wait for an operator. This service does what ``mysql_cluster`` does with ``state: recovered``,
and never restarts the group without reading every member.
"""

from __future__ import annotations

import random
import time
from typing import Optional, Sequence

from ..config_file import MEMBER_OPTIONAL, MEMBER_REQUIRED, Document, read_private
from ..errors import HaError
from ..server.session import Login
from ..server.state import Member
from ..service_log import log_plain
from ..service_runner import EXIT_CONFIG, argument_parser
from . import read
from .desired_state import RECOVERED, DesiredState
from .effects import ExecutionOptions
from .run import Cluster, converge

_MIN_PAUSE, _MAX_PAUSE = 1.0, 15.0
"""The initial and the maximum number of seconds between two attempts."""
_KEYS = {"members": list, **dict.fromkeys(("cluster", "name", "user", "password", "recovery_password", "ca"), str)}


def attempt(cluster: Cluster, name: str, options: ExecutionOptions) -> Optional[str]:
    """Try once to recover the member. Return a message for the log, or None if nothing is left to do."""
    try:
        with cluster.pool() as pool:
            seen = read.snapshot(pool, cluster.name, within=options.statement)
        own = seen.nodes.get(name)
        if own is None:
            return seen.silent[name].message
        if not seen.metadata or not seen.metadata.instance(own.uuid) or (own.has_quorum and not own.server.fenced):
            return None
        report = converge(cluster, DesiredState(RECOVERED, ca=cluster.login.ca), options)
    except HaError as error:
        return str(error)
    return "; ".join([*report.plan, *report.warnings])


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argument_parser(None, "Rejoin this host's MySQL server to its InnoDB Cluster.")
    path = parser.parse_args(arguments).config
    how = "Run the playbook lossless.mysql_ha.innodb_cluster: it writes this file."
    pause, last = _MIN_PAUSE, ""
    while True:
        try:
            document = Document(read_private(path, how), path, how)
            values = document.fields(document.data, (), _KEYS, {})
            members = [Member(**each) for each in document.members(values["members"], MEMBER_REQUIRED, MEMBER_OPTIONAL)]
        except HaError as error:
            log_plain(str(error))
            return EXIT_CONFIG
        login = Login(values["user"], values["password"], ca=values["ca"])
        cluster = Cluster(values["cluster"], members, login, lock_wait=0)
        message = attempt(cluster, values["name"], ExecutionOptions(values["recovery_password"]))
        if message is None:
            return 0
        if message != last:
            log_plain(message)
        pause, last = min(pause * 1.5, _MAX_PAUSE) if message == last else _MIN_PAUSE, message
        # Add jitter, so that hosts that booted together do not retry in step.
        time.sleep(pause * random.uniform(0.5, 1.0))


if __name__ == "__main__":
    raise SystemExit(main())
