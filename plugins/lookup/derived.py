# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lookup for the decisions that roles derive from the inventory."""

from __future__ import annotations

DOCUMENTATION = r"""
name: derived
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
version_added: 0.2.0
short_description: Return a value that a role derives from its variables
description: Internal to the roles and playbooks of this collection.
options:
  _terms: {description: The name of the value., type: list, elements: str, required: true}
"""

EXAMPLES = r"""
order: "{{ lookup('lossless.mysql_ha.derived', 'restart_order') }}"
"""

RETURN = r"""
_raw: {description: The value., type: list, elements: raw}
"""

import contextlib
import dataclasses
import functools
import re
from typing import Any

from ansible.errors import AnsibleError, AnsibleLookupError
from ansible.plugins.loader import lookup_loader
from ansible.plugins.lookup import LookupBase
from ansible.utils.display import Display
from jinja2 import UndefinedError

from ..module_utils.detection import derive
from ..module_utils.group.state import RECOVERY_PREFIX
from ..plugin_utils import schema
from ..plugin_utils.ansible_versions import decrypt, keep_text
from ..plugin_utils.applications import authentication
from ..plugin_utils.certificate_names import find_objection
from ..plugin_utils.mysql_collection import find_mysql_collection
from ..plugin_utils.protected_settings import find_protected
from ..plugin_utils.values import has_unit
from ..plugin_utils.variables import host_value, task_value

_WILDCARDS = ("0.0.0.0", "::")
_DECIDE_NAMES = re.compile(
    r"(mysql_ha|server|server_admin|manager_https)_address|\w*server_(tls|ca|certificate)_\w+|(mysql_ha|manager)_tls_names"
)


class LookupModule(LookupBase):
    """The lookup: each term names a method of this class, whose result is returned."""

    def run(self, terms: Any, variables: Any = None, **kwargs: Any) -> list[Any]:
        self._variables, self._hostvars = variables, variables.get("hostvars", {})
        return [keep_text(getattr(self, name)()) for name in terms]

    def _value(self, name: str, host: str = "") -> Any:
        return (
            host_value(name, self._hostvars[host], host) if host else task_value(name, self._variables, self._templar)
        )

    def _query(self, name: str, *terms: str, **options: Any) -> list[Any]:
        lookup = lookup_loader.get(f"lossless.mysql_ha.{name}", loader=self._loader, templar=self._templar)
        return list(lookup.run(list(terms), self._variables, **options))

    def _hosts(self, kind: str, **options: Any) -> list[str]:
        return self._query("hosts", kind, optional=True, skippable=True, **options)

    @functools.cached_property
    def _applications(self) -> set[str]:
        return set(self._hosts("application"))

    def detection(self) -> dict[str, Any]:
        return dataclasses.asdict(derive(self._value("mysql_ha_failure_timeout")))

    def advice(self) -> dict[str, Any]:
        names = {"acknowledgements": "wait_for_replica_count"}
        options = ("acknowledgements", "survive", "lower_k", "replication_user_prefix", "journal_directory")
        return {option: self._value(f"mysql_ha_{names.get(option, option)}") for option in options}

    def heartbeat_period(self) -> float:
        """Return the heartbeat period of the role replication, for every other task that connects a replica."""
        name = "replication_heartbeat_period"
        return float(self._value(name) if name in self._variables else self.detection()["heartbeat"])

    def buffer_pool_size(self) -> str:
        """Return the default buffer pool size: a fraction of the host's memory, and at least 128 MB.

        The facts may be missing, because Ansible validates this default before the role has gathered them.
        """
        memory = int(self._variables.get("ansible_facts", {}).get("memtotal_mb", 0))
        return f"{max(int(memory * self._value('server_memory_fraction')), 128)}M"

    def renewal_policy(self) -> dict[str, Any]:
        """Return the settings of certificate renewal. A host checks at least six times while its certificate is due."""
        days, before = (
            float(self._templar.template(self._variables[name]))
            for name in ("__server_renewal_days", "__server_renewal_before")
        )
        return {
            "port": self._value("mysql_ha_renewal_port"),
            "days": days,
            "renew_before_days": before,
            "renew_before_seconds": int(before * 86400),
            "check_every": max(min(int(before * 86400 / 6), 3600), 5),
        }

    def manager_cluster(self) -> dict[str, Any]:
        """Return the manager's configuration of the inventory's cluster."""
        defaults = self._value("manager_cluster_defaults")
        lowers_k = self._value("mysql_ha_lower_k") == "to_remaining"
        witnesses = [dict(each, witness=True) for each in self._query("members", witnesses=True)]
        is_group = self._value("mysql_ha_innodb_cluster") or bool(self._hosts("database", topology="innodb_cluster"))
        return {
            "name": self._value("mysql_ha_cluster"),
            "members": self._query("members") + witnesses,
            "acknowledgement": self._value("mysql_ha_acknowledgement"),
            "lower_k": "to_remaining" if lowers_k else defaults.get("lower_k", "never"),
            "block_budget": defaults.get("block_budget", self._value("mysql_ha_block_budget")),
            "switchover_timeout": defaults.get("switchover_timeout", self._value("mysql_ha_switchover_timeout")),
            "warm_up_timeout": defaults.get("warm_up_timeout", self._value("mysql_ha_warm_up_timeout")),
            "max_failover_lag": self._value("mysql_ha_max_failover_lag"),
            "max_write_stall": defaults.get("max_write_stall", self._value("mysql_ha_max_write_stall")),
            "innodb_cluster": is_group,
            "layout": self._query("layout", for_manager=True)[0],
        }

    def custom_ca_file(self) -> str:
        from ..plugin_utils import pem  # Its import is slow, and most clusters do not need it.

        ca, _key, cert = decrypt(self._templar.template(self._variables["__server_pem"]))
        return pem.build_ca_file(ca, cert)

    def mysql_collection(self) -> str:
        return find_mysql_collection()

    def plain_numbers(self) -> list[dict[str, Any]]:
        """Return the role variables that the inventory gives with a unit, each converted to a plain number.

        Invalid values are skipped, because their roles report them.
        """
        found = []
        for host in self._variables["ansible_play_hosts_all"]:
            for name in sorted(schema.ROLE_NUMBERS.intersection(self._hostvars.raw_get(host))):
                with contextlib.suppress(AnsibleError, UndefinedError):
                    value = self._value(name, host)
                    if has_unit(self._hostvars[host][name]):
                        found.append({"host": host, "name": name, "value": value})
        return found

    def protected_settings(self) -> list[str]:
        # The parser drops an option without a value, which the option file has all the same.
        given = self._templar.template(self._variables.get("server_settings"))
        return find_protected(given if isinstance(given, dict) else self._value("server_settings"))

    def server_ids(self) -> dict[str, int]:
        """Return the server ID of each database and witness host.

        The default is the host's IPv4 address as a number, which is stable when the inventory changes. It is 0 for a
        host whose address is not an IPv4 address.
        """
        ids = {}
        for host in [*self._value("server_hosts"), *self._hosts("witness")]:
            address = self._value("mysql_ha_address", host)
            octets = address.split(".") if re.fullmatch(r"[0-9]+([.][0-9]+){3}", address) else []
            default = sum(int(octet) << shift for octet, shift in zip(octets, (24, 16, 8, 0)))
            ids[host] = self._value("mysql_ha_server_id", host) or default
        return ids

    def server_accounts(self) -> list[dict[str, str]]:
        """Return the user name and duty of each account that the collection needs.

        An optional duty has an account only if it has a password. Replication and recovery have one account for each
        member.
        """
        duties = ["admin", "manager", "monitor", "reconcile", "keeper", "clone", "stream", "backup", "replication"]
        duties += ["group", "router", "recovery"] if self._value("server_innodb_cluster") else []
        prefixes = {"replication": self._value("server_replication_user_prefix"), "recovery": RECOVERY_PREFIX}
        accounts = []
        for duty in duties:
            if duty in prefixes:
                accounts += [{"user": f"{prefixes[duty]}{each}", "duty": duty} for each in self.server_ids().values()]
            elif duty not in ("stream", "backup", "router") or self._value(f"server_{duty}_password"):
                accounts.append({"user": self._value(f"server_{duty}_user"), "duty": duty})
        return accounts

    def user_logins(self) -> list[dict[str, str]]:
        """Return the authentication options of each entry of mysql_ha_users."""
        return [authentication(user, self._value("server_cluster")) for user in self._value("mysql_ha_users")]

    def restart_order(self) -> list[str]:
        """Return the hosts that need a restart, with the replicas before the primary.

        A primary that serves applications is included only on request.
        """
        hosts = [host for host in self._variables["ansible_play_hosts"] if "__server_status" in self._hostvars[host]]
        status = {host: self._hostvars[host]["__server_status"] for host in hosts}
        due = [host for host in hosts if status[host]["answers"] and status[host]["restart"]]
        allowed = [host for host in due if not status[host]["serving"] or self._value("server_restart_primary")]
        return sorted(allowed, key=lambda host: status[host]["role"] == "primary")

    def _configured_addresses(self, host: str) -> list[str]:
        name = "haproxy_listen_addresses"
        return self._value(name, host) if name in self._hostvars[host] else []

    def _listen_addresses(self, host: str) -> list[str]:
        """Return the addresses on which a host's HAProxy listens, without the default of loopback.

        Facts are not used, because they would vary with --limit.
        """
        default = [] if host in self._applications else [self._value("mysql_ha_address", host)]
        return self._configured_addresses(host) or default

    def haproxy_names(self) -> list[str]:
        """Return the names and addresses by which clients reach HAProxy.

        TLS passes through HAProxy, so clients verify a server's certificate against these names.
        """
        names = []
        for host in self._hosts("haproxy"):
            names += self._value("mysql_ha_tls_names", host)
            if addresses := self._listen_addresses(host):
                names += [host, self._value("mysql_ha_address", host), *addresses]
        return [name.strip("[]") for name in names if name.strip("[]") not in _WILDCARDS]

    def certificate_names(self) -> list[str]:
        """Return the names for this host's certificate.

        They are the names from the inventory, and the host names from its facts unless those belong to another host.
        """
        host, facts = self._variables["inventory_hostname"], self._variables["ansible_facts"]
        # Ansible lets a fact override a variable of the inventory.
        if forged := sorted(filter(_DECIDE_NAMES.fullmatch, facts)):
            raise AnsibleLookupError(
                f"No certificate is issued for {host}: its facts set {', '.join(forged)}. Set that in the inventory,"
                " and run with --flush-cache. If none of your tasks has set it, the host may be compromised."
            )
        own = [name for name in self._templar.template(self._variables["__server_tls_inventory_names"]) if name]
        taken = self._variables.get("__server_tls_taken", {}).get("commands", {}).get("names", {}).get("stdout", "")
        foreign = [*self._variables["groups"]["all"], *re.findall(r"DNS:([^,\s]+)", taken)]
        for server in (each for each in self._hosts("database") if each != host):
            foreign += [self._value("mysql_ha_address", server), *self._value("mysql_ha_tls_names", server)]
        reported = []
        for name in (str(facts[key]) for key in ("hostname", "fqdn") if facts.get(key)):
            if objection := find_objection(name, own, foreign):
                Display().warning(f"The certificate of {host} omits the name {name!r} from its facts: {objection}.")
            else:
                reported.append(name)
        return [*own[:1], *reported, *own[1:]]

    def haproxy_endpoints(self) -> list[dict[str, Any]]:
        """Return the HAProxy addresses and ports through which the drill writes.

        The drill uses the HAProxy on its own host, or else every HAProxy that it can reach.
        """
        client, hosts, endpoints = self._value("drill_app_host"), self._hosts("haproxy"), []
        for host in [client] if client in hosts else hosts:
            if host == client:
                own, addresses = "127.0.0.1", self._configured_addresses(host) or ["127.0.0.1"]
            else:
                own = self._value("mysql_ha_address", host)
                addresses = [a for a in self._listen_addresses(host) if not re.match("127[.]|::1$|localhost$", a)]
            prefix = "" if "haproxy_writer_port" in self._hostvars[host] else "mysql_ha_"
            port = self._value("drill_port") or self._value(f"{prefix}haproxy_writer_port", host)
            endpoints += [{"address": own if a in ("*", *_WILDCARDS) else a, "port": port} for a in addresses[:1]]
        return endpoints
