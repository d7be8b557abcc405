# SPDX-License-Identifier: BSD-2-Clause
"""The options that the modules which connect to MySQL share, and their conversion.

A module consists of its documentation, an argument spec built from the parts defined here, and one call of ``run``.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping

from .ansible_module import Outcome, run
from .errors import HaError
from .server.session import CloneLogin, Login
from .server.state import Member

__all__ = [
    "CLONE_SPEC",
    "LOGIN_SPEC",
    "MEMBERS_SPEC",
    "PROGRESS_SPEC",
    "REPLICATION_SPEC",
    "TIMEOUT_SPEC",
    "Outcome",
    "clone_login",
    "login",
    "member",
    "members",
    "members_with_witnesses",
    "run",
    "second_login",
    "topology_text",
]

LOGIN_SPEC: dict[str, Any] = {
    "login_user": {"type": "str", "default": "lossless_admin"},
    "login_password": {"type": "str", "no_log": True},
    "ca_cert": {"type": "path"},
    "client_cert": {"type": "path"},
    "client_key": {"type": "path", "no_log": False},
    "connect_timeout": {"type": "float", "default": 2.0},
}

REPLICATION_SPEC: dict[str, Any] = {
    "replication_user_prefix": {"type": "str", "default": "lossless_repl_"},
    "replication_password": {"type": "str", "no_log": True},
    "replication_ca": {"type": "path", "default": "/etc/lossless-mysql-ha/tls/ca.pem"},
    "heartbeat_period": {"type": "float", "default": 0.5},
}

CLONE_SPEC: dict[str, Any] = {
    "clone_user": {"type": "str", "default": "lossless_clone"},
    "clone_password": {"type": "str", "no_log": True},
    "clone_timeout": {"type": "float", "default": 86400.0},
    "restart_timeout": {"type": "float", "default": 300.0},
}

TIMEOUT_SPEC: dict[str, Any] = {
    "statement_timeout": {"type": "float", "default": 15.0},
    "stall_timeout": {"type": "float", "default": 60.0},
}

PROGRESS_SPEC: dict[str, Any] = {
    "progress_every": {"type": "float", "default": 5.0},
    "pause_after": {"type": "float", "default": 0.0},
    "under_way": {"type": "dict"},
}

MEMBERS_SPEC: dict[str, Any] = {
    "cluster": {"type": "str", "default": "mysql"},
    "members": {
        "type": "list",
        "elements": "dict",
        "required": True,
        "options": {
            "name": {"type": "str", "required": True},
            "host": {"type": "str", "required": True},
            "port": {"type": "int", "default": 33062},
            "replication_port": {"type": "int", "default": 3306},
            "zone": {"type": "str", "default": ""},
            "city": {"type": "str", "default": ""},
            "priority": {"type": "int", "default": 100},
            "acknowledges": {"type": "bool", "default": True},
            "replication_delay": {"type": "int", "default": 0},
            "never_promote": {"type": "bool", "default": False},
            "standby": {"type": "bool", "default": False},
        },
    },
}


def login(params: Mapping[str, Any]) -> Login:
    """Build the login from the ``LOGIN_SPEC`` options."""
    return Login(
        user=params["login_user"],
        password=params["login_password"] or "",
        ca=params["ca_cert"] or "",
        cert=params["client_cert"] or "",
        key=params["client_key"] or "",
    )


def second_login(params: Mapping[str, Any], which: str) -> Login:
    """Build the login of another account (``<which>_user``, ``<which>_password``) with the same TLS options."""
    return dataclasses.replace(login(params), user=params[f"{which}_user"], password=params[f"{which}_password"] or "")


def clone_login(params: Mapping[str, Any]) -> CloneLogin:
    """Build the login for a clone donor (``CLONE_SPEC``), verified with the replication CA (``REPLICATION_SPEC``)."""
    return CloneLogin(params["clone_user"], params["clone_password"] or "", params["replication_ca"] or "")


def members(params: Mapping[str, Any]) -> tuple[Member, ...]:
    """Build the members from the ``MEMBERS_SPEC`` options.

    :raises HaError: ``no_members``, ``duplicate_member``.
    """
    entries = params["members"]
    if not entries:
        raise HaError(
            "no_members",
            "the list of members is empty",
            next_step="List every server in members. In a playbook, check the host pattern mysql_ha_hosts.",
        )
    names = [entry["name"] for entry in entries]
    duplicates = sorted({name for name in names if names.count(name) > 1})
    if duplicates:
        raise HaError(
            "duplicate_member",
            f"duplicate member names: {', '.join(duplicates)}",
            evidence={"members": names},
            next_step="List each server once in members, with a unique name.",
        )
    return tuple(Member(**entry) for entry in entries)


def members_with_witnesses(params: Mapping[str, Any]) -> tuple[Member, ...]:
    """Return the members of the option ``members``, followed by the witnesses of the option ``witnesses``."""
    witnesses = [dict(each, replication_port=each["port"], witness=True) for each in params["witnesses"] or ()]
    return members({"members": params["members"] + witnesses})


def member(params: Mapping[str, Any], name: str) -> Member:
    """Return the member with the given name.

    :raises HaError: ``unknown_member``, and the errors of ``members``.
    """
    all_members = members(params)
    for each in all_members:
        if each.name == name:
            return each
    raise HaError(
        "unknown_member",
        f"there is no member {name!r}",
        evidence={"members": [each.name for each in all_members]},
        next_step="Use a name from the list of members.",
    )


def topology_text(verdicts: Mapping[str, str]) -> str:
    """Format the verdicts for a diff, one server per line."""
    return "".join(f"{name}: {verdict}\n" for name, verdict in sorted(verdicts.items()))
