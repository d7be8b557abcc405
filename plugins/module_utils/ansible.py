# SPDX-License-Identifier: BSD-2-Clause
"""Ansible glue: converts module arguments, results and errors. This is the only file that imports ansible.

A module consists of its documentation, an argument spec built from the parts defined here, and one call of ``run``.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Callable, Mapping, Optional

from ansible.module_utils.basic import AnsibleModule

from .clone.copy import CloneLogin
from .errors import HaError
from .server.session import Login
from .server.state import Member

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
        },
    },
}

_MEMBERS_HINT = (
    "this module connects to all servers over TCP; set members: [{name, host, port}], or use"
    " query('lossless.mysql_ha.members')"
)
_OPTION_HINTS = {
    **dict.fromkeys(("login_host", "login_port", "login_unix_socket"), _MEMBERS_HINT),
    "config_file": "set login_user and login_password, or lookup('lossless.mysql_ha.connection') as module_defaults",
    "check_hostname": "the server's host name is always verified when ca_cert is set",
}
"""Hints for options of community.mysql that this collection does not have."""
_LOCAL_MODULE_HINT = "this module acts as root on the host where it runs; select the host with delegate_to"

UNLOGGED_OPTIONS = frozenset({"under_way", "definition"})
"""Options that carry state from one call of a long task to the next (``plugin_utils/progress_action.py``), or from
one module to another.

They contain row keys, row values where those may be shown, and the text of stored programs, so they are kept out of the
host's log. ``no_log`` is unsuitable: it would mask the same keys in the result.
"""


@dataclasses.dataclass(frozen=True)
class Outcome:
    """A module result: the changed flag, the return values, and the before and after texts of the diff."""

    changed: bool
    values: Mapping[str, Any]
    before: str = ""
    after: str = ""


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


class _Module(AnsibleModule):  # type: ignore[misc]  # ansible-core has no types
    """An AnsibleModule that omits ``UNLOGGED_OPTIONS`` when it logs its invocation to syslog or the systemd journal."""

    def log(self, msg: Any, log_args: Optional[Mapping[str, Any]] = None) -> None:
        """Log like AnsibleModule. For the invocation message, ``log_args`` holds the arguments that ``msg`` lists."""
        if log_args and not UNLOGGED_OPTIONS.isdisjoint(log_args):
            log_args = {name: value for name, value in log_args.items() if name not in UNLOGGED_OPTIONS}
            msg = " ".join(["Invoked with", *(f"{name}={value}" for name, value in log_args.items())])
        super().log(msg, log_args=log_args)

    def fail_json(self, msg: str, **more: Any) -> None:
        """Fail like AnsibleModule, with a hint for each option that belongs to another collection."""
        unsupported = [
            name for name in _OPTION_HINTS if name in getattr(self, "params", ()) and name not in self.argument_spec
        ]
        hints = (_OPTION_HINTS[name] if "members" in self.argument_spec else _LOCAL_MODULE_HINT for name in unsupported)
        notes = (f"Option {name} is not supported: {hint}." for name, hint in zip(unsupported, hints))
        super().fail_json(" ".join([*notes, msg]), **more)


def run(
    spec: Mapping[str, Any],
    work: Callable[[Mapping[str, Any], bool, Callable[[str], None]], Outcome],
    *,
    required_if: Optional[list[Any]] = None,
    **relations: Any,
) -> None:
    """Parse the arguments, call ``work``, and exit the module.

    :param work: called with the parameters, the check mode flag, and a function that adds a warning.
    :param relations: other constraints between arguments, passed on to ``AnsibleModule``.
    """
    module = _Module(argument_spec=dict(spec), supports_check_mode=True, required_if=required_if or [], **relations)
    try:
        outcome = work(module.params, module.check_mode, module.warn)
    except HaError as error:
        module.fail_json(**error.as_result())
        raise  # fail_json never returns, but ansible-core has no type hints to tell mypy
    result = dict(outcome.values, changed=outcome.changed)
    if module._diff and (outcome.before or outcome.after):
        result["diff"] = {"before": outcome.before, "after": outcome.after}
    module.exit_json(**result)


def topology_text(verdicts: Mapping[str, str]) -> str:
    """Format the verdicts for a diff, one server per line."""
    return "".join(f"{name}: {verdict}\n" for name, verdict in sorted(verdicts.items()))
