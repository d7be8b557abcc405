# SPDX-License-Identifier: BSD-2-Clause
"""Commands that ``roles/server`` runs on the local server through its socket: ``python3 -m ...local COMMAND``.

* ``adopt``: ensure that the host's root user can log in, even if MySQL's root has a password (``local_account.py``).
  With ``--config``, it adds the result of ``status`` if that can be read.
* ``status``: report the server's state, whether its option file has changes that need a restart, and its drift from the
  required settings. Read-only.
* ``resume``: after a replica restarts, start replication and wait until it runs.
* ``online``: after a group member restarts, wait until it is ONLINE.
* ``reload-tls``: reload the certificate files without a restart.

Every command prints one JSON object. ``pending`` and ``describe`` are pure.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import os
import sys
import time
from typing import Any, Mapping, Optional, Sequence

from ..errors import HaError
from . import account_change, keyring, local_account, restart_loop, tls_reload
from .deadline import Deadline
from .option_files import parse_option_file, read_with_includes
from .read import ACTIVE_PLUGINS, read_state
from .session import ConnectFailed, Login, Session, get_dialect
from .settings import HAS_SIDECAR, drift, filters, normal
from .state import ACKNOWLEDGEMENTS, MIGRATION_CHANNEL, ON, WITNESS, ServerState

PRIMARY, REPLICA, STANDALONE = "primary", "replica", "standalone"

# Set at run time according to the server's role; the option file holds safe defaults.
RUNTIME = frozenset(
    {
        "read_only",
        "super_read_only",
        "offline_mode",
        "binlog_transaction_compression",
        "rpl_semi_sync_source_enabled",
        "rpl_semi_sync_replica_enabled",
        "rpl_semi_sync_source_wait_for_replica_count",
    }
)
# The system variable with this name has a different meaning or format than the option.
_NOT_COMPARABLE = frozenset({"log_bin", "relay_log", "plugin_load_add", "user", "datadir"})

PLUGINS = ("rpl_semi_sync_source", "rpl_semi_sync_replica", "clone", "auth_socket")


def pending(options: Mapping[str, str], running: Mapping[str, str]) -> dict[str, dict[str, str]]:
    """Return the options in the file whose values differ on the running server. Pure.

    Options that are not system variables, and variables that are set at run time, are ignored.
    """
    found = {}
    for name, value in options.items():
        if name in RUNTIME or name in _NOT_COMPARABLE or name not in running:
            continue
        if normal(value) != normal(running[name]):
            found[name] = {"running": running[name], "file": value}
    return found


def describe(
    state: ServerState,
    *,
    options: Mapping[str, str],
    running: Mapping[str, str],
    plugins: Sequence[str],
    replicas: int,
    schemas: Sequence[str],
    file_changed_at: float,
    started_at: float,
    acknowledgement: str,
    lacks_keyring: bool = False,
) -> dict[str, Any]:
    """Build the output of ``status``. Pure.

    A restart is requested only if the file changed after the server started. Otherwise values that the server rounds
    would request a restart forever.
    """
    differs = pending(options, running)
    if acknowledgement == WITNESS or HAS_SIDECAR in state.settings or MIGRATION_CHANNEL in state.channels:
        differs.pop("sync_relay_log", None)
    missing = [name for name in PLUGINS if name not in plugins] + [keyring.COMPONENT] * lacks_keyring
    role = REPLICA if state.channels else PRIMARY if not state.super_read_only else STANDALONE
    serving = not state.super_read_only and (replicas > 0 or state.semi_sync.source_enabled or bool(schemas))
    return {
        "answers": True,
        "version": state.version,
        "server_uuid": state.server_uuid,
        "role": role,
        "serving": serving,
        "replicas": replicas,
        "replicating": bool(state.receiver and state.receiver.state == ON),
        "acknowledging": state.semi_sync.replica_enabled,
        "in_group": state.in_group,
        "multi_primary": running.get("group_replication_single_primary_mode") == "OFF",
        "databases": list(schemas),
        "gtid_executed": str(state.executed),
        "pending": differs,
        "missing_plugins": missing,
        "restart": bool(differs or missing) and file_changed_at > started_at,
        "drift": [
            {"name": d.name, "expected": d.expected, "actual": d.actual, "why": d.why, "safety": d.safety}
            for d in drift(state.settings, state.required_mode(acknowledgement))
            # The role's option file cannot fix a replication filter; convergence refuses it instead.
            if d not in filters(state.settings)
        ],
    }


_REPLICAS = (
    "SELECT COUNT(*) AS n FROM performance_schema.processlist WHERE COMMAND IN ('Binlog Dump', 'Binlog Dump GTID')"
)
_SCHEMAS = (
    "SELECT SCHEMA_NAME AS name FROM information_schema.SCHEMATA"
    " WHERE SCHEMA_NAME NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema', 'lossless_ha')"
)
_ONLINE = (
    "SELECT 1 FROM performance_schema.replication_group_members"
    " WHERE MEMBER_ID = @@GLOBAL.server_uuid AND MEMBER_STATE = 'ONLINE'"
)


def status(
    session: Session, config: str, acknowledgement: str, *, within: float, keyring_file: str = ""
) -> dict[str, Any]:
    """Read the server's state and its option file. ``keyring_file``: the one that it must use, if any."""
    state = read_state(session, within=within)
    running = {
        str(row["name"]).lower(): str(row["value"])
        for row in session.query(
            "SELECT VARIABLE_NAME AS name, VARIABLE_VALUE AS value FROM performance_schema.global_variables",
            within=within,
        )
    }
    options: dict[str, str] = {}
    changed_at = 0.0
    if os.path.exists(config):
        with open(config, encoding="utf-8") as file:
            options = parse_option_file(file.read())
        changed_at = os.stat(config).st_mtime
    return describe(
        state,
        options=options,
        running=running,
        plugins=[str(row["name"]) for row in session.query(ACTIVE_PLUGINS, within=within)],
        replicas=int(session.one(_REPLICAS, within=within)["n"]),
        schemas=[str(row["name"]) for row in session.query(_SCHEMAS, within=within)],
        file_changed_at=changed_at,
        started_at=time.time() - state.uptime,
        acknowledgement=acknowledgement,
        lacks_keyring=bool(keyring_file) and not _uses_keyring(session, keyring_file, within),
    )


def _uses_keyring(session: Session, path: str, within: float) -> bool:
    active = session.query(keyring.ACTIVE, within=within)
    return bool(active) and session.one(keyring.FILE, within=within).get("path") == path


def resume(session: Session, *, acknowledge: bool, within: float) -> dict[str, Any]:
    """Start replication and wait until receiver and applier run.

    :raises HaError: ``replication_not_back``.
    """
    if acknowledge:
        # Enable it before the receiver connects: the source registers a semi-sync replica in the handshake.
        name = get_dialect(session, within=within).semi_sync_variable("rpl_semi_sync_replica_enabled")
        session.execute(f"SET GLOBAL {name} = ON", within=within)
    session.execute("START REPLICA", within=within)
    receiver, applier = None, None
    for _poll in Deadline(within).polls(0.2):
        state = read_state(session, within=within)
        receiver, applier = state.receiver, state.applier
        if receiver and applier and receiver.state == ON and applier.state == ON:
            return {"replicating": True, "acknowledging": state.semi_sync.replica_active}
    raise HaError(
        "replication_not_back",
        f"replication did not resume within {within:g} s",
        evidence={
            "receiver": receiver.state if receiver else "none",
            "receiver_error": receiver.error if receiver else "",
            "applier": applier.state if applier else "none",
            "applier_error": applier.error if applier else "",
        },
        next_step="Check SHOW REPLICA STATUS on this server and fix it first. No other server was restarted.",
    )


def online(session: Session, *, within: float) -> dict[str, Any]:
    """Wait until the server is ONLINE in its replication group.

    :raises HaError: ``replication_not_back``.
    """
    if not Deadline(within).wait_until(lambda: session.one(_ONLINE, within=within), 0.2):
        raise HaError(
            "replication_not_back",
            f"the server did not rejoin its replication group within {within:g} s",
            next_step="Run journalctl -u lossless-mysql-ha-group on that host. No other server was restarted.",
        )
    return {"online": True}


def connect(login: Login, timeout: float) -> Session:
    """Connect to the server, retrying while it starts."""
    return Deadline(timeout).retry(
        lambda: Session.connect("this server", "localhost", 0, login, within=5.0),
        0.2,
        lambda error: isinstance(error, ConnectFailed) and restart_loop.MARK not in error.message,
    )


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(description="Inspect or manage the MySQL server on this host.")
    parser.add_argument("command", choices=["adopt", "status", "resume", "online", "reload-tls", "account-readiness"])
    parser.add_argument("--socket", default="/run/mysqld/mysqld.sock")
    parser.add_argument("--user", default="root")
    parser.add_argument("--config", default="")
    parser.add_argument("--acknowledgement", choices=ACKNOWLEDGEMENTS, default="disk")
    parser.add_argument("--keyring-file", default="")
    parser.add_argument("--check", action="store_true", help="dry run: change and commit nothing")
    parser.add_argument("--acknowledge", action="store_true")
    parser.add_argument("--within", type=float, default=30.0)
    args = parser.parse_args(arguments)
    login = Login(args.user, unix_socket=args.socket)
    if args.command == "adopt":
        # Read the MySQL root password, if any, from stdin: an argument would be visible in the process list.
        password = sys.stdin.readline().rstrip("\n")
        answer = local_account.adopt(login, password, read_client_options(), dry=args.check, within=args.within)
        if args.config and answer["answers"]:
            # The adoption has succeeded. Without this key the role runs the command status, which reports the error.
            with contextlib.suppress(HaError), contextlib.closing(connect(login, 0.0)) as session:
                answer["status"] = _status(session, args)
        _print_json(answer)
        return 0
    try:
        session = connect(login, 0.0 if args.command == "status" else args.within)
    except ConnectFailed as error:
        _print_json(dict(error.as_result(), answers=False, kind=error.kind))
        return 0 if args.command == "status" else 1
    try:
        if args.command == "status":
            answer = _status(session, args)
        elif args.command == "resume":
            answer = resume(session, acknowledge=args.acknowledge, within=args.within)
        elif args.command == "account-readiness":
            answer = account_change.readiness(session, login, dry=args.check, within=args.within)
        elif args.command == "online":
            answer = online(session, within=args.within)
        else:
            tls_reload.reload_tls(session, lambda: connect(login, 0.0), within=args.within)
            answer = {"reloaded": True}
    except HaError as error:
        _print_json(error.as_result())
        return 1
    finally:
        session.close()
    _print_json(answer)
    return 0


def _status(session: Session, args: argparse.Namespace) -> dict[str, Any]:
    return status(session, args.config, args.acknowledgement, within=args.within, keyring_file=args.keyring_file)


def read_client_options() -> dict[str, dict[str, str]]:
    """Read the client credentials in root's ``~/.my.cnf`` and in the option file of Debian's packages."""
    found = {}
    for path in (os.path.expanduser("~/.my.cnf"), local_account.DEBIAN_CNF):
        text = "\n".join(piece for _file, piece in read_with_includes(path, {}))
        if text:
            client_options = parse_option_file(text, ("client",))
            found[path] = (
                client_options if "password" in client_options else parse_option_file(text, ("client", "mysql"))
            )
    return found


def _print_json(answer: Mapping[str, Any]) -> None:
    sys.stdout.write(json.dumps(answer) + "\n")


if __name__ == "__main__":
    raise SystemExit(main())
