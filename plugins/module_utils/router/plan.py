# SPDX-License-Identifier: BSD-2-Clause
"""The planner for one MySQL Router instance: whether it may and must be bootstrapped, and with which options. Pure."""

from __future__ import annotations

import dataclasses
import ipaddress
from typing import Iterator, Mapping, Sequence

from ..refusal import Reason

READ_WRITE, READ_ONLY, SPLIT = "read_write", "read_only", "split"
_SECTIONS = {READ_WRITE: "rw", READ_ONLY: "ro", SPLIT: "rw_split"}
_ROUTES = {READ_WRITE: (0, "mysql.sock"), READ_ONLY: (1, "mysqlro.sock"), SPLIT: (4, "mysqlsplit.sock")}
_SPLITS = (8, 2)
_SHARES = (8, 4)


@dataclasses.dataclass(frozen=True)
class Sidecar:
    """A Router instance on an application host. The options of ``mysql_router`` document each value."""

    name: str
    directory: str
    owner: str
    report_host: str
    bind_address: str = "127.0.0.1"
    port: int = 6446
    socket_directory: str = ""
    max_connections: int = 2000
    tls_cert: str = ""
    tls_key: str = ""
    options: Mapping[str, object] = dataclasses.field(default_factory=dict)
    connection_sharing: bool = False


@dataclasses.dataclass(frozen=True)
class Cluster:
    """The cluster as Router's account sees it from Router's host.

    :param primary: the address at which Router registers itself.
    :param newest: the highest release among the members.
    :param unreached: why an online member cannot be used from this host, by address.
    :param administers: the account has global privileges.
    """

    name: str
    identity: str
    primary: str
    addresses: tuple[str, ...]
    newest: tuple[int, ...]
    unreached: Mapping[str, str]
    registered: bool
    administers: bool = False


def objections(sidecar: Sidecar, router: Sequence[int], cluster: Cluster, name: str) -> Iterator[Reason]:
    """Yield the reasons against bootstrapping this Router.

    :param router: Router's release.
    :param name: the name of the expected cluster.
    """
    if cluster.name != name:
        message = f"these servers are the cluster {cluster.name}, not {name}"
        yield Reason("member_of_another_cluster", message, next_step="Check that they are the right servers.")
    if tuple(router[:2]) < cluster.newest[:2]:
        ours, theirs = (".".join(map(str, each)) for each in (router, cluster.newest))
        yield Reason(
            "router_too_old", f"Router {ours} is older than a member ({theirs})", next_step="Upgrade Routers first."
        )
    for address, why in cluster.unreached.items():
        how = "Each member's report_host must resolve on this host and be in its certificate."
        yield Reason("member_not_reached", why, {"address": address}, how)
    if cluster.administers:
        message = "the account has global privileges, and Router would store its password on this host"
        yield Reason(
            "router_account_too_strong", message, next_step="Set login_user to an account with the duty router."
        )
    yield from local_objections(sidecar, router)


def local_objections(sidecar: Sidecar, router: Sequence[int]) -> Iterator[Reason]:
    """Yield the reasons that do not depend on the cluster."""
    if sidecar.connection_sharing and tuple(router) < _SHARES:
        message = f"Router {'.'.join(map(str, router))} cannot share connections"
        yield Reason("router_too_old", message, next_step="Install Router 8.4 or later, which also serves MySQL 8.0.")
    if not _is_loopback(sidecar.bind_address):
        message = f"{sidecar.bind_address} is not a loopback address"
        yield Reason("router_not_local", message, next_step="Give each application host a Router of its own.")


def _is_loopback(address: str) -> bool:
    try:
        return ipaddress.ip_address(address).is_loopback
    except ValueError:
        return address == "localhost"


def endpoints(sidecar: Sidecar, router: Sequence[int]) -> dict[str, str]:
    """Return the endpoints for applications by route: a socket path, or host:port."""
    return {
        route: f"{sidecar.socket_directory}/{file}"
        if sidecar.socket_directory
        else f"{sidecar.bind_address}:{sidecar.port + offset}"
        for route, (offset, file) in _ROUTES.items()
        if route != SPLIT or tuple(router) >= _SPLITS
    }


def arguments(sidecar: Sidecar, router: Sequence[int], account: str, ca: str) -> list[str]:
    """Return the arguments of ``mysqlrouter --bootstrap``, except the server to bootstrap from."""
    found = [f"--directory={sidecar.directory}", f"--user={sidecar.owner}", f"--name={sidecar.name}"]
    found += [f"--report-host={sidecar.report_host}", f"--account={account}", "--account-create=never"]
    found += ["--strict", "--force", "--disable-rest", "--client-ssl-mode=PREFERRED", "--server-ssl-mode=REQUIRED"]
    if sidecar.socket_directory:
        found += ["--conf-use-sockets", "--conf-skip-tcp"]
        for route, path in endpoints(sidecar, router).items():
            found.append(f"--conf-set-option=routing:bootstrap_{_SECTIONS[route]}.socket={path}")
    else:
        found += [f"--conf-bind-address={sidecar.bind_address}", f"--conf-base-port={sidecar.port}"]
    if ca:
        found += ["--ssl-mode=VERIFY_IDENTITY", f"--ssl-ca={ca}"]
        found += ["--server-ssl-verify=VERIFY_IDENTITY", f"--server-ssl-ca={ca}"]
    if sidecar.tls_cert:
        found += [f"--client-ssl-cert={sidecar.tls_cert}", f"--client-ssl-key={sidecar.tls_key}"]
    options = {
        **_connection_options(sidecar),
        # A hung primary keeps Router from querying the others for this long. The defaults are 5 and 30.
        "metadata_cache:bootstrap.connect_timeout": 1,
        "metadata_cache:bootstrap.read_timeout": 1,
        "logger.sinks": "consolelog",
        **sidecar.options,
    }
    return found + [f"--conf-set-option={name}={value}" for name, value in options.items()]


def _connection_options(sidecar: Sidecar) -> dict[str, object]:
    options: dict[str, object] = {
        "DEFAULT.max_total_connections": sidecar.max_connections,
        # All clients share one address, so a hundred probes that do not log in would lock the application out.
        "DEFAULT.max_connect_errors": 4294967295,
    }
    if sidecar.connection_sharing:
        options["connection_pool.max_idle_server_connections"] = 64
        for route in (READ_WRITE, READ_ONLY):
            section = f"routing:bootstrap_{_SECTIONS[route]}"
            options |= {f"{section}.connection_sharing": 1, f"{section}.connection_sharing_delay": 0}
    return options


def static_config(sidecar: Sidecar, destinations: Mapping[str, str], ca: str) -> str:
    """Return the configuration of a Router with one destination for each route. The sections are a bootstrap's."""
    sections: dict[str, dict[str, object]] = {
        "DEFAULT": {
            "logging_folder": "",
            "runtime_folder": sidecar.directory,
            "data_folder": sidecar.directory,
            "client_ssl_mode": "PREFERRED",
            "client_ssl_cert": sidecar.tls_cert,
            "client_ssl_key": sidecar.tls_key,
            "server_ssl_mode": "REQUIRED",
            **({"server_ssl_verify": "VERIFY_IDENTITY", "server_ssl_ca": ca} if ca else {}),
        }
    }
    for route, endpoint in endpoints(sidecar, ()).items():
        address, _colon, port = endpoint.rpartition(":")
        sections[f"routing:bootstrap_{_SECTIONS[route]}"] = {
            **({"socket": endpoint} if sidecar.socket_directory else {"bind_address": address, "bind_port": port}),
            "destinations": destinations[route],
            "routing_strategy": "first-available",
            "protocol": "classic",
        }
    for name, value in {**_connection_options(sidecar), **sidecar.options}.items():
        section, _dot, option = name.rpartition(".")
        if not section.startswith("metadata_cache"):
            sections.setdefault(section or "DEFAULT", {})[option] = value
    return "\n".join(
        f"[{name}]\n" + "".join(f"{option} = {value}\n" for option, value in options.items())
        for name, options in sections.items()
    )


def why_bootstrap(desired_digest: str, current_digest: str, cluster: Cluster, remembered: Sequence[str]) -> str:
    """Return why Router must be bootstrapped, or "" if not. Router tracks membership changes by itself.

    :param desired_digest, current_digest: digests of the cluster, arguments, password and release.
    :param remembered: the members that Router queries at startup.
    """
    if not current_digest:
        return "it is new"
    if current_digest != desired_digest:
        return "the cluster, its options, its password or its release has changed"
    if not cluster.registered:
        return "it is not registered in the cluster"
    return "" if set(remembered) & set(cluster.addresses) else "it knows none of the current members"
