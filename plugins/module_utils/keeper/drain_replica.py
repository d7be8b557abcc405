# SPDX-License-Identifier: BSD-2-Clause
"""Drain the readers of a replica before its restart: the command ``mysql-ha-drain``.

``/replica`` fails from now until mysqld has restarted, at most until ten minutes after the timeout. The exit status
is 1 if readers may remain, and 3 on a primary.
"""

from __future__ import annotations

import contextlib
import os
import sys
import time
from typing import Callable, Optional, Sequence

from ..drain import activity, plan
from ..errors import HaError
from ..housekeeping import config as host_config
from ..server import client_sessions
from ..server.deadline import Deadline
from ..server.session import Session
from ..service_runner import argument_parser
from . import config, heartbeat, replica, status

_MARK_DOWN_SECONDS = 3.0
"""Seconds until the keeper and the load balancers have noticed."""
_OUT_OF_ROTATION = 600.0
_POLL_EVERY = 0.05


def _require_replica(session: Session) -> None:
    if heartbeat.read_local_status(session, 0.0, within=activity.WITHIN).writable:
        raise HaError(
            "situation_changed",
            "cannot drain this server: it takes writes",
            next_step="Switch over first. In a playbook, the primary has moved: run it again.",
        )


def drain(session: Session, is_spared: Callable[[str], bool], timeout: float) -> list[plan.Activity]:
    """End the present sessions between their transactions, and return those that are still busy after the timeout."""
    began = time.monotonic()
    left = [each for each in activity.read(session, dict(activity.read_peers(session))) if not is_spared(each.user)]
    for _poll in Deadline(timeout).polls(_POLL_EVERY):
        _require_replica(session)
        threads, left = {each.thread for each in left}, []
        for client in (each for each in activity.read(session, threads) if not is_spared(each.user)):
            due = plan.ends_on_replica(client, time.monotonic() - began)
            if due and not client.is_unused:
                client_sessions.end(session, client.id, within=activity.WITHIN)
            elif not (due and activity.end_if_unchanged(session, client)):
                left.append(client)
        if not left:
            break
    return left


def _run(settings: config.Config, timeout: float) -> list[plan.Activity]:
    host, now = host_config.load(), status.clock()

    def is_spared(user: str) -> bool:
        return settings.spared.spares(user) or bool(host and user in host.own_users)

    connect = heartbeat.opener("this server", settings.host, settings.port, lambda: settings.login, 10.0, {})
    with contextlib.closing(connect()) as session:
        _require_replica(session)
        mark = {"since": now, "until": now + timeout + _OUT_OF_ROTATION}
        status.write(os.path.join(settings.run_directory, replica.DRAINING), mark)
        time.sleep(_MARK_DOWN_SECONDS)
        return drain(session, is_spared, timeout)


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argument_parser("mysql-ha-drain", "Drain the readers of this replica.", config_path=config.PATH)
    parser.add_argument("--timeout", type=float, default=300.0, help="seconds for the running transactions")
    options = parser.parse_args(arguments)
    try:
        left = _run(config.load(options.config), options.timeout)
    except (HaError, OSError) as error:
        sys.stderr.write(f"{error}\n")
        return 3 if getattr(error, "code", "") == "situation_changed" else 1
    if left:
        sys.stderr.write(f"still running after {options.timeout:g} s: {', '.join(map(str, left))}\n")
    return int(bool(left))


if __name__ == "__main__":
    raise SystemExit(main())
