# SPDX-License-Identifier: BSD-2-Clause
"""Runs a module: converts its arguments, result and errors. This is the only file that imports ansible.

It imports little else, because a host compiles a module's imports again for each task.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Callable, Mapping, Optional

from ansible.module_utils.basic import AnsibleModule

from .errors import HaError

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

UNLOGGED_OPTIONS = frozenset({"under_way", "definition", "accounts", "files", "drafts", "targets"})
"""Options that carry state from one call of a long task to the next (``plugin_utils/progress_action.py``), or from
one module to another.

They contain row keys, row values where those may be shown, and the text of stored programs, so they are kept out of the
host's log. ``no_log`` is unsuitable: it would mask the same keys in the result.

Also lists with secrets: Ansible logs their ``repr``, and does not recognize a secret that is escaped in it.
"""


@dataclasses.dataclass(frozen=True)
class Outcome:
    """A module result: the changed flag, the return values, and the before and after texts of the diff."""

    changed: bool
    values: Mapping[str, Any]
    before: str = ""
    after: str = ""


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
