# SPDX-License-Identifier: BSD-2-Clause
"""Turn a restored copy into the clone donor of a new cluster.

The copy has the accounts, events and metadata of the recovery target. Before any member clones it, it gets the
inventory's accounts, and loses whatever would let an old server in or start something by itself. The copy has no
binlog; the first primary logs these changes again (``new_server.register``, ``accounts.NOT_LOGGED_YET``).
"""

from __future__ import annotations

import contextlib
import dataclasses
from typing import Any, Mapping, Optional, Sequence

from ..backup.manifest import SETTINGS
from ..clone.facts import read_clone_facts
from ..errors import HaError
from ..group import metadata
from ..group.state import RECOVERY_PREFIX
from ..restore.instance import RestoredCopy
from ..server import accounts, event_states, password_hash, scheduled_events, schema
from ..server.session import LOCAL_USER, Session
from ..server.state import TermRow
from ..sql_text import identifier
from .local_host import read_peers
from .model import MIGRATION, Checkpoint

SERVER_OPTIONS = ("--plugin-load-add=auth_socket.so",)
"""The copy needs this plugin for the account of the hosts' root users. The members load it from their option file."""
_WITHIN = 60.0
# No role creates the accounts of the drills and of XtraBackup.
_DEFAULT_USERS = frozenset(
    {f"lossless_{duty}" for duty in accounts.DUTIES if duty not in (accounts.DRILL, accounts.XTRABACKUP)}
    | {"mysql_router_lossless", "lossless_password_probe"}
)
_DEFAULT_PREFIXES = ("lossless_repl_", RECOVERY_PREFIX)
# The members load these from their option file, and do not start beside the former semi-sync plugins.
_FORGET_OUR_PLUGINS = (
    "DELETE FROM mysql.plugin WHERE LEFT(name, 14) = 'rpl_semi_sync_' OR name IN ('clone', 'auth_socket')"
)
_ACCOUNTS = """SELECT User AS user, Host AS host, HEX(authentication_string) AS hash,
    password_lifetime AS lifetime FROM mysql.user"""


@dataclasses.dataclass(frozen=True)
class Accounts:
    """The collection's accounts in the inventory. ``prefix``: of the replication accounts.

    ``hashes``: of each duty's password. The first is stored, and the others are compared with those in the copy.
    """

    wanted: Sequence[accounts.Account]
    hashes: Mapping[str, Sequence[str]] = dataclasses.field(repr=False)
    prefix: str = ""

    def is_ours(self, user: str) -> bool:
        """Return whether the collection creates accounts of this name, in this inventory or by default."""
        numbered = any(
            user.startswith(each) and user[len(each) :].isdigit() for each in (self.prefix, *_DEFAULT_PREFIXES)
        )
        return numbered or user in _DEFAULT_USERS or any(each.user == user for each in self.wanted)


def read_source(copy: RestoredCopy) -> dict[str, Any]:
    """Read what a member needs in order to clone the copy, and the members that the restored cluster had."""
    with contextlib.closing(copy.session(within=_WITHIN)) as session:
        facts = read_clone_facts(session, "", within=_WITHIN)
        return {
            "version": session.version,
            "variables": {name: value for name, value in facts.variables.items() if name in SETTINGS},
            "bytes": facts.data,
            "encrypted": bool(facts.encrypted),
            "peers": read_peers(session, _term(session)),
        }


def _term(session: Session) -> Optional[TermRow]:
    rows = schema.query_if_exists(session, schema.SELECT_TERM, within=_WITHIN)
    return schema.term_from_row(rows[0]) if rows else None


def prepare(copy: RestoredCopy, inventory: Accounts, checkpoint: Checkpoint) -> dict[str, Any]:
    """Prepare the running copy for cloning. Safe to repeat.

    :returns: ``obsolete_accounts``, which are locked here and dropped by the first primary, and ``warnings``.
    :raises HaError: ``password_reused``, ``password_hashes_needed``.
    """
    is_copy = checkpoint.is_copy and checkpoint.source_cluster != MIGRATION
    with contextlib.closing(copy.session(within=_WITHIN)) as session:
        session.execute("SET GLOBAL super_read_only = OFF", within=_WITHIN)
        existing = [row for row in session.query(_ACCOUNTS, within=_WITHIN) if inventory.is_ours(str(row["user"]))]
        if is_copy:
            _refuse_reused_passwords(existing, inventory)
        # No backup precedes a migration, and its source must not receive these accounts if it replicates back.
        obsolete = _replace_accounts(session, existing, inventory, log_later=checkpoint.source_cluster != MIGRATION)
        session.execute(_FORGET_OUR_PLUGINS, within=_WITHIN)
        _admit_host_root(session)
        metadata.drop(session, within=_WITHIN)
        change_events = scheduled_events.disable if is_copy else scheduled_events.disable_on_replica
        recorded = [
            name for name, each in event_states.read_records(session, within=_WITHIN).items() if not each.enabled
        ]
        disabled = (*recorded, *checkpoint.disabled_events)
        _changed, warnings = scheduled_events.keep_disabled(session, disabled, within=_WITHIN)
        warnings += change_events(session, within=_WITHIN)[1]
        if is_copy:
            warnings += _disconnect_remote_tables(session)
    return {"obsolete_accounts": obsolete, "warnings": warnings}


def _name(row: Mapping[str, Any]) -> str:
    return f"{identifier(str(row['user']))}@{identifier(str(row['host']))}"


def _replace_accounts(
    session: Session, existing: Sequence[Mapping[str, Any]], inventory: Accounts, *, log_later: bool
) -> list[str]:
    """Create the inventory's accounts anew, and lock the collection's other accounts. Return the latter."""
    wanted = {each.sql_name for each in inventory.wanted}
    obsolete = sorted(set(map(_name, existing)) - wanted)
    for name in obsolete:
        session.execute(f"ALTER USER IF EXISTS {name} ACCOUNT LOCK", within=_WITHIN)
    for account in inventory.wanted:
        session.execute(f"DROP USER IF EXISTS {account.sql_name}", within=_WITHIN)
        lifetime = f"INTERVAL {accounts.NOT_LOGGED_YET} DAY" if log_later else "NEVER"
        for stored in inventory.hashes.get(account.duty, ())[:1]:
            how = f"IDENTIFIED WITH {password_hash.PLUGIN} AS 0x{stored.encode().hex()} PASSWORD EXPIRE {lifetime}"
            session.execute(f"CREATE USER {account.sql_name} {how}", within=_WITHIN, secret=True)
        accounts.ensure(session, account, "", set_password=False, dry=False, within=_WITHIN, log_later=log_later)
    return obsolete


def _admit_host_root(session: Session) -> None:
    """Let the root user of a member's host log in, and no one else without a password."""
    account = f"{LOCAL_USER}@localhost"
    how = "IDENTIFIED WITH auth_socket AS 'root' PASSWORD EXPIRE NEVER"
    session.execute(f"CREATE USER IF NOT EXISTS {account} {how}", within=_WITHIN)
    session.execute(f"GRANT ALL ON *.* TO {account} WITH GRANT OPTION", within=_WITHIN)
    # A dump is loaded into a new server, whose root account has no password.
    if session.query(
        "SELECT 1 FROM mysql.user WHERE User = 'root' AND Host = 'localhost' AND authentication_string = ''"
        " AND plugin <> 'auth_socket'",
        within=_WITHIN,
    ):
        session.execute("ALTER USER root@localhost IDENTIFIED WITH auth_socket", within=_WITHIN)


def _refuse_reused_passwords(existing: Sequence[Mapping[str, Any]], inventory: Accounts) -> None:
    """Refuse an inventory whose passwords would admit the copy's services to the original cluster."""
    # The marked accounts are the inventory's own, from an interrupted run.
    rows = [row for row in existing if row["hash"] and row["lifetime"] != accounts.NOT_LOGGED_YET]
    original = {bytes.fromhex(row["hash"]).decode(errors="replace") for row in rows}
    settings = set(map(password_hash.setting_of, original)) - {""}
    hashes = {each.duty: inventory.hashes[each.duty] for each in inventory.wanted if each.duty in inventory.hashes}
    if any(settings - set(map(password_hash.setting_of, each)) for each in hashes.values()):
        # The action plugin answers this.
        raise HaError(
            "password_hashes_needed",
            "the inventory's passwords were not compared with those of the original cluster",
            evidence={"settings": sorted(settings)},
            next_step="Run the task again, without async.",
        )
    reused = sorted(duty for duty, each in hashes.items() if original.intersection(each))
    if reused:
        variables = ", ".join(f"mysql_ha_{duty}_password" for duty in reused if duty != accounts.RECOVERY)
        raise HaError(
            "password_reused",
            f"the copy would have passwords that the original cluster accepts: {variables}",
            evidence={"duties": reused},
            next_step="Give the copy's inventory its own passwords, and run the playbook again.",
        )


def _disconnect_remote_tables(session: Session) -> list[str]:
    """Drop the FEDERATED server definitions, which hold addresses and passwords of other servers."""
    names = [str(row["name"]) for row in session.query("SELECT Server_name AS name FROM mysql.servers", within=_WITHIN)]
    for name in names:
        session.execute(f"DROP SERVER IF EXISTS {identifier(name)}", within=_WITHIN)
    return [f"the server definition {name} was dropped, so that the copy cannot connect to it" for name in names]
