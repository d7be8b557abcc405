# SPDX-License-Identifier: BSD-2-Clause
"""Compare the accounts, roles and grants of a member with those of the source."""

from __future__ import annotations

import re
from typing import Collection, Iterator, Mapping, NamedTuple

from ..refusal import Reason
from ..server.session import Session
from ..server.unfit_tables import listed
from ..sql_text import identifier
from .model import WITHIN

Grant = tuple[str, str]
"""A privilege, and what it is on."""

# The members have their own root and system accounts.
_ACCOUNTS = """SELECT User AS user, Host AS host, plugin, account_locked = 'Y' AS locked,
    SHA2(CONCAT_WS(',', HEX(authentication_string), HEX(ssl_type), HEX(x509_issuer), HEX(x509_subject)), 256) AS login
    FROM mysql.user WHERE (User, Host) <> ('root', 'localhost')
        AND LEFT(User, 9) <> 'lossless_' AND LEFT(User, 6) <> 'mysql.'"""
_DEFAULT_ROLES = "SELECT USER, HOST, DEFAULT_ROLE_USER, DEFAULT_ROLE_HOST FROM mysql.default_roles"
_GLOBAL = re.compile(r"GRANT ([A-Z_, ]+) ON \*\.\* TO .*?( WITH GRANT OPTION)?")
_SUCCESSORS = {"SET_USER_ID": ("SET_ANY_DEFINER", "ALLOW_NONEXISTENT_DEFINER")}


class Account(NamedTuple):
    """The properties of an account that are compared.

    :param login: a digest of its password hash and its TLS requirement.
    """

    plugin: str
    login: str
    locked: bool = False
    grants: frozenset[Grant] = frozenset()


def quoted(user: str, host: str) -> str:
    return f"{identifier(user)}@{identifier(host)}"


def read_grants(session: Session, account: str = "") -> set[Grant]:
    """Return each global privilege, and every other grant as one statement. Without an account: the session's."""
    found: set[Grant] = set()
    for row in session.query(f"SHOW GRANTS FOR {account}" if account else "SHOW GRANTS", within=WITHIN):
        (line,) = row.values()
        if match := _GLOBAL.fullmatch(line):
            names = [*match[1].split(","), *(["GRANT OPTION"] if match[2] else [])]
            found.update((name.strip(), "*.*") for name in names)
        else:
            found.add((line, ""))
    return found


def read(session: Session) -> dict[str, Account]:
    defaults: dict[str, set[Grant]] = {}
    for user, host, *role in (row.values() for row in session.query(_DEFAULT_ROLES, within=WITHIN)):
        defaults.setdefault(quoted(user, host), set()).add((f"DEFAULT ROLE {quoted(*role)}", ""))
    found = {}
    for row in session.query(_ACCOUNTS, within=WITHIN):
        name = quoted(row["user"], row["host"])
        grants = frozenset(read_grants(session, name) | defaults.get(name, set()))
        found[name] = Account(row["plugin"], row["login"], bool(row["locked"]), grants)
    return found


def compare(
    source: Mapping[str, Account], name: str, member: Mapping[str, Account], plugins: Collection[str], *, newer: bool
) -> Iterator[Reason]:
    """Check that every account of the source can log in to the member ``name``, and may do the same there.

    :param plugins: the member's active plugins.
    :param newer: it runs a newer release, which may have renamed or added dynamic privileges.
    """
    described = ((account, _difference(own, member.get(account), newer)) for account, own in sorted(source.items()))
    different = {account: difference for account, difference in described if difference}
    if different:
        yield Reason(
            "migration_differs",
            f"accounts differ on {name}: {listed([' '.join(each) for each in different.items()])}",
            {"accounts": list(different)},
            "On the source, which replicates: DROP USER IF EXISTS, then CREATE USER and GRANT.",
        )
    unusable = [
        f"{key} ({each.plugin})" for key, each in source.items() if not each.locked and each.plugin not in plugins
    ]
    if unusable:
        yield Reason(
            "migration_source_unfit",
            f"accounts use a plugin that {name} does not load: {listed(unusable)}",
            {},
            "Lock them on the source or change them to caching_sha2_password, or enable the plugin in server_settings.",
        )


def _difference(source: Account, member: Account | None, newer: bool) -> str:
    if member is None:
        return "is missing"
    if source[:3] != member[:3]:
        return "has another password, lock or TLS requirement"
    lacking, extra = source.grants - member.grants, member.grants - source.grants
    if newer:
        lacking = frozenset((new, on) for old, on in lacking for new in _SUCCESSORS.get(old, (old,))) - member.grants
        extra = frozenset((privilege, on) for privilege, on in extra if not (on and "_" in privilege))
    parts = (("lacks", lacking), ("also has", extra))
    return " and ".join(
        f"{verb} ({'; '.join(sorted(each for each, _on in grants))})" for verb, grants in parts if grants
    )
