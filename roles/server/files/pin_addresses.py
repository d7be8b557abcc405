# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the last known addresses of the members in /etc/hosts, so that a failover needs no name server.

Usage: pin_addresses.py NAMES_DIRECTORY STATE_FILE. Each file in the directory lists the host names of one cluster.

mysqld looks up its source for each connection and verifies the certificate against that name, so a cache in the
collection's own services would not be enough. Only the lines that end with ``MARK`` are ever changed.
"""

from __future__ import annotations

import contextlib
import errno
import ipaddress
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path
from typing import Callable, Iterable, Sequence

MARK = "# pinned by lossless-mysql-ha-names"
LOOK_UP_EVERY = 10.0
CHECK_FILE_EVERY = 1.0
LOOKUP_TIMEOUT = 30.0
PROBE_NAME, PROBE_ADDRESS = "probe.lossless-mysql-ha.invalid", "127.255.255.254"
"""An entry that exists only in the hosts file. A name server that knows it would also echo outdated addresses."""


def log(line: str) -> None:
    sys.stderr.write(line + "\n")


def is_address(word: str) -> bool:
    try:
        ipaddress.ip_address(word)
    except ValueError:
        return False
    return True


def query_dns(subject: str) -> list[str]:
    """Return the addresses of a name, or the names of an address, without the hosts file. Empty on any failure."""
    reverse = is_address(subject)
    argv = ["getent", "-s", "dns", "hosts" if reverse else "ahosts", subject]
    try:
        if re.search(r"(?m)^nameserver\s+127\.0\.0\.53\b", read(Path("/etc/resolv.conf"))):
            # systemd-resolved would answer from the hosts file.
            argv = ["resolvectl", "query", "--legend=no", "--synthesize=no", subject]
        output = subprocess.run(argv, capture_output=True, text=True, timeout=LOOKUP_TIMEOUT, check=True).stdout
    except (OSError, subprocess.SubprocessError):
        return []
    words = output.split()
    return words[1:2] if reverse else sorted(set(filter(is_address, words)))


def read(path: Path) -> str:
    return path.read_bytes().decode(errors="surrogateescape")


def write(path: Path, text: str) -> None:
    """Replace a file atomically, with its mode and SELinux label. A container's hosts file can only be overwritten."""
    path, content = path.resolve(), text.encode(errors="surrogateescape")
    draft = path.with_name(f".{path.name}.lossless")
    try:
        with draft.open("wb") as file:
            if path.exists():
                shutil.copystat(path, draft)
            file.write(content)
            file.flush()
            os.fsync(file.fileno())
        draft.replace(path)
    except OSError as error:
        if error.errno != errno.EBUSY:
            raise
        with path.open("r+b") as file:
            file.write(content)
            file.truncate()
    finally:
        draft.unlink(missing_ok=True)


def listed_addresses(lines: Iterable[str], name: str) -> list[str]:
    """Return the addresses that these lines of a hosts file give a name."""
    entries = (line.partition("#")[0].lower().split() for line in lines)
    return [words[0] for words in entries if name in words[1:]]


class Pins:
    """The last known hosts entries by name. They are stored, because the name server may be down at the next boot."""

    def __init__(self, hosts: Path, state: Path, query: Callable[[str], list[str]] = query_dns) -> None:
        self._hosts, self._state, self._query = hosts, state, query
        self._entries: dict[str, list[str]] = {}
        with contextlib.suppress(OSError, TypeError, ValueError):
            self._entries = dict(json.loads(read(state)))
        self._stored = dict(self._entries)
        self._failing: set[str] = set()
        self._is_echoed = False

    def look_up(self, names: Sequence[str]) -> None:
        """Ask the name server. It may hang, so this runs in its own thread."""
        for name in names:
            if self._is_echoed or listed_addresses(self._other_lines(read(self._hosts)), name):
                continue
            addresses = self._query(name)
            if addresses:
                self._entries[name] = [self._entry(address, name, addresses) for address in addresses]
                self._failing.discard(name)
            elif name not in self._failing:
                self._failing.add(name)
                log(f"DNS does not resolve {name}; keeping {', '.join(self._entries.get(name, ['no address']))}")
        if MARK in read(self._hosts) and PROBE_ADDRESS in self._query(PROBE_NAME):
            self._is_echoed = True
            log(
                f"pinning nothing: the name server answers from {self._hosts}, so a changed address would go unnoticed."
                " Turn that off (dnsmasq: no-hosts), then run: systemctl restart lossless-mysql-ha-names"
            )

    def _entry(self, address: str, name: str, addresses: list[str]) -> str:
        """Put the address's own name first, so that reverse lookups, and thus the host's FQDN, stay the same."""
        own = [each for each in self._query(address) if each != name and self._query(each) == addresses]
        return " ".join([address, *own, name])

    def apply(self, names: Sequence[str]) -> None:
        """Make the hosts file pin exactly these names, except those that the operator has listed there."""
        text = read(self._hosts)
        others, pinned = self._other_lines(text), []
        for name in () if self._is_echoed else names:
            if listed := listed_addresses(others, name):
                self._entries[name] = [f"{address} {name}" for address in listed]
            else:
                pinned += self._entries.get(name, [])
        wanted = [f"{entry} {MARK}" for entry in (*pinned, f"{PROBE_ADDRESS} {PROBE_NAME}")] if pinned else []
        if wanted != [line for line in text.splitlines() if line.endswith(MARK)]:
            write(self._hosts, "".join(f"{line}\n" for line in others + wanted))
            log(f"pinned: {', '.join(pinned) or 'nothing'}")

    def store(self, names: Sequence[str]) -> None:
        known = {name: self._entries[name] for name in names if name in self._entries}
        if known != self._stored:
            write(self._state, json.dumps(known))
            self._stored = known

    @staticmethod
    def _other_lines(text: str) -> list[str]:
        return [line for line in text.splitlines() if not line.endswith(MARK)]


def read_names(directory: Path) -> list[str]:
    return sorted({name for file in directory.glob("*.txt") for name in read(file).lower().split()})


def main(directory: Path, state: Path) -> None:
    pins, lookup, due = Pins(Path("/etc/hosts"), state), None, 0.0
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        while True:
            names = read_names(directory)
            if time.monotonic() >= due and not (lookup and lookup.is_alive()):
                lookup = threading.Thread(target=pins.look_up, args=(names,), daemon=True)
                lookup.start()
                due = time.monotonic() + LOOK_UP_EVERY
            try:
                pins.apply(names)
                pins.store(names)
            except OSError as error:
                log(f"cannot pin the addresses: {error}")
                time.sleep(LOOK_UP_EVERY)
            time.sleep(CHECK_FILE_EVERY)
    except KeyboardInterrupt:
        pins.apply([])  # nothing would keep them current


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))
