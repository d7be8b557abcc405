# SPDX-License-Identifier: BSD-2-Clause
"""The group service, which runs on every member's host: ``python3 -m ...group.service``.

It restarts itself when its configuration changes, and ends when the file is removed. ``agent.py`` does the work.
"""

from __future__ import annotations

import os
import random
import sys
import threading
from typing import Optional, Sequence

from ..errors import HaError
from ..flow_control.backlog import DEFAULT_LIMIT
from ..server.session import Login
from ..server.state import Member
from ..service_runner import EXIT_CONFIG, argument_parser
from ..services.config_file import MEMBER_OPTIONAL, NUMBER, Document, read_private
from ..services.service_log import log_plain
from . import connection_reserve, flow_control, read
from .agent import Agent
from .cluster import Cluster
from .config import Config
from .effects import ExecutionOptions

_TICK = 1.0
_HOW = "Run the playbook lossless.mysql_ha.innodb_cluster: it writes this file."
_REQUIRED = {"members": list, **dict.fromkeys(("cluster", "name", "user", "password", "recovery_password", "ca"), str)}
_OPTIONAL = {
    "socket": (str, "/run/mysqld/mysqld.sock"),
    "unit": (str, "mysql"),
    "max_lag": (NUMBER, 10.0),
    "max_failover_lag": (NUMBER, DEFAULT_LIMIT),
    "max_write_stall": (NUMBER, Config.max_write_stall),
    "cooldown": (NUMBER, Config.cooldown),
    "router_user": (str, ""),
    "manager_user": (str, ""),
    # The library's digest. It makes an update of the library a change of this file.
    "library": (str, ""),
}


def parse(text: str, path: str) -> Config:
    """Parse and validate the group service's configuration file.

    :raises HaError: ``config_invalid``.
    """
    document = Document(text, path, _HOW)
    values = document.fields(document.data, (), _REQUIRED, _OPTIONAL)
    members = [Member(**each) for each in document.members(values["members"], MEMBER_OPTIONAL)]
    if values["name"] not in {each.name for each in members}:
        raise document.invalid(("name",), f"{values['name']} is not among the members")
    login = Login(values["user"], values["password"], ca=values["ca"])
    return Config(
        cluster=Cluster(values["cluster"], members, login, connect_within=1.0, lock_wait=0),
        name=values["name"],
        options=ExecutionOptions(values["recovery_password"]),
        local=Login("root", unix_socket=values["socket"]),
        unit=values["unit"],
        max_lag=float(values["max_lag"]),
        max_failover_lag=float(values["max_failover_lag"]),
        max_write_stall=float(values["max_write_stall"]),
        cooldown=float(values["cooldown"]),
        router_user=values["router_user"],
        manager_user=values["manager_user"],
    )


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argument_parser(None, "Keep this host's MySQL server in its InnoDB Cluster.")
    parser.add_argument("--release", metavar="SOCKET", help="restore the settings that it has replaced there, and exit")
    options = parser.parse_args(arguments)
    if options.release:
        pool = read.pool([Member("local", "localhost")], Login("root", unix_socket=options.release), connect_within=2.0)
        flow_control.set_threshold(lambda: pool.session("local"), None)
        connection_reserve.release(lambda: pool.session("local"))
        return 0
    path = options.config
    end = threading.Event()
    try:
        text = read_private(path, _HOW)
        agent = Agent(parse(text, path), log_plain)
        workers = [threading.Thread(target=run, args=(end,), name=n, daemon=True) for n, run in agent.workers.items()]
        for worker in workers:
            worker.start()
        threading.Thread(target=agent.control_flow, args=(end,), name="flow-control", daemon=True).start()
        threading.Thread(target=agent.audit.run, args=(end.wait,), name="audit", daemon=True).start()
        while read_private(path, _HOW) == text and all(worker.is_alive() for worker in workers):
            agent.tick()
            # Add jitter, so that hosts that booted together do not try to recover the group in step.
            end.wait(_TICK * random.uniform(0.5, 1.0))
    except HaError as error:
        if not os.path.exists(path):
            return 0
        log_plain(str(error))
        return EXIT_CONFIG
    finally:
        end.set()
    log_plain("restarting")
    return os.execv(sys.executable, [sys.executable, "-m", f"{__package__}.service", "--config", path])


if __name__ == "__main__":
    raise SystemExit(main())
