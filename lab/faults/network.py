"""Network faults: partitions, lost VIP announcements and a statically configured VIP.

Rules are attached to the interface (netdev), so they drop everything: IPv4, IPv6, ARP and therefore VIP announcements.
Each direction is blocked at the receiver. A host is matched by its MAC address and, for routed packets, by its IP
addresses.
"""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Sequence

from lab import hosts
from lab.errors import LabError
from lab.faults.target import Target
from lab.network import Addresses
from lab.process import wait_until

CUT_TABLE = "lab_cut_"
"""Table name prefix; there is one table per blocked sender."""
CUT_SECONDS = 5
ISOLATE_TABLE = "lab_isolate"
REPLICATION_TABLE = "lab_replication"
ANNOUNCEMENT_TABLE = "lab_announcement"
ADDRESS_UNIT = "/etc/systemd/system/lab-address.service"


def cut(target: Target) -> None:
    if not target.peer:
        raise LabError("cut needs a second host, for example: --peer db2")
    if target.peer == target.host:
        raise LabError("cut needs two different hosts; choose another --peer")
    peer = target.at(target.peer)
    for each in (target, peer):
        each.expect_running()
    if target.direction in ("both", "out"):
        _block_from(peer, target)
    if target.direction in ("both", "in"):
        _block_from(target, peer)


def heal_cut(target: Target) -> None:
    """Remove the partitions that involve this host, in both directions."""
    for host in hosts.names(target.lab.client, target.lab.config):
        receiver = target.at(host)
        if receiver.running:
            for sender in re.findall(rf"{CUT_TABLE}(\w+)", receiver.run("nft", "list", "tables", "netdev")):
                if target.host in (host, sender):
                    _drop_table(receiver, CUT_TABLE + sender)


def matches(where: Addresses, side: str, names: Sequence[str]) -> list[str]:
    """Return nftables expressions that together match all packets from (``saddr``) or to (``daddr``) these hosts."""
    families = {
        "ether": [where.mac(name) for name in names],
        "ip": [str(where.host(name)) for name in names],
        "ip6": [str(where.host6(name)) for name in names if where.v6],
    }
    return [f"{family} {side} {{ {', '.join(found)} }}" for family, found in families.items() if found]


def _block_from(receiver: Target, sender: Target) -> None:
    table = CUT_TABLE + sender.host
    script = [
        _empty_table(table),
        f"add chain netdev {table} arriving {{ type filter hook ingress device eth0 priority -500; }}",
        *(
            f"add rule netdev {table} arriving {match} counter drop"
            for match in matches(receiver.lab.where, "saddr", [sender.host])
        ),
    ]
    _nft(receiver, ";".join(script))

    def stopped() -> bool:
        # Send traffic that must be dropped: an echo request and the ARP request before it.
        sender.run("ping", "-c", "1", "-W", "0.2", str(sender.lab.where.host(receiver.host)), check=False)
        return re.search(r"packets [1-9]", receiver.run("nft", "list", "table", "netdev", table)) is not None

    wait_until(
        stopped,
        deadline=CUT_SECONDS,
        what=f"cut {sender.host}->{receiver.host} taking effect",
        hint=f"python -m lab exec {receiver.host} -- nft list ruleset",
        every=0.1,
    )


def isolate(target: Target) -> None:
    gateway = target.lab.where.subnet(target.host).gateway
    _isolate(
        target,
        arriving=[f"ip saddr {gateway} tcp dport 22", f"arp saddr ip {gateway}"],
        leaving=[f"ip daddr {gateway} tcp sport 22", f"arp daddr ip {gateway}"],
    )


def isolate_all(target: Target) -> None:
    _isolate(target, arriving=[], leaving=[])


def _isolate(target: Target, arriving: list[str], leaving: list[str]) -> None:
    target.expect_running()
    _drop_table(target, ISOLATE_TABLE)
    script = [f"add table netdev {ISOLATE_TABLE}"]
    for chain, hook, allowed in (("arriving", "ingress", arriving), ("leaving", "egress", leaving)):
        script.append(
            f"add chain netdev {ISOLATE_TABLE} {chain} {{ type filter hook {hook} device eth0 priority -400; }}"
        )
        script += [f"add rule netdev {ISOLATE_TABLE} {chain} {rule} accept" for rule in allowed]
        script.append(f"add rule netdev {ISOLATE_TABLE} {chain} counter drop")
    _nft(target, ";".join(script))
    others = [name for name in hosts.names(target.lab.client, target.lab.config) if name != target.host]
    other = next((target.at(name) for name in others if target.at(name).running), None)
    if other is not None:
        answer = other.run("ping", "-c", "1", "-W", "0.3", str(target.lab.where.host(target.host)), check=False)
        if " 0% packet loss" in answer:
            raise LabError(f"{target.host} is still reachable from {other.host}; heal, then check: nft list ruleset")


def heal_isolate(target: Target) -> None:
    if target.running:
        _drop_table(target, ISOLATE_TABLE)


def replication_cut(target: Target) -> None:
    """Partition one database host from the other database hosts. All other hosts still reach all of them."""
    target.expect_running()
    _nft(target, replication_cut_script(target))
    for name in _other_databases(target):
        answer = target.run("ping", "-c", "1", "-W", "0.2", str(target.lab.where.host(name)), check=False)
        if " 0% packet loss" in answer:
            raise LabError(f"{name} is still reachable from {target.host}; heal, then check: nft list ruleset")


def _other_databases(target: Target) -> list[str]:
    return [name for name in hosts.db_names(target.lab.client, target.lab.config) if name != target.host]


def replication_cut_script(target: Target) -> str:
    others = _other_databases(target)
    script = [_empty_table(REPLICATION_TABLE)]
    for chain, hook, side in (("arriving", "ingress", "saddr"), ("leaving", "egress", "daddr")):
        script += [
            f"add chain netdev {REPLICATION_TABLE} {chain} {{ type filter hook {hook} device eth0 priority -300; }}",
            *(
                f"add rule netdev {REPLICATION_TABLE} {chain} {match} counter drop"
                for match in matches(target.lab.where, side, others)
            ),
        ]
    return ";".join(script)


def heal_replication_cut(target: Target) -> None:
    if target.running:
        _drop_table(target, REPLICATION_TABLE)


def announcement_lost(target: Target) -> None:
    """Drop gratuitous ARP and unsolicited neighbor advertisements for the VIPs. Solicited replies still arrive."""
    target.expect_running()
    _drop_table(target, ANNOUNCEMENT_TABLE)
    script = [
        f"add table netdev {ANNOUNCEMENT_TABLE}",
        f"add chain netdev {ANNOUNCEMENT_TABLE} arriving {{ type filter hook ingress device eth0 priority -200; }}",
    ]
    for address in target.lab.where.vips:
        if ":" in address:
            # Debian 12's nft has no name for the target address.
            announced = f"@th,64,128 {int(ipaddress.ip_address(address)):#x}"
            what = f"ip6 daddr ff02::/16 icmpv6 type nd-neighbor-advert {announced}"
        else:
            what = f"ether daddr ff:ff:ff:ff:ff:ff arp saddr ip {address}"
        script.append(f"add rule netdev {ANNOUNCEMENT_TABLE} arriving {what} counter drop")
    _nft(target, ";".join(script))
    rules = target.run("nft", "list", "chain", "netdev", ANNOUNCEMENT_TABLE, "arriving").count("drop")
    if rules != len(target.lab.where.vips):
        raise LabError(f"unexpected number of rules on {target.host} ({rules}); heal, then check: nft list ruleset")


def heal_announcement_lost(target: Target) -> None:
    if target.running:
        _drop_table(target, ANNOUNCEMENT_TABLE)


def address_at_boot(target: Target) -> None:
    """Configure the first VIP statically on this host from its next boot, without a lease."""
    target.expect_running()
    address = target.lab.where.vips[0]
    text = (
        "[Unit]\\nBefore=network-online.target\\n[Service]\\nType=oneshot\\n"
        f"ExecStart=/usr/bin/env ip address replace {address}/32 dev eth0\\n[Install]\\nWantedBy=multi-user.target\\n"
    )
    target.run("sh", "-c", f"printf '{text}' >{ADDRESS_UNIT} && systemctl daemon-reload")
    target.run("systemctl", "enable", ADDRESS_UNIT.rpartition("/")[2])


def heal_address_at_boot(target: Target) -> None:
    """Remove the VIP only if it is permanent; an address with a lifetime belongs to the keeper."""
    if not target.running:
        return
    if target.run("sh", "-c", f"test -e {ADDRESS_UNIT} && echo there", check=False) == "there":
        target.run("systemctl", "disable", ADDRESS_UNIT.rpartition("/")[2])
        target.run("sh", "-c", f"rm {ADDRESS_UNIT} && systemctl daemon-reload")
    address = target.lab.where.vips[0]
    if "valid_lft forever" in target.run("ip", "-o", "address", "show", "dev", "eth0", "to", address):
        target.run("ip", "address", "delete", f"{address}/32", "dev", "eth0", check=False)


def _nft(target: Target, script: str) -> None:
    target.run("nft", script)


def _empty_table(table: str) -> str:
    return f"add table netdev {table}; delete table netdev {table}; add table netdev {table}"


def _drop_table(target: Target, table: str) -> None:
    _nft(target, f"add table netdev {table}; delete table netdev {table}")
