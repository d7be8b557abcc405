# SPDX-License-Identifier: BSD-2-Clause
"""Point a DNS name at the primary by dynamic update (RFC 2136). A hook for ``vip_hook``; needs dig and nsupdate.

The term is stored in a TXT record of the same name. Each update requires that record to be unchanged since it was read,
so the DNS server rejects a delayed update of an older term.
"""

from __future__ import annotations

import argparse
import ipaddress
import os
import re
import socket
import sys
from typing import Optional, Sequence

from ..errors import HaError
from ..programs import commands

TIMEOUT = 5
_NAME = re.compile(r"[A-Za-z0-9_]([A-Za-z0-9_.:-]*[A-Za-z0-9.])?|[0-9A-Fa-f:]+")


def update_script(name: str, ttl: int, address: str, cluster: str, term: int, records: Sequence[str]) -> str:
    """Return the commands for nsupdate, given the name's TXT records as ``dig +short`` prints them. Pure.

    :raises HaError: ``dns_update_failed``: the name belongs to a newer term, or to something else.
    """
    owner = f"lossless-mysql-ha cluster={re.sub(r'[^A-Za-z0-9_.-]', '_', cluster)} term="
    stored = re.fullmatch(f'"{re.escape(owner)}([0-9]+)"', records[0]) if len(records) == 1 else None
    if records and stored is None:
        raise _failed(f"{name} has a TXT record that is not this cluster's", "Give each cluster a name of its own.")
    if stored is not None and int(stored[1]) > term:
        raise _failed(
            f"{name} belongs to term {stored[1]}, and this is term {term}",
            "If the cluster was rebuilt and its terms began again, delete the TXT record.",
        )
    kind = "AAAA" if ipaddress.ip_address(address).version == 6 else "A"
    lines = [
        f"prereq yxrrset {name} TXT {records[0]}" if records else f"prereq nxrrset {name} TXT",
        *(f"update delete {name} {old}" for old in ("A", "AAAA", "TXT")),
        f"update add {name} {ttl} {kind} {address}",
        f'update add {name} {ttl} TXT "{owner}{term}"',
        "send",
    ]
    return "\n".join(lines) + "\n"


def _failed(cause: str, next_step: str) -> HaError:
    return HaError("dns_update_failed", f"cannot update DNS: {cause}", next_step=next_step)


def _run(command: Sequence[str], stdin: str = "") -> str:
    done = commands.run(command, stdin=stdin, timeout=None)
    if done.error:
        raise _failed(done.cause, "Install bind9-dnsutils (bind-utils).")
    if done.rc:
        raise _failed(f"{command[0]}: {done.cause}", "Check the server, the key, and the zone's update policy.")
    return done.stdout


def _host_name(text: str) -> str:
    if not _NAME.fullmatch(text):
        raise argparse.ArgumentTypeError(f"{text!r} is not a DNS name or an address")
    return text


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(prog="mysql-ha-update-dns", description="Point a DNS name at this host.")
    parser.add_argument("--name", required=True, type=_host_name, help="the name that clients connect to")
    parser.add_argument("--server", required=True, type=_host_name, help="the zone's primary DNS server")
    parser.add_argument("--port", type=int, default=53, help="its port (default 53)")
    parser.add_argument("--key-file", required=True, help="the TSIG key, as tsig-keygen writes it")
    parser.add_argument("--ttl", type=int, default=1, help="seconds for which resolvers may cache it (default 1)")
    options = parser.parse_args(arguments)
    term, host, cluster = (os.environ.get(f"LOSSLESS_MYSQL_HA_{name}", "") for name in ("TERM", "ADDRESS", "CLUSTER"))
    if not term.isdigit() or not host:
        parser.error(
            "LOSSLESS_MYSQL_HA_TERM and LOSSLESS_MYSQL_HA_ADDRESS are not set: the keeper runs this as vip_hook"
        )
    name = options.name.rstrip(".") + "."
    try:
        address = str(socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)[0][4][0])
        query = ["dig", "+short", "+tcp", "+tries=1", f"+time={TIMEOUT}", "-p", str(options.port), f"@{options.server}"]
        records = _run([*query, "-q", name, "-t", "TXT"]).splitlines()
        script = update_script(name, options.ttl, address, cluster, int(term), records)
        _run(
            ["nsupdate", "-v", "-t", str(TIMEOUT), "-k", options.key_file],
            f"server {options.server} {options.port}\n{script}",
        )
    except (HaError, socket.gaierror) as error:
        sys.stderr.write(f"{error}\n")
        return 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
