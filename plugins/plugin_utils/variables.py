# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The collection's variables, with the parser and the default of each.

``docs/variables.md`` documents them; a unit test compares the two. Roles and playbooks read them only through the
``value`` lookup, so that every notation of a value means the same everywhere.

A role's variables are those of its argument specification. Ansible validates them against it, but discards the
converted values.
"""

from __future__ import annotations

import base64
import dataclasses
import functools
import hmac
import re
from pathlib import Path
from typing import Any, Callable, Mapping

from ansible.errors import AnsibleLookupError
from ansible.module_utils.common.yaml import yaml_load
from ansible.utils.display import Display

from ..module_utils import detection
from . import applications, values, weak_secrets
from .values import InvalidValue, Parser

_CA = "/etc/lossless-mysql-ha/tls/ca.pem"
_STATE = "/var/lib/lossless-mysql-ha"

Read = Callable[[str], Any]
"""Returns the raw value of a variable, or None if it is not set."""


@dataclasses.dataclass(frozen=True)
class Variable:
    """The definition of a variable.

    ``kind`` parses the value. ``instead`` lists the fallback variables that are read, before ``default``, when this one
    is not set. A ``secret`` value is never shown. A ``default`` that depends on other variables is a function of
    ``Read``. A ``derived`` password defaults to one computed from ``mysql_ha_secret``.
    """

    kind: Parser
    default: Any = ""
    instead: tuple[str, ...] = ()
    secret: bool = False
    derived: bool = False


_NO_DEFAULT = object()
_PASSWORD = Variable(values.exact, _NO_DEFAULT, secret=True, derived=True)

MODE = values.one_of("whole", "recent_time", "recent_binlog", "snapshot", "business")
LIMITS = values.strict_mapping(
    statement_timeout=values.seconds,
    catch_up_timeout=values.seconds,
    within=values.seconds,
    lock_timeout=values.seconds,
    max_threads_running=values.number(0),
    max_latency=values.seconds,
    max_differences=values.number(1),
    listed=values.number(0),
    max_rows_without_key=values.number(0),
)
_ASSERTIONS = values.mappings("name")
_RUNS = values.mappings(
    *("name", "modes", "on_calendar"),
    name=values.text,
    on_calendar=values.strict_text,
    modes=values.names(MODE),
    replicas=values.names(),
    include=values.list_of(values.text),
    exclude=values.list_of(values.text),
    time_column=values.text,
    time_zone=values.strict_text,
    look_back=values.seconds,
    first_window=values.seconds,
    assertions=_ASSERTIONS,
    reveal=values.yes_no,
    limits=LIMITS,
    keep=values.number(0),
)
_DELAY = values.number(0, 2**31 - 1)
"""Whole seconds, in the range of SOURCE_DELAY."""
_MEMBERS = values.mappings(
    *("name", "host"),
    name=values.text,
    host=values.address,
    port=values.number(1, 65535),
    replication_port=values.number(1, 65535),
    zone=values.text,
    city=values.text,
    priority=values.number(),
    acknowledges=values.yes_no,
    replication_delay=_DELAY,
    never_promote=values.yes_no,
)
_ROUND_TRIPS = values.mappings("between", "rtt", between=values.list_of(values.label), rtt=values.milliseconds)

_WARNINGS = (
    *("accounts_bypass_fencing", "ca_expires", "certificate_expires", "compressed_binlog_read", "disk_space_low"),
    *("binlog_key_unavailable", "binlog_recovery_unverified"),
    *("rows_differ", "tables_not_innodb", "tables_without_primary_key"),
    *("event_scheduler_off", "replace_cascades", "transactions_skipped", "transactions_without_gtid"),
    *("option_file_not_included", "restart_changes_settings", "restart_refused", "settings_not_checked"),
    *("conntrack_table_full", "path_not_checked"),
)

WRITE_PORT = 3307


def _default_write_port(read: Read) -> int:
    """Enable the write port where clients need it: without a VIP, or behind HAProxy."""
    named = not values.not_set(read("mysql_ha_haproxy_hosts"))
    haproxy = named or (read("groups") or {}).get(VARIABLES["mysql_ha_haproxy_hosts"].default)
    return WRITE_PORT if haproxy or not value_of("mysql_ha_vip_addresses", read) else 0


def _default_acknowledges(read: Read) -> bool:
    """A delayed replica is asynchronous; every other member is semi-synchronous."""
    return not value_of("mysql_ha_replication_delay", read)


def _default_address_bound(read: Read) -> int:
    """The kernel removes the VIP of a frozen keeper at most two seconds after the lease."""
    return round(1000 * (detection.derive(value_of("mysql_ha_failure_timeout", read)).lease + 2))


VARIABLES: Mapping[str, Variable] = {
    # inventory groups and members
    "mysql_ha_cluster": Variable(values.text, "mysql"),
    "mysql_ha_hosts": Variable(values.joined, "mysql"),
    "mysql_ha_control_hosts": Variable(values.joined, "mysql_control"),
    "mysql_ha_app_hosts": Variable(values.joined, "mysql_app"),
    "mysql_ha_members": Variable(_MEMBERS, None),
    # on a database host
    "mysql_ha_address": Variable(values.address, instead=("ansible_host", "inventory_hostname")),
    "mysql_ha_port": Variable(values.number(1, 65535), 3306),
    "mysql_ha_admin_port": Variable(values.number(1, 65535), 33062),
    "mysql_ha_bind_address": Variable(values.joined, "*"),
    "mysql_ha_server_id": Variable(values.number(1, 4294967295), 0),
    "mysql_ha_zone": Variable(values.label, instead=("zone",)),
    "mysql_ha_city": Variable(values.label, instead=("city",)),
    "mysql_ha_priority": Variable(values.number(), 100),
    "mysql_ha_acknowledges": Variable(values.yes_no, _default_acknowledges),
    "mysql_ha_replication_delay": Variable(_DELAY, 0),
    "mysql_ha_never_promote": Variable(values.yes_no, False),
    "mysql_ha_tls_names": Variable(values.names(values.address), []),
    # safety
    "mysql_ha_wait_for_replica_count": Variable(values.number(1), 1),
    "mysql_ha_acknowledgement": Variable(values.one_of("disk", "memory", "witness"), "disk"),
    "mysql_ha_max_failover_lag": Variable(values.seconds_or_off, 2.0),
    "mysql_ha_failure_timeout": Variable(values.failure_timeout, detection.DEFAULT_TIMEOUT),
    "mysql_ha_max_write_stall": Variable(values.write_stall, detection.DEFAULT_WRITE_STALL),
    "mysql_ha_witness_hosts": Variable(values.joined, "mysql_witness"),
    "mysql_ha_witness_port": Variable(values.number(1024, 65535), 3316),
    "mysql_ha_witness_max_size": Variable(values.number(1), 10240),
    "mysql_ha_survive": Variable(values.names(values.one_of("host", "zone", "city")), ["host"]),
    "mysql_ha_round_trips": Variable(_ROUND_TRIPS, []),
    "mysql_ha_first_primary": Variable(values.text),
    "mysql_ha_restart_primary": Variable(values.yes_no, False),
    # for one run
    "mysql_ha_primary": Variable(values.text, "auto"),
    "mysql_ha_accept_data_loss": Variable(values.operator_name),
    "mysql_ha_continue_in": Variable(values.text),
    "mysql_ha_decided_by": Variable(values.operator_name),
    "mysql_ha_lower_k": Variable(values.one_of("never", "to_remaining"), "never"),
    "mysql_ha_replace_primary": Variable(values.text),
    "mysql_ha_expendable": Variable(values.names(), []),
    "mysql_ha_rebuild": Variable(values.names(), []),
    "mysql_ha_system_updates": Variable(values.yes_no, False),
    "mysql_ha_restart_tasks": Variable(values.absolute),
    "mysql_ha_reboot": Variable(values.yes_no, True),
    "mysql_ha_reboot_timeout": Variable(values.number(10), 1800),
    "mysql_ha_ca_step": Variable(values.one_of("trust", "switch", "finish")),
    "mysql_ha_returning": Variable(values.text),
    "mysql_ha_way": Variable(values.one_of("auto", "rewind", "clone"), "auto"),
    "mysql_ha_given_up": Variable(values.text),
    "mysql_ha_new": Variable(values.names(), []),
    "mysql_ha_old": Variable(values.text),
    "mysql_ha_donor": Variable(values.text, None),
    "mysql_ha_clone_bandwidth": Variable(values.number(0), None),
    "mysql_ha_seed": Variable(values.one_of("clone", "backup"), "clone"),
    "mysql_ha_seed_port": Variable(values.number(1, 65535), 3306),
    "mysql_ha_lock_wait": Variable(values.seconds, 15.0),
    "mysql_ha_switchover_timeout": Variable(values.seconds, 120.0),
    "mysql_ha_block_budget": Variable(values.seconds, 2.0),
    # applications
    "mysql_ha_databases": Variable(applications.databases, []),
    "mysql_ha_users": Variable(applications.users, [], secret=True),
    "mysql_ha_binlog_compression": Variable(values.yes_no, True),
    "mysql_ha_ignore_warnings": Variable(values.names(values.one_of(*_WARNINGS)), []),
    # InnoDB Cluster
    "mysql_ha_innodb_cluster": Variable(values.yes_no, False),
    "mysql_ha_group_mode": Variable(values.one_of("single_primary", "multi_primary")),
    "mysql_ha_migrate": Variable(values.yes_no, False),
    "mysql_ha_remove": Variable(values.names(), []),
    # client routing
    "mysql_ha_write_port": Variable(values.number(0, 65535), _default_write_port),
    "mysql_ha_health_port": Variable(values.number(0, 65535), 8008),
    "mysql_ha_haproxy_hosts": Variable(values.joined, "mysql_haproxy"),
    "mysql_ha_haproxy_writer_port": Variable(values.number(1, 65535), 5000),
    "mysql_ha_haproxy_reader_port": Variable(values.number(1, 65535), 5001),
    "mysql_ha_vip_mode": Variable(values.one_of("layer2", "routed"), "layer2"),
    "mysql_ha_vip_addresses": Variable(values.names(values.virtual_address), []),
    "mysql_ha_vip_interface": Variable(values.text),
    "mysql_ha_address_bound_ms": Variable(values.number(1), _default_address_bound),
    # manager
    "mysql_ha_manager_hosts": Variable(values.joined, "mysql_manager"),
    "mysql_ha_manager_token": Variable(values.exact, secret=True),
    # backups
    "mysql_ha_backup_hosts": Variable(values.joined, "mysql_backup"),
    "mysql_ha_backup_directory": Variable(values.absolute, f"{_STATE}-backup"),
    "mysql_ha_backup_token": Variable(values.exact, secret=True),
    "mysql_ha_backup_key": Variable(values.exact, secret=True),
    "mysql_ha_backup_old_keys": Variable(values.list_of(values.exact), [], secret=True),
    "mysql_ha_restore_state": Variable(values.one_of("present", "absent"), "present"),
    "mysql_ha_restore_into": Variable(values.absolute, f"{_STATE}-restored/copy"),
    "mysql_ha_restore_table": Variable(values.sql_names),
    "mysql_ha_restore_schema": Variable(values.sql_names),
    "mysql_ha_restore_since": Variable(values.timestamp),
    "mysql_ha_restore_until": Variable(values.timestamp),
    "mysql_ha_restore_through": Variable(values.text),
    "mysql_ha_restore_before": Variable(values.text),
    "mysql_ha_restore_without": Variable(values.names(), []),
    "mysql_ha_restore_thorough": Variable(values.yes_no, False),
    "mysql_ha_restore_timeline": Variable(values.number(0), 0),
    "mysql_ha_restore_backup": Variable(values.text),
    "mysql_ha_restore_replay": Variable(values.one_of("relay_logs", "mysqlbinlog"), "relay_logs"),
    "mysql_ha_restore_confirm": Variable(values.text),
    "mysql_ha_restore_again": Variable(values.strict_text),
    "mysql_ha_restore_lost": Variable(values.names(), []),
    "mysql_ha_restore_from": Variable(values.text),
    "mysql_ha_restore_from_cluster": Variable(values.text),
    "mysql_ha_verify_backup": Variable(values.text, "next"),
    "mysql_ha_recover_action": Variable(values.one_of("compare", "merge", "swap", "export", "discard"), "compare"),
    "mysql_ha_recover_fire_triggers": Variable(values.yes_no, False),
    # migration
    "mysql_ha_source_host": Variable(values.address),
    "mysql_ha_source_port": Variable(values.number(1, 65535), 3306),
    "mysql_ha_source_user": Variable(values.user, "migration"),
    "mysql_ha_source_password": Variable(values.source_password, _NO_DEFAULT, secret=True),
    "mysql_ha_source_ca": Variable(values.absolute),
    "mysql_ha_source_method": Variable(values.one_of("clone", "mydumper", "mysqldump"), "clone"),
    "mysql_ha_migration_accept": Variable(values.names(), []),
    "mysql_ha_replicate_back": Variable(values.yes_no, False),
    "mysql_ha_cut_over": Variable(values.yes_no, False),
    # consistency checks
    "mysql_ha_consistency_modes": Variable(values.names(MODE), ["whole"]),
    "mysql_ha_consistency_runs": Variable(
        _RUNS, [{"name": "whole", "modes": ["whole"], "on_calendar": "*-*-* 02:30:00"}], secret=True
    ),
    "mysql_ha_consistency_include": Variable(values.list_of(values.text), []),
    "mysql_ha_consistency_exclude": Variable(values.list_of(values.text), []),
    "mysql_ha_consistency_time_column": Variable(values.text),
    "mysql_ha_consistency_time_zone": Variable(values.strict_text),
    "mysql_ha_consistency_first_window": Variable(values.seconds, 3600.0),
    "mysql_ha_consistency_binlog_index": Variable(values.absolute_or_home),
    "mysql_ha_consistency_assertions": Variable(_ASSERTIONS, []),
    "mysql_ha_consistency_reveal": Variable(values.yes_no, False),
    "mysql_ha_consistency_limits": Variable(LIMITS, {}),
    "mysql_ha_consistency_fail": Variable(values.yes_no, True),
    "mysql_ha_consistency_state_directory": Variable(values.absolute_or_home, f"{_STATE}/consistency/state"),
    "mysql_ha_consistency_report_directory": Variable(values.absolute_or_home, f"{_STATE}/consistency/reports"),
    "mysql_ha_consistency_metrics_directory": Variable(values.absolute),
    # software and TLS
    "mysql_ha_install_from": Variable(
        values.one_of("distribution", "mysql_repository", "percona_repository", "present"), "distribution"
    ),
    "mysql_ha_upgrade_tasks": Variable(values.absolute),
    "mysql_ha_upgrade_series": Variable(lambda value: values.one_of("8.4", "9.7")(values.label(value))),
    "mysql_ha_upgrade_accept": Variable(values.names(), []),
    "mysql_ha_upgrade_backup": Variable(values.yes_no, True),
    "mysql_ha_keyring": Variable(values.one_of("present", "file"), "present"),
    "mysql_ha_unit": Variable(values.text, "mysql"),
    "mysql_ha_socket": Variable(values.absolute, "/run/mysqld/mysqld.sock"),
    "mysql_ha_ca_cert": Variable(values.absolute_or_home, _CA),
    "mysql_ha_replication_ca": Variable(values.absolute, _CA),
    "mysql_ha_tls_ca_cert": Variable(values.pem),
    "mysql_ha_tls_cert": Variable(values.pem),
    "mysql_ha_tls_key": Variable(values.pem, secret=True),
    "mysql_ha_ca": Variable(values.pem, secret=True),
    "mysql_ha_renewal_port": Variable(values.number(0, 65535), 8309),
    # accounts
    "mysql_ha_account_host": Variable(values.text, "%"),
    "mysql_ha_admin_user": Variable(values.user, "lossless_admin"),
    "mysql_ha_manager_user": Variable(values.user, "lossless_manager"),
    "mysql_ha_monitor_user": Variable(values.user, "lossless_monitor"),
    "mysql_ha_reconcile_user": Variable(values.user, "lossless_reconcile"),
    "mysql_ha_keeper_user": Variable(values.user, "lossless_keeper"),
    "mysql_ha_clone_user": Variable(values.user, "lossless_clone"),
    "mysql_ha_stream_user": Variable(values.user, "lossless_stream"),
    "mysql_ha_backup_user": Variable(values.user, "lossless_backup"),
    "mysql_ha_group_user": Variable(values.user, "lossless_group"),
    "mysql_ha_router_user": Variable(values.user, "mysql_router_lossless"),
    "mysql_ha_replication_user_prefix": Variable(values.text, "lossless_repl_"),
    # secrets
    "mysql_ha_secret": Variable(values.long_secret, secret=True),
    "mysql_ha_root_password": Variable(values.exact, secret=True),
    "mysql_ha_admin_password": _PASSWORD,
    "mysql_ha_manager_password": _PASSWORD,
    "mysql_ha_monitor_password": _PASSWORD,
    "mysql_ha_reconcile_password": _PASSWORD,
    "mysql_ha_keeper_password": _PASSWORD,
    "mysql_ha_clone_password": _PASSWORD,
    "mysql_ha_stream_password": _PASSWORD,
    "mysql_ha_backup_password": _PASSWORD,
    "mysql_ha_group_password": _PASSWORD,
    "mysql_ha_router_password": _PASSWORD,
    "mysql_ha_replication_password": Variable(values.source_password, _NO_DEFAULT, secret=True, derived=True),
    "mysql_ha_drill_password": _PASSWORD,
    # directories
    "mysql_ha_journal_directory": Variable(values.absolute_or_home, f"{_STATE}/journal"),
    "mysql_ha_report_directory": Variable(values.path),
    "mysql_ha_drill_report_directory": Variable(values.path),
}


def value_of(name: str, read: Read, host: str = "", optional: bool = False) -> Any:
    """Return the parsed value of a variable.

    :param host: the host whose variable it is, for the error message.
    :param optional: return an empty string for a password that is not set.
    """
    variable = VARIABLES.get(name) or _role_variable(name)
    for source in (name, *variable.instead):
        found = read(source)
        if found is None and name not in VARIABLES:
            break
        if values.not_set(found):
            continue
        if variable.secret and isinstance(found, int):
            Display().warning(f"{name} is a number. Write it in quotes: YAML changes a number that begins with 0.")
        # Ansible splits -e name=value at spaces and keeps the rest here. Without its zone, a time is hours off.
        if variable.kind is values.timestamp and (rest := read("_raw_params")):
            raise AnsibleLookupError(
                f"{name} is {found!r}, and {rest!r} on the command line belongs to no variable. Quote a value with"
                f" spaces twice: -e \"{name}='{found} {rest}'\""
            )
        try:
            return variable.kind(found)
        except InvalidValue as expected:
            raise AnsibleLookupError(_invalid_value_message(source, variable, found, host, expected)) from None
    else:
        if variable.default is not _NO_DEFAULT:
            return variable.default(read) if callable(variable.default) else variable.default
    if name not in VARIABLES:
        raise AnsibleLookupError(f"{name} is empty. Set a value, or remove the variable to use its default.")
    if variable.derived and (secret := value_of("mysql_ha_secret", read, host)):
        return derive_password(secret, value_of("mysql_ha_cluster", read, host), name)
    if not optional:
        either = ", or mysql_ha_secret," if variable.derived else ""
        raise AnsibleLookupError(f"{name} is not set. Store it{either} in a vault; see docs/variables.md.")
    return ""


def derive_password(secret: str, cluster: str, name: str) -> str:
    """Return 32 characters of every class, for ``validate_password``. A change here would lock clusters out."""
    digest = hmac.digest(secret.encode(), f"{cluster}\n{name}".encode(), "sha256")
    return f"{base64.b32encode(digest).decode()[:28]}+aA1"


def task_value(name: str, variables: Mapping[str, Any], templar: Any, optional: bool = False) -> Any:
    """Return the parsed value of a variable of the current task, from a lookup's variables."""

    def read(one: str) -> Any:
        return templar.template(variables[one]) if one in variables else None

    return value_of(name, read, str(variables.get("inventory_hostname") or ""), optional)


def host_value(name: str, host_vars: Mapping[str, Any], host: str) -> Any:
    """Return the parsed value of a variable of another host, from its ``hostvars``."""

    def read(one: str) -> Any:
        # ``hostvars.get`` is unusable here: it returns an undefined marker for a missing key.
        if one not in host_vars:
            return None
        return host_vars[one]

    return value_of(name, read, host)


def _invalid_value_message(name: str, variable: Variable, found: Any, host: str, expected: InvalidValue) -> str:
    subject = f"{name} of {host}" if host else name
    return f"{subject} is {'invalid' if variable.secret else repr(found)}; it must be {expected}."


# --- the variables of the roles --------------------------------------------------------------------------------------

_ROLES = Path(__file__).resolve().parents[2] / "roles"
_INHERITED = re.compile(r"{{ lookup\('lossless\.mysql_ha\.value', '(mysql_ha_\w+)'\) }}")
_FROM_INVENTORY = "{{ query('lossless.mysql_ha.members') }}"
_EMPTY: Mapping[str, Any] = {"str": "", "path": "", "list": [], "dict": {}}
_BY_TYPE: Mapping[str, Parser] = {
    "str": values.label,
    "path": values.path,
    "int": values.number(),
    "float": values.decimal,
    "bool": values.yes_no,
    "dict": values.mapping(),
}


@functools.cache
def role_variables(role: str) -> Mapping[str, Variable]:
    """Return a role's variables by name. One that defaults to a collection variable uses the same parser."""
    specification = yaml_load((_ROLES / role / "meta" / "argument_specs.yml").read_text(encoding="utf-8"))
    defaults = yaml_load((_ROLES / role / "defaults" / "main.yml").read_text(encoding="utf-8"))
    found = {}
    for name, option in specification["argument_specs"]["main"]["options"].items():
        default = str(defaults.get(name))
        same = _INHERITED.fullmatch(default)
        if same or default == _FROM_INVENTORY:
            kind = VARIABLES[same[1] if same else "mysql_ha_members"].kind
        else:
            kind = _parser_for_option(option)
        secret = bool(option.get("no_log")) or "dict" in (option["type"], option.get("elements"))
        found[name] = Variable(kind, _EMPTY.get(option["type"], _NO_DEFAULT), secret=secret)
    return found


def _parser_for_option(option: Mapping[str, Any]) -> Parser:
    if option["type"] == "list":
        return values.mappings() if option["elements"] == "dict" else values.list_of(values.text)
    return values.one_of(*option["choices"]) if "choices" in option else _BY_TYPE[option["type"]]


def _role_variable(name: str) -> Variable:
    role = next((path.name for path in _ROLES.iterdir() if name.startswith(f"{path.name}_")), "")
    if not (_ROLES / role / "meta").is_dir() or name not in role_variables(role):
        raise AnsibleLookupError(f"{name} is not a variable of this collection")
    return role_variables(role)[name]


def validation_errors(role: str, variables: Mapping[str, Any], templar: Any) -> list[str]:
    """Return an error message for each invalid value of a collection variable or a role variable.

    Another role's variable is skipped if it is a template, which may need values that only that role defines.
    A weak secret is valid, and gets a warning.
    """
    names = sorted(path.name for path in _ROLES.iterdir() if (path / "meta").is_dir())
    in_use = [each for each in names if each == role or any(name.startswith(f"{each}_") for name in variables)]
    roles = {each: role_variables(each) for each in in_use}
    others = [name for other, options in roles.items() if other != role for name in options]
    found = []
    for name in [*VARIABLES, *roles[role], *others]:
        if name not in variables or (name in others and templar.is_template(variables[name])):
            continue
        try:
            for warning in weak_secrets.find_warnings(name, task_value(name, variables, templar, optional=True)):
                Display().warning(warning)
        except AnsibleLookupError as error:
            # A role variable that defaults to an invalid collection variable was already reported with it.
            if not any(message in str(error) for message in found):
                found.append(str(error))
    return found or _timing_contradictions(variables, templar)


def _timing_contradictions(variables: Mapping[str, Any], templar: Any) -> list[str]:
    """Compare explicit durations with ``mysql_ha_failure_timeout``, if that is set."""

    def is_set(name: str) -> bool:
        return name in variables and not values.not_set(variables[name])

    if not is_set("mysql_ha_failure_timeout"):
        return []
    names = ("vip_lease", "vip_failover_notice", "vip_heartbeat_interval", "replication_heartbeat_period")
    given = {
        name: task_value(name, variables, templar)
        for name in (*names, "manager_tick", "mysql_ha_max_write_stall", "manager_cluster_defaults")
        if is_set(name)
    }
    thresholds = given.pop("manager_cluster_defaults", {}).get("thresholds")
    if isinstance(thresholds, Mapping):
        # The manager reports values of other types.
        given.update({name: value for name, value in thresholds.items() if isinstance(value, (int, float))})
    return detection.contradictions(task_value("mysql_ha_failure_timeout", variables, templar), given)
