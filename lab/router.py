"""This machine as the router between the zones of a routed lab.

Docker isolates its bridges from each other. These rules forward between the bridges of one lab, with the source
address unchanged. Each carries the lab's tag as a comment, so that `remove` needs no record of what was added.

Distance and partitions are further rules, in the mangle table. Their comment is the tag followed by their purpose.
"""

from __future__ import annotations

import hashlib
import os
import re
import shlex
import shutil
from collections.abc import Sequence
from dataclasses import dataclass

from lab.config import Config
from lab.errors import LabError
from lab.network import Addresses, Subnet
from lab.process import run

_HINT = "a routed lab needs iptables and root on the machine of the Docker engine"
_USER_CHAIN = "DOCKER-USER"


@dataclass(frozen=True)
class Rule:
    """One rule of iptables or ip6tables."""

    table: str
    chain: str
    arguments: tuple[str, ...]


def bridge_prefix(config: Config) -> str:
    """Return the name prefix of this lab's bridges. An interface name has at most 15 characters."""
    return "lab" + hashlib.sha256(f"{config.path_hash}/{config.name}".encode()).hexdigest()[:8] + "z"


def bridge(config: Config, subnet: Subnet) -> str:
    return f"{bridge_prefix(config)}{subnet.number}"


def tag(config: Config) -> str:
    return f"mysql-ha-lab-{bridge_prefix(config)}"


def rules(config: Config, where: Addresses, *, ipv6: bool, forward_chain: str) -> list[Rule]:
    """Return the rules of one address family. Their order does not matter, also relative to Docker's rules."""
    bridges = bridge_prefix(config) + "+"
    whole = str(where.whole6 if ipv6 else where.v4)
    desired = [
        ("filter", forward_chain, f"-i {bridges} -o {bridges}", "ACCEPT"),
        # Packets for a zone that has no host yet must not leave by this machine's default route.
        ("filter", forward_chain, f"-i {bridges} ! -o {bridges} -d {whole}", "DROP"),
        # Docker 28 and later drop packets for a container that arrive on another interface than its bridge.
        ("raw", "PREROUTING", f"-i {bridges} -d {whole}", "ACCEPT"),
    ]
    if not ipv6:
        # Docker's own masquerading is off for these bridges; the package mirror still has to be reachable.
        desired.append(("nat", "POSTROUTING", f"-s {whole} ! -d {whole}", "MASQUERADE"))
    comment = ("-m", "comment", "--comment", tag(config))
    return [Rule(table, chain, (*match.split(), *comment, "-j", action)) for table, chain, match, action in desired]


def tagged(saved: str, desired: str) -> list[Rule]:
    """Return the rules with this tag in the output of iptables-save."""
    found, table = [], ""
    for line in saved.splitlines():
        if line.startswith("*"):
            table = line[1:]
        elif line.startswith("-A ") and desired in line:
            _append, chain, *arguments = shlex.split(line)
            if desired in arguments:
                found.append(Rule(table, chain, tuple(arguments)))
    return found


def expect_possible() -> None:
    if os.geteuid() != 0 or os.environ.get("DOCKER_HOST", "unix:").partition(":")[0] != "unix":
        raise LabError(f"LAB_ROUTED=yes: {_HINT}; run it there as root")


def ensure(config: Config, where: Addresses) -> None:
    """Add the rules. A complete set is left alone, so that a running lab loses no packet."""
    for program in _programs(where):
        saved = _saved(program)
        chain = _USER_CHAIN if f":{_USER_CHAIN} " in saved else "FORWARD"
        desired = rules(config, where, ipv6=program == "ip6tables", forward_chain=chain)
        present = tagged(saved, tag(config))
        if len(present) != len(desired):
            _apply(program, "-D", present)
            _apply(program, "-I", desired)


def replace(config: Config, where: Addresses, purpose: str, wanted: Sequence[str], *, first: bool = False) -> None:
    """Replace the rules of one purpose, atomically for each address family.

    :param wanted: each a chain of the mangle table, and arguments.
    :param first: put them before all other rules.
    """
    comment = f"{tag(config)}-{purpose}"
    for program in _programs(where):
        lines = [" ".join(("-D", rule.chain, *rule.arguments)) for rule in tagged(_saved(program), comment)]
        lines += [f"{'-I' if first else '-A'} {rule} -m comment --comment {comment}" for rule in wanted]
        script = "\n".join(("*mangle", *lines, "COMMIT", ""))
        run([f"{program}-restore", "-w", "--noflush"], timeout=30, hint=_HINT, stdin=script)


def purposes(config: Config) -> list[str]:
    """Return the purposes that have rules."""
    return _purposes(config, _saved("iptables") + (_saved("ip6tables") if shutil.which("ip6tables-save") else ""))


def remove(config: Config) -> None:
    """Remove every rule of this lab. Only root can have added any."""
    for program in ("iptables", "ip6tables"):
        if os.geteuid() == 0 and shutil.which(f"{program}-save"):
            saved = _saved(program)
            for comment in (tag(config), *(f"{tag(config)}-{purpose}" for purpose in _purposes(config, saved))):
                _apply(program, "-D", tagged(saved, comment))


def _purposes(config: Config, saved: str) -> list[str]:
    return sorted(set(re.findall(rf"{tag(config)}-([\w-]+)", saved)))


def _programs(where: Addresses) -> tuple[str, ...]:
    return ("iptables", "ip6tables") if where.v6 else ("iptables",)


def _saved(program: str) -> str:
    return run([f"{program}-save"], timeout=30, hint=_HINT)


def _apply(program: str, action: str, chosen: Sequence[Rule]) -> None:
    for rule in chosen:
        run([program, "-w", "-t", rule.table, action, rule.chain, *rule.arguments], timeout=30, hint=_HINT)
