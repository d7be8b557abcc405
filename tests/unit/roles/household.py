# SPDX-License-Identifier: GPL-3.0-or-later
"""An inventory, and what the roles and playbooks make of it: arguments, conditions and templates, rendered by Ansible.

Nothing runs. What a task would have registered is in ``FOUND``; an expression that needs more is left out.
"""

from __future__ import annotations

import dataclasses
import importlib
import json
import re
from collections.abc import Iterator, Mapping
from functools import cache
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar, trust_as_template

CHECKOUT = Path(__file__).resolve().parents[3]
ROLES = ("server", "replication", "vip", "manager", "consistency", "backup", "drill", "haproxy")
PLAYBOOKS = "playbooks"
NAME = "lossless.mysql_ha"

HOSTS = {"db1": "10.0.0.11", "db2": "10.0.0.12", "db3": "10.0.0.13", "control1": "10.0.0.20", "app1": "10.0.0.30"}
GROUPS = {
    "all": list(HOSTS),
    "ungrouped": [],
    "mysql": ["db1", "db2", "db3"],
    "mysql_control": ["control1"],
    "mysql_app": ["app1"],
}
FACTS: dict[str, Any] = {
    "os_family": "Debian",
    "distribution": "Debian",
    "distribution_release": "trixie",
    "distribution_version": "13",
    "distribution_major_version": "13",
    "hostname": "db1",
    "fqdn": "db1.example",
    "memtotal_mb": 4096,
    "all_ipv4_addresses": ["10.0.0.11"],
    "all_ipv6_addresses": [],
    "default_ipv4": {"interface": "eth0"},
    "selinux": {"status": "enabled"},
    "apparmor": {"status": "enabled"},
    "packages": {},
}
FOUND: dict[str, Any] = {
    "server_is_new": False,
    "__server_version": "9.7.4",
    "__server_print_defaults": {"rc": 0, "stdout": ""},
    "__server_selinux_ports": {"stdout_lines": []},
    "__server_selinux_directories": {"stdout": ""},
    "__server_apparmor_profile": {"stat": {"exists": True}},
    "__server_ours": {"stat": {"exists": False}},
    "__server_adopted": {"stdout": '{"answers": true, "runs": true, "made": []}'},
    "__server_status": {"restart": True, "serving": True, "pending": {}, "missing_plugins": [], "answers": True},
    "__server_account": {"user": "someone", "duty": "admin"},
    "__server_ca_pem": {"content": ""},
    "__vip_probed": {"results": [{"__vip_item": "10.0.0.100", "interface": "eth0", "mac": "", "answered_by": []}]},
    "__consistency_item": "whole",
    "__consistency_read": {"results": []},
    "__backup_repository": {},
    "__backup_ca": {"stat": {"exists": True}},
    "__backup_apparmor_profile": {"stat": {"exists": True}},
    "__backup_item": "stream",
    "__backup_configured": {"changed": False},
    "__backup_written": {"changed": False},
    "__drill_units": {"stdout": "lossless-drill-writer lossless-drill-observer"},
    "as_root": False,
    "failover_mode": "planned",
    "replace_check": True,
    "seed_name": "db3",
    "seed_new": ["db3"],
    "seed_old": [],
    "seed_members": [],
    "drill_plan": {"mode": "planned"},
}
SECRETS = {
    f"mysql_ha_{duty}_password": f"{duty} secret"
    for duty in (
        *("admin", "manager", "monitor", "reconcile", "keeper", "clone", "stream", "backup", "replication", "drill"),
    )
}
_LOADER = DataLoader()
_WORD = re.compile(r"[A-Za-z_]\w*")
_NO_MODULE = ("name", "vars", "block", "rescue", "always", "tasks", "pre_tasks", "roles", "module_defaults")
# Conditions on the task's own result, and what is only told.
_LATER = ("changed_when", "failed_when", "until", "register", "fail_msg", "success_msg", "msg")


@dataclasses.dataclass(frozen=True)
class Sink:
    """Where a value arrives. ``own``: variables of the task; ``module``: which one takes the argument ``option``."""

    where: str
    expression: Any
    own: Mapping[str, Any]
    module: str = ""
    option: str = ""


def load(path: Path) -> Any:
    return _LOADER.load_from_file(str(path), trusted_as_template=True)


@cache
def definitions(place: str, family: str = "Debian") -> dict[str, Any]:
    """The variables that a role brings for a family of operating systems, or that the playbooks do."""
    if place == PLAYBOOKS:
        return dict(load(CHECKOUT / "playbooks/vars/connection.yml"))
    found: dict[str, Any] = {}
    for name in ("defaults/main", "vars/main", f"vars/{family}", f"vars/{family.lower()}"):
        path = CHECKOUT / "roles" / place / f"{name}.yml"
        found.update(load(path) if path.exists() else {})
    return found


@cache
def sinks(place: str) -> tuple[Sink, ...]:
    """All of a role, or of the playbooks."""
    root = CHECKOUT / (PLAYBOOKS if place == PLAYBOOKS else f"roles/{place}")
    files = [*root.glob("*.yml"), *root.glob("tasks/*.yml")]
    found = [sink for path in sorted(files) for sink in _of_tasks(path.name, load(path), {})]
    if place != PLAYBOOKS:
        for path in sorted(root.glob("templates/*.j2")):
            found.append(Sink(path.name, trust_as_template(_LOADER.get_text_file_contents(str(path))), {}))
    return tuple(found)


def _of_tasks(file: str, tasks: Any, outer: Mapping[str, Any]) -> Iterator[Sink]:
    """:param outer: variables of the play, or of the block."""
    for task in tasks if isinstance(tasks, list) else []:
        where, own = f"{file}: {task.get('name', task.get('role', ''))}", {**outer, **task.get("vars", {})}
        for key, value in task.items():
            if key in ("block", "rescue", "always", "tasks", "pre_tasks", "roles"):
                yield from _of_tasks(file, value, own)
            elif key == "module_defaults":
                yield from (Sink(f"{where}: {key}", options, own) for options in value.values())
            elif key == "when":
                yield from _conditions(f"{where}: {key}", value, own)
            elif "." in key and isinstance(value, dict):
                for option, given in value.items():
                    if option == "that":
                        yield from _conditions(f"{where}: {option}", given, own)
                    elif option not in _LATER:
                        yield Sink(f"{where}: {option}", given, own, key, option)
            elif key not in (*_NO_MODULE, *_LATER):
                yield Sink(f"{where}: {key}", value, own)


def _conditions(where: str, given: Any, own: Mapping[str, Any]) -> Iterator[Sink]:
    for one in given if isinstance(given, list) else [given]:
        if isinstance(one, str):
            yield Sink(where, trust_as_template(f"{{{{ {one} }}}}"), own)


def words(value: Any) -> set[str]:
    """The names in an expression, however deep."""
    return set(_WORD.findall(json.dumps(value, default=str)))


def reached(place: str, sink: Sink) -> set[str]:
    """The names that an expression rests on, through the variables that it uses."""
    seen: set[str] = set()
    ahead = words(sink.expression)
    while ahead:
        name = ahead.pop()
        if name not in seen:
            seen.add(name)
            ahead |= words(sink.own.get(name)) | words(definitions(place).get(name))
    return seen


def variables(place: str, given: Mapping[str, Any], own: Mapping[str, Any] | None = None) -> dict[str, Any]:
    """What a task on db1 knows, with what somebody gave for all hosts; or for each its own (``hostvars``)."""
    everywhere = {**SECRETS, **given}
    hostvars = {
        host: {"ansible_host": address, "inventory_hostname": host, "ansible_facts": FACTS, **everywhere}
        for host, address in HOSTS.items()
    }
    return {
        **definitions(place, given.get("ansible_facts", FACTS)["os_family"]),
        **FOUND,
        **(own or {}),
        **hostvars["db1"],
        "hostvars": given.get("hostvars", hostvars),
        "groups": GROUPS,
        "ansible_play_hosts": GROUPS["mysql"],
        "ansible_play_hosts_all": GROUPS["mysql"],
        "ansible_managed": "managed",
        "ansible_check_mode": False,
    }


def tasks(role: str, file: str) -> dict[str, Any]:
    """The tasks of a file, by name."""
    return {task["name"]: task for task in load(CHECKOUT / "roles" / role / "tasks" / f"{file}.yml")}


def evaluated(place: str, expression: Any, given: Mapping[str, Any], own: Mapping[str, Any] | None = None) -> Any:
    """An expression as Ansible renders it."""
    return Templar(loader=_LOADER, variables=variables(place, given, own)).template(expression)


def variable(place: str, name: str, **given: Any) -> Any:
    """One of a role's variables."""
    return evaluated(place, trust_as_template(f"{{{{ {name} }}}}"), given)


def arrived(place: str, sink: Sink, given: Mapping[str, Any]) -> Any:
    """What arrives there: of a module of the collection, what it makes of its argument.

    :raises AnsibleError: it needs what only a run knows, or refuses what was given.
    """
    found = evaluated(place, sink.expression, given, sink.own)
    if sink.module.startswith(f"{NAME}.mysql_"):
        module = importlib.import_module(f"ansible_collections.{NAME}.plugins.modules.{sink.module.rpartition('.')[2]}")
        option = {**module.SPEC[sink.option], "required": False}
        result = ArgumentSpecValidator({sink.option: option}).validate({sink.option: found})
        if result.error_messages:
            raise AnsibleError("; ".join(result.error_messages))
        return result.validated_parameters[sink.option]
    return _typed(found) if sink.module else found


def _typed(value: Any) -> Any:
    """To other modules, and on a command line, 5 and "5" are the same."""
    if isinstance(value, (list, tuple)):
        return [_typed(entry) for entry in value]
    return str(value) if isinstance(value, (int, float)) and not isinstance(value, bool) else value
