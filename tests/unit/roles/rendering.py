# SPDX-License-Identifier: GPL-3.0-or-later
"""A test inventory, and helpers that render the arguments, conditions and templates of roles and playbooks.

No task runs. ``REGISTERED`` holds the results that tasks would register; expressions that need more are skipped.
"""

from __future__ import annotations

import dataclasses
import importlib
import inspect
import json
import re
from collections.abc import Iterator, Mapping
from functools import cache
from pathlib import Path
from typing import Any

from ansible import template
from ansible.errors import AnsibleError
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar
from ansible_collections.lossless.mysql_ha.plugins.lookup import derived

# snapshot.py also runs this file with ansible-core 2.16, which trusts every template.
trust_as_template = getattr(template, "trust_as_template", str)
_TRUSTED = {} if trust_as_template is str else {"trusted_as_template": True}

CHECKOUT = Path(__file__).resolve().parents[3]
ROLES = ("server", "replication", "vip", "manager", "consistency", "backup", "drill", "haproxy", "witness")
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
REGISTERED: dict[str, Any] = {
    "server_is_new": False,
    "__server_version": "9.7.4",
    "__server_print_defaults": {"rc": 0, "stdout": ""},
    "__server_selinux_ports": {"stdout_lines": []},
    "__server_selinux_directories": {"stdout": ""},
    "__server_host": {
        "paths": {
            "/etc/apparmor.d/usr.sbin.mysqld": {"exists": True},
            "/etc/mysql/mysql.conf.d/zz-lossless.cnf": {"exists": False},
            "/run/mysqld/mysqld.sock": {"exists": True},
        },
        "missing_packages": [],
        "commands": {"access": {"rc": 1, "stdout": ""}, "alternative": {"rc": 2, "stdout": ""}},
    },
    "__server_mysqld": "/usr/sbin/mysqld",
    "__vip_host": {
        "missing_packages": [],
        "installed": False,
        "health_port": 8008,
        "vips": [{"address": "10.0.0.100", "interface": "eth0", "mac": "", "answered_by": []}],
    },
    "__server_adopted": {"stdout": '{"answers": true, "runs": true, "made": []}'},
    "__server_status": {"restart": True, "serving": True, "pending": {}, "missing_plugins": [], "answers": True},
    "__server_ca_pem": {"content": ""},
    "__server_ca_read": {"content": ""},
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
_IDENTIFIER = re.compile(r"[A-Za-z_]\w*")
_DERIVED = {
    name: set(_IDENTIFIER.findall(inspect.getsource(method)))
    for name, method in vars(derived.LookupModule).items()
    if inspect.isfunction(method) and name != "run"
}
_NO_MODULE = ("name", "vars", "block", "rescue", "always", "tasks", "pre_tasks", "roles", "module_defaults")
# Conditions on the task's own result, and messages.
_NOT_RENDERED = ("changed_when", "failed_when", "until", "register", "fail_msg", "success_msg", "msg")


@dataclasses.dataclass(frozen=True)
class Sink:
    """An expression that consumes variables.

    ``own`` holds the task's variables. ``module`` is the module that takes the expression as its argument ``option``.
    """

    where: str
    expression: Any
    own: Mapping[str, Any]
    module: str = ""
    option: str = ""


def load(path: Path) -> Any:
    return _LOADER.load_from_file(str(path), **_TRUSTED)


@cache
def definitions(place: str, family: str = "Debian") -> dict[str, Any]:
    """Return the variables that a role defines for an OS family, or those of the playbooks."""
    if place == PLAYBOOKS:
        return dict(load(CHECKOUT / "playbooks/vars/connection.yml"))
    found: dict[str, Any] = {}
    for name in ("defaults/main", "vars/main", f"vars/{family}", f"vars/{family.lower()}"):
        path = CHECKOUT / "roles" / place / f"{name}.yml"
        found.update(load(path) if path.exists() else {})
    return found


@cache
def sinks(place: str) -> tuple[Sink, ...]:
    """Return all sinks of a role, or of the playbooks."""
    root = CHECKOUT / (PLAYBOOKS if place == PLAYBOOKS else f"roles/{place}")
    files = [*root.glob("*.yml"), *root.glob("tasks/*.yml")]
    found = [sink for path in sorted(files) for sink in _of_tasks(path.name, load(path), {})]
    if place != PLAYBOOKS:
        for path in sorted(root.glob("templates/*.j2")):
            found.append(Sink(path.name, trust_as_template(path.read_text()), {}))
    return tuple(found)


def _of_tasks(file: str, tasks: Any, outer: Mapping[str, Any]) -> Iterator[Sink]:
    """Yield the sinks of a task list. ``outer`` holds the variables of the enclosing play or block."""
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
                    elif option not in _NOT_RENDERED:
                        yield Sink(f"{where}: {option}", given, own, key, option)
            elif key not in (*_NO_MODULE, *_NOT_RENDERED):
                yield Sink(f"{where}: {key}", value, own)


def _conditions(where: str, given: Any, own: Mapping[str, Any]) -> Iterator[Sink]:
    for one in given if isinstance(given, list) else [given]:
        if isinstance(one, str):
            yield Sink(where, trust_as_template(f"{{{{ {one} }}}}"), own)


def identifiers(value: Any) -> set[str]:
    """Return the identifiers in an expression, at any depth."""
    return set(_IDENTIFIER.findall(json.dumps(value, default=str)))


def dependencies(place: str, sink: Sink) -> set[str]:
    """Return the identifiers that an expression depends on, directly or through variables."""
    seen: set[str] = set()
    pending = identifiers(sink.expression)
    while pending:
        name = pending.pop()
        if name not in seen:
            seen.add(name)
            pending |= identifiers(sink.own.get(name)) | identifiers(definitions(place).get(name))
            pending |= _DERIVED.get(name, set())
    return seen


def variables(place: str, given: Mapping[str, Any], own: Mapping[str, Any] | None = None) -> dict[str, Any]:
    """Return the variables of a task on db1. ``given`` applies to all hosts, unless it contains ``hostvars``."""
    everywhere = {**SECRETS, **given}
    hostvars = {
        host: {"ansible_host": address, "inventory_hostname": host, "ansible_facts": FACTS, **everywhere}
        for host, address in HOSTS.items()
    }
    return {
        **definitions(place, given.get("ansible_facts", FACTS)["os_family"]),
        **REGISTERED,
        **(own or {}),
        **hostvars["db1"],
        "hostvars": given.get("hostvars", hostvars),
        "groups": GROUPS,
        "ansible_play_hosts": GROUPS["mysql"],
        "ansible_play_hosts_all": GROUPS["mysql"],
        "ansible_managed": given.get("ansible_managed", "managed"),
        "ansible_check_mode": given.get("ansible_check_mode", False),
    }


def tasks(role: str, file: str) -> dict[str, Any]:
    """Return the tasks of a file by name."""
    return {task["name"]: task for task in load(CHECKOUT / "roles" / role / "tasks" / f"{file}.yml")}


def evaluated(place: str, expression: Any, given: Mapping[str, Any], own: Mapping[str, Any] | None = None) -> Any:
    """Render an expression with Ansible."""
    return Templar(loader=_LOADER, variables=variables(place, given, own)).template(expression)


def variable(place: str, name: str, **given: Any) -> Any:
    """Render one of a role's variables."""
    return evaluated(place, trust_as_template(f"{{{{ {name} }}}}"), given)


def render_sink(place: str, sink: Sink, given: Mapping[str, Any]) -> Any:
    """Render a sink. For a module of the collection, return the argument after the module's type conversion.

    :raises AnsibleError: the expression needs run-time results, or rejects the given value.
    """
    found = evaluated(place, sink.expression, given, sink.own)
    if sink.module.startswith(f"{NAME}.mysql_"):
        module = importlib.import_module(f"ansible_collections.{NAME}.plugins.modules.{sink.module.rpartition('.')[2]}")
        option = {**module.SPEC[sink.option], "required": False}
        result = ArgumentSpecValidator({sink.option: option}).validate({sink.option: found})
        if result.error_messages:
            raise AnsibleError("; ".join(result.error_messages))
        return result.validated_parameters[sink.option]
    return _stringify_numbers(found) if sink.module else found


def _stringify_numbers(value: Any) -> Any:
    """Convert numbers to strings: other modules and command lines treat 5 and "5" alike."""
    if isinstance(value, (list, tuple)):
        return [_stringify_numbers(entry) for entry in value]
    return str(value) if isinstance(value, (int, float)) and not isinstance(value, bool) else value
