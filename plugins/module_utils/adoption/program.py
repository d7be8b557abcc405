# SPDX-License-Identifier: BSD-2-Clause
"""The commands with which ``roles/server`` adopts running servers. Each reads standard input, and prints JSON.

* ``survey``: read the local server, and change nothing. Input: the MySQL root password, if any.
* ``judge``: list the obstacles. Input: the surveys, and the cluster of the inventory.
* ``reopen``: let the restarted primary take writes as it did before. Input: the output of ``judge``.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import sys
from typing import Any, Mapping, Optional, Sequence

from ..errors import HaError
from ..group.read import read_tables
from ..replication.facts import read_facts
from ..replication.situation import DesiredState
from ..server import local, local_account
from ..server.account_hosts import is_host_name
from ..server.deadline import Deadline
from ..server.read import read_state
from ..server.session import ConnectFailed, Login, Session
from ..server.state import CONNECTING, Member, ServerState
from . import plan
from .survey import Survey

_WITHIN = 60.0
_RECONNECT_SECONDS = 65.0
"""By default, a replica tries once a minute to reach a source that has restarted, as in an earlier run."""
_RESOLVED_ACCOUNTS = """SELECT User AS user, Host AS host FROM mysql.user
    WHERE account_locked = 'N' AND NOT @@GLOBAL.skip_name_resolve"""
_RESTORE_SEMI_SYNC = """SET GLOBAL rpl_semi_sync_source_timeout = %s, GLOBAL rpl_semi_sync_source_wait_no_replica = %s,
    GLOBAL rpl_semi_sync_source_wait_for_replica_count = %s, GLOBAL rpl_semi_sync_source_enabled = ON"""


def _is_settled(state: ServerState) -> bool:
    return bool(state.term) or not (state.receiver and state.receiver.state == CONNECTING)


def read_survey(session: Session, prefix: str) -> Survey:
    """Read one server. ``prefix``: that of the collection's replication accounts."""
    state = Deadline(_RECONNECT_SECONDS).wait_until(lambda: read_state(session, within=_WITHIN), 1.0, _is_settled)
    facts = read_facts(session, prefix, within=_WITHIN, tables=False)
    accounts = session.query(_RESOLVED_ACCOUNTS, within=_WITHIN)
    return Survey(
        state,
        read_tables(session),
        is_member=bool(state.term) or state.in_group,
        filters=facts.filters,
        named_accounts=[f"{row['user']}@{row['host']}" for row in accounts if is_host_name(row["host"])],
        has_accounts=bool(facts.replication_accounts),
        applier_error=facts.applier_error,
    )


def _survey(login: Login, password: str, prefix: str) -> dict[str, Any]:
    """Return nothing for a server that is stopped or admits no login. The role's next step reports the latter."""
    failure: Optional[HaError] = None
    for _origin, candidate in local_account.list_logins(login, password, local.read_client_options()):
        try:
            with contextlib.closing(
                Session.connect("this server", "localhost", 0, candidate, within=_WITHIN)
            ) as session:
                return read_survey(session, prefix).as_dict()
        except ConnectFailed:
            continue
        except HaError as error:
            failure = error
    if failure:
        raise failure
    return {}


def judge(given: Mapping[str, Any]) -> dict[str, Any]:
    """Return ``obstacles`` as lines, and under ``writable`` what ``reopen`` needs, by the primary's name."""
    read = {name: json.loads(text) for name, text in given["surveys"].items()}
    members = [Member(**each) for each in given["members"]]
    members += [Member(**each, witness=True) for each in given["witnesses"]]
    desired = DesiredState(
        tuple(members),
        int(given["k"]),
        given["acknowledgement"],
        tuple(given["survive"]),
        given["primary"],
        frozenset(given["expendable"]),
    )
    surveys = {name: Survey.of(name, values) for name, values in read.items() if values and name in desired.names}
    verdict = plan.decide(surveys, desired, plan.Group(given["mode"], given["migrate"]) if given["is_group"] else None)
    primary = verdict.writable
    return {
        "obstacles": [f"{each.code}: {each.message}. {each.next_step}" for each in verdict.obstacles],
        "writable": {primary.name: {"server_uuid": primary.server_uuid, **vars(primary.semi_sync)}} if primary else {},
    }


def reopen(session: Session, before: Mapping[str, Any]) -> None:
    """Restore the primary's semi-sync, and make it writable. Without a membership record, no failover can have run.

    :raises HaError: ``situation_changed``.
    """
    state = read_state(session, within=_WITHIN)
    if state.server_uuid != before["server_uuid"] or state.term or state.in_group or state.receiver:
        raise HaError(
            "situation_changed",
            "the primary stays read-only: it was replaced, or has become a replica or a member, since it was checked",
            next_step="Stop the old failover tool, and run the playbook again.",
        )
    if before["source_enabled"]:
        values = (before["timeout_ms"], before["wait_no_replica"], before["wait_count"])
        session.execute(_RESTORE_SEMI_SYNC, values, within=_WITHIN)
    session.execute("SET GLOBAL read_only = OFF", within=_WITHIN)


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(description="Check and adopt running MySQL servers.")
    parser.add_argument("command", choices=["survey", "judge", "reopen"])
    parser.add_argument("--socket", required=True)
    parser.add_argument("--prefix", required=True, help="of the replication accounts")
    args = parser.parse_args(arguments)
    login, line = Login("root", unix_socket=args.socket), sys.stdin.readline().rstrip("\n")
    try:
        if args.command == "survey":
            answer = _survey(login, line, args.prefix)
        elif args.command == "judge":
            answer = judge(json.loads(line))
        else:
            (answer,) = json.loads(line)["writable"].values()
            with contextlib.closing(local.connect(login, _WITHIN)) as session:
                reopen(session, answer)
    except HaError as error:
        sys.stderr.write(f"{error.message}. {error.next_step}\n")
        return 1
    sys.stdout.write(json.dumps(answer) + "\n")
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
