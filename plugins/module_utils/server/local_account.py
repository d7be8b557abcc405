# SPDX-License-Identifier: BSD-2-Clause
"""Local socket login for the collection's services, independent of the MySQL root password.

The services run as the host's root user and log in through the socket without a password. On an existing server,
MySQL's root usually has a password. That account is left unchanged, and a separate account admits the host's root user.

Debian's packages use a similar account, and hang during an upgrade if it is missing, as it is in a data directory that
the package did not initialize.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Sequence

from ..errors import HaError
from .account_change import without_binlog
from .session import LOCAL_USER, ConnectFailed, Login, Session
from .state import LOGIN_FAILED

DEBIAN_USER = "debian-sys-maint"
DEBIAN_CNF = "/etc/mysql/debian.cnf"

_FACTS = (
    "SELECT @@GLOBAL.super_read_only AS super_read_only, (SELECT COUNT(*) FROM information_schema.PLUGINS"
    " WHERE PLUGIN_NAME = 'auth_socket' AND PLUGIN_STATUS = 'ACTIVE') AS plugin, (SELECT COUNT(*)"
    " FROM performance_schema.replication_connection_configuration WHERE HOST <> '') AS channels"
)


def adopt(
    login: Login, password: str, option_files: Mapping[str, Mapping[str, str]], *, dry: bool, within: float
) -> dict[str, Any]:
    """Ensure that the host's root user can log in. Change nothing if it already can.

    :param login: the login that the services use.
    :param password: the MySQL root password; empty if unknown.
    :param option_files: client options by option file path.
    :returns: ``answers``, ``runs``, and ``made``: the accounts that were created, or would be in a dry run. If every
        login fails, also the server's error messages.
    """
    refused = []
    for origin, candidate in list_logins(login, password, option_files):
        try:
            session = Session.connect("this server", "localhost", 0, candidate, within=within)
        except ConnectFailed as error:
            if error.kind != LOGIN_FAILED:
                return dict(error.as_result(), answers=False, runs=False, made=[])
            refused.append(f"{origin or 'the socket'}: {error.message}")
            continue
        try:
            required = ([LOCAL_USER] if origin else []) + ([DEBIAN_USER] if DEBIAN_CNF in option_files else [])
            rows = session.query("SELECT User AS user FROM mysql.user WHERE Host = 'localhost'", within=within)
            missing = [user for user in required if user not in {str(row["user"]) for row in rows}]
            if missing and not dry:
                _create_accounts(session, candidate, missing, within=within)
        except HaError as error:
            # The account lacks the privileges, for example a backup account.
            refused.append(f"{origin or 'the socket'}: {error.message}")
            continue
        finally:
            session.close()
        return {"answers": True, "runs": True, "made": missing}
    return {"answers": False, "runs": True, "made": [], "msg": "; ".join(refused)}


def list_logins(login: Login, password: str, option_files: Mapping[str, Mapping[str, str]]) -> list[tuple[str, Login]]:
    """Return the logins to try, each with the origin of its password."""
    candidates = [("", login)]
    if password:
        candidates.append(("the given password", dataclasses.replace(login, password=password)))
    for path, options in option_files.items():
        if "user" in options or "password" in options:
            user = options.get("user", login.user)
            candidates.append((path, dataclasses.replace(login, user=user, password=options.get("password", ""))))
    return candidates


def _create_accounts(session: Session, login: Login, users: Sequence[str], *, within: float) -> None:
    """Create the accounts with binary logging off, so that a replica gets no errant transaction."""
    facts = session.one(_FACTS, within=within)
    read_only, follows = bool(int(facts["super_read_only"])), int(facts["channels"]) > 0
    with without_binlog(session, login, follows=follows, read_only=read_only, within=within):
        if not int(facts["plugin"]):
            session.execute("INSTALL PLUGIN auth_socket SONAME 'auth_socket.so'", within=within)
        for user in users:
            account = f"'{user}'@'localhost'"
            how = "IDENTIFIED WITH auth_socket AS 'root' PASSWORD EXPIRE NEVER"
            session.execute(f"CREATE USER IF NOT EXISTS {account} {how}", within=within)
            session.execute(f"GRANT ALL ON *.* TO {account} WITH GRANT OPTION", within=within)
