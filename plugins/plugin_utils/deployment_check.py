# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check on the controller what a playbook is about to install: the services' settings, and the owner's certificates.

Only playbooks that install them do so. An expired certificate in the inventory must not stop a failover.
"""

from __future__ import annotations

import contextlib
import functools
from pathlib import Path
from typing import Any, Collection, Iterable, Iterator, Mapping, Optional, Sequence

from ansible.errors import AnsibleError
from ansible.plugins.loader import lookup_loader
from ansible.utils.display import Display
from jinja2 import UndefinedError

from . import own_certificates, values
from .ansible_versions import PARSES_RESULTS
from .own_certificates import CLIENT, DATABASE, DONOR, MANAGER, ROUTER, WITNESS, Finding, HostSet, Source
from .pem import CA, CERT, KEY
from .variables import VARIABLES, task_value

_ROLES = Path(__file__).resolve().parents[2] / "roles"
_OF_SITE = ("database", "witness", "control", "manager", "application")
_CERTIFIED_HOSTS = {
    **dict.fromkeys(("site", "innodb_cluster", "change_passwords"), _OF_SITE),
    "validate": (*_OF_SITE, "backup"),
    "manager": ("manager",),
    "router": ("application",),
    "haproxy": ("database",),
    "backup": ("backup",),
}
"""By playbook. Those that select their hosts at run time rely on the check in the role server."""
_CONFIGURED_HOSTS = {
    **dict.fromkeys(("site", "innodb_cluster", "change_passwords", "rotate_ca", "manager"), (("manager", "manager"),)),
    "validate": (("manager", "manager"), ("backup", "backup"), ("consistency", "manager"), ("assertions", "control")),
    "backup": (("backup", "backup"),),
    "consistency_service": (("consistency", "manager"),),
}
"""By playbook: pairs of a check of ``service_settings`` and the kind of its hosts."""
_UNKNOWN_YET = (AnsibleError, UndefinedError)


class Host:
    """The variables of one host, as its roles will see them."""

    def __init__(self, templar: Any, loader: Any) -> None:
        self._templar, self._loader = templar, loader
        self._variables = templar.available_variables
        self.name = str(self._variables["inventory_hostname"])

    def value(self, *names: str) -> Any:
        """Return the first of these variables that is defined or has a shared default, parsed; otherwise None."""
        name = next((each for each in names if each in self._variables or each in VARIABLES), None)
        return name and task_value(name, self._variables, self._templar, optional=True)

    def check_settings(self, check: str) -> list[str]:
        """Return the errors in a service's settings. With only defaults, its slow import is not needed."""
        role = "consistency" if check == "assertions" else check
        prefixes = (f"{role}_", *(f"mysql_ha_{each}_" for each in (role, "consistency")))
        if not any(name.startswith(prefixes) for name in self._variables):
            return []
        from . import service_settings

        trust = {} if PARSES_RESULTS else {"trusted_as_template": True}
        defaults = self._loader.load_from_file(str(_ROLES / role / "defaults" / "main.yml"), **trust)
        templar = self._templar.copy_with_new_env(available_variables={**defaults, **self._variables})
        return list(service_settings.CHECKS[check](functools.cache(Host(templar, self._loader).value)))

    def read_source(self, *names: str) -> Optional[Source]:
        """Read PEM text, or the file that the variable names. The last name is that of the shared variable."""
        given = self.value(*names)
        if not given:
            return None
        label = f"{names[-1] if self.value(names[-1]) == given else names[0]} of {self.name}"
        if "-----BEGIN" in given:
            return Source(label, str(given))
        # What does not look like a path may be a key without its first line.
        if len(given) < 256 and ("." in given or given.startswith("/")):
            label += f" ({given})"
        search = [str(_ROLES / "server"), *self._variables.get("ansible_search_path", ())]
        try:
            path = self._loader.path_dwim_relative_stack(search, "files", given)
            (text,) = self._lookup("ansible.builtin.file", path, rstrip=False)
        except (AnsibleError, OSError, ValueError):
            return Source(label, None)
        return Source(label, str(text))

    def read_set(self, use: str) -> HostSet:
        wanted = (CA,) if use == CLIENT else (CA, CERT, KEY)
        sources = {part: self.read_source(f"server_tls_{part}", own_certificates.VARIABLE_OF[part]) for part in wanted}
        parts = {part: source for part, source in sources.items() if source}
        if not parts:
            return HostSet(self.name, use, {})
        ca = "mysql_ha_replication_ca" if use in (DATABASE, WITNESS) else "mysql_ha_ca_cert"
        facts = self._variables.get("ansible_facts") or {}
        system = (facts.get("os_family"), facts.get("distribution_major_version"))
        return HostSet(
            self.name,
            use,
            parts,
            address=self._member_address() if use in (DATABASE, WITNESS) else "",
            names=[name.partition("/")[0] for name in self._client_names(use) if name not in ("0.0.0.0", "::")],
            uses_ca=self.value(ca) == VARIABLES[ca].default,
            refuses_weak=bool(system[0]) and system != ("RedHat", "8"),
        )

    def _member_address(self) -> str:
        listed = (each["host"] for each in self.value("mysql_ha_members") or () if each["name"] == self.name)
        return str(next(listed, "") or self.value("mysql_ha_address"))

    def _client_names(self, use: str) -> list[str]:
        if use == MANAGER:
            return self.value("manager_tls_names") or [self.value("manager_https_address")]
        if use != DATABASE:
            return []
        return [
            *self.value("server_tls_names", "mysql_ha_tls_names"),
            *self.value("server_tls_virtual_addresses", "mysql_ha_vip_addresses"),
            *self._lookup("lossless.mysql_ha.derived", "haproxy_names")[0],
        ]

    def _lookup(self, name: str, term: str, **options: Any) -> Any:
        plugin = lookup_loader.get(name, loader=self._loader, templar=self._templar)
        return plugin.run([term], self._variables, **options)


def find_errors(
    playbook: str, hosts_by_kind: Mapping[str, Sequence[str]], hosts: Mapping[str, Host], selected: Collection[str]
) -> list[str]:
    """Return the errors, and show the warnings. ``selected``: the hosts that --limit leaves."""
    errors: list[str] = []
    for check, kind in _CONFIGURED_HOSTS.get(playbook, ()):
        for name in (name for name in hosts_by_kind[kind] if name in selected):
            with _unless_unknown(errors):
                errors += [f"{name}: {error}" for error in hosts[name].check_settings(check)]
    kinds = _CERTIFIED_HOSTS.get(playbook, ())
    databases = [hosts[name] for name in hosts_by_kind["database"] if kinds]
    servers = _read_servers(databases)
    for kind in kinds:
        for name in (name for name in hosts_by_kind[kind] if name in selected):
            with _unless_unknown(errors):
                own = hosts[name].read_set(_choose_use(kind, hosts[name], databases))
                errors += report(own_certificates.check(own, servers))
                if kind == "backup":
                    _warn("A restore will be refused", own_certificates.check(hosts[name].read_set(DONOR)))
    with _unless_unknown(errors):
        if "database" in kinds and databases and (copy := databases[0].read_source("mysql_ha_ca")):
            _warn("A lost CA cannot be restored", own_certificates.check_authority(copy))
    return errors


def check_role(role: str, variables: Mapping[str, Any], templar: Any, loader: Any) -> list[str]:
    """Return the errors in the settings of a running role. A restore also runs the role backup, and must not stop."""
    errors: list[str] = []
    if role in ("manager", "consistency"):
        with _unless_unknown(errors):
            errors += Host(templar.copy_with_new_env(available_variables=variables), loader).check_settings(role)
    return errors


def _read_servers(hosts: Iterable[Host]) -> list[HostSet]:
    """Return the certificate set of each database host whose variables can be evaluated."""
    found = []
    for host in hosts:
        with contextlib.suppress(*_UNKNOWN_YET):
            found.append(host.read_set(DATABASE))
    return found


def report(findings: Sequence[Finding]) -> list[str]:
    """Show the warnings, and return the errors."""
    for finding in findings:
        if not finding.is_error:
            Display().warning(finding.message)
    return [finding.message for finding in findings if finding.is_error]


def _warn(consequence: str, findings: Sequence[Finding]) -> None:
    """Show the findings about something that this run does not install."""
    for error in report(findings):
        Display().warning(f"{consequence}: {error}")


def _choose_use(kind: str, host: Host, databases: Sequence[Host]) -> str:
    if kind == "manager" and host.value("manager_https_address"):
        return MANAGER
    if kind == "application" and any(each.value("mysql_ha_innodb_cluster") for each in databases[:1]):
        return ROUTER if host.value("mysql_ha_router_password") else CLIENT
    return kind if kind in (DATABASE, WITNESS) else CLIENT


@contextlib.contextmanager
def _unless_unknown(errors: list[str]) -> Iterator[None]:
    """Add an invalid value's error to ``errors``, and suppress the error of a value that needs a host's facts.

    The role checks such a value again, when it has the facts.
    """
    try:
        yield
    except _UNKNOWN_YET as error:
        if isinstance(error.__context__, values.InvalidValue):
            errors.append(str(error))
