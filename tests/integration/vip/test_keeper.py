# SPDX-License-Identifier: GPL-3.0-or-later
"""The keeper on real hosts: what the application host sees when servers, keepers and hosts fail.

Every asserted duration is also printed (``pytest -rP``) and recorded, so that the documentation can be checked.
"""

from __future__ import annotations

import json
import os
import time
from collections.abc import Callable

import pytest

from .scratch import CLAIM, Site, docker, eventually

BOUND = 1.52
SUSPENSION = 1.0
"""A VIP whose lease has lapsed stays for this long. test_suspension.py shows that it serves nothing after BOUND."""
KERNEL_BOUND = 3.5
WITHIN = 15.0

CUT_OFF = """table inet cut {
 chain inbound {
  type filter hook input priority 0
  tcp sport 3306 drop
 }
 chain outbound {
  type filter hook output priority 0
  tcp dport 3306 drop
 }
}
"""

Record = Callable[[str, object], None]


def both(site: Site, holder: list[str]) -> bool:
    return all(site.holders(vip) == holder for vip in site.vips)


def dropped(site: Site, after: float) -> float:
    """Return the seconds until db1 had removed both VIPs, by its kernel's clock."""
    eventually(
        "the kernel reports the removal", lambda: all(site.databases[0].dropped_at(vip, after) for vip in site.vips), 5
    )
    return max(site.databases[0].dropped_at(vip, after) for vip in site.vips) - after


def load() -> float:
    """Return the current number of runnable processes per core; at least 1."""
    return max(1.0, os.getloadavg()[0] / (os.cpu_count() or 1))


def measured(record: Record, what: str, seconds: float, promised: float | None = None) -> None:
    """Record a duration. Only a guaranteed bound is asserted; speed is measured by the benchmarks.

    Measurements from outside take longer on a busy machine, so the bound is scaled by the load.
    """
    record(what, round(seconds, 3))
    print(f"MEASURED {what}: {seconds * 1000:.0f} ms (load {load():.1f})")
    assert promised is None or seconds <= promised + 0.3 * load()


def test_application_host_learns_the_mac_of_the_vip_holder(site: Site, record_property: Record) -> None:
    for vip in site.vips:
        site.app.run("ping", "-c1", "-W1", vip)
        assert site.databases[0].mac() in site.app.run("ip", "neigh", "show", vip)


@pytest.mark.parametrize("family", [0, 1], ids=["ipv4", "ipv6"])
def test_switchover_moves_the_vip(site: Site, record_property: Record, family: int) -> None:
    vip = site.vips[family]
    watch = site.watch(vip)
    watch.meets("served")
    old, new = site.databases[:2]
    old.sql("SET GLOBAL super_read_only=1; SET GLOBAL rpl_semi_sync_source_enabled=0;")
    promoted = site.promote(new)
    served = watch.meets("served", promoted)
    measured(record_property, "from the membership record's commit to a connection through the VIP", served - promoted)
    eventually("the other VIP moves too", lambda: both(site, ["db2"]), within=2)
    old.says("released on eth0: the local server is read-only")
    site.app.run("ping", "-c1", "-W1", vip)
    assert new.mac() in site.app.run("ip", "neigh", "show", vip)


REFUSED_HERE = r"""
import json, socket, subprocess, sys, time
address, mac = sys.argv[1:3]
family = socket.AF_INET6 if ":" in address else socket.AF_INET
# Act as a client with a stale neighbour entry that still points to the old holder.
subprocess.run(["ip", "neigh", "replace", address, "lladdr", mac, "dev", "eth0", "nud", "permanent"], check=True)
began = time.monotonic()
with socket.socket(family, socket.SOCK_STREAM) as sock:
    sock.settimeout(5)
    try:
        sock.connect((address, 3306))
        how = "connected"
    except OSError as error:
        how = type(error).__name__
print(json.dumps([how, time.monotonic() - began]))
subprocess.run(["ip", "neigh", "del", address, "dev", "eth0"], check=True)
"""


@pytest.mark.parametrize("family", [0, 1], ids=["ipv4", "ipv6"])
def test_client_with_a_stale_neighbour_entry_is_reset_immediately(
    site: Site, record_property: Record, family: int
) -> None:
    replica, vip = site.databases[1], site.vips[family]
    how, seconds = json.loads(site.app.run("python3", "-c", REFUSED_HERE, vip, replica.mac()))
    assert how == "ConnectionRefusedError"
    measured(record_property, "from the first packet to the refusal", seconds)
    replica.stop_keeper()
    how, _seconds = json.loads(site.app.run("python3", "-c", REFUSED_HERE, vip, replica.mac()))
    assert how == "TimeoutError", "without the keeper there is no reset, so the test can fail"
    replica.start_keeper()
    how, _seconds = json.loads(site.app.run("python3", "-c", REFUSED_HERE, vip, site.databases[0].mac()))
    assert how == "connected", "the holder resets no connection"


def test_mysqld_crash_releases_the_vip_immediately(site: Site, record_property: Record) -> None:
    host = site.databases[0]
    started = time.time()
    host.signal("KILL", "mysqld")
    eventually("the VIP is released", lambda: both(site, []), within=WITHIN)
    measured(record_property, "from kill -9 of mysqld to no holder", dropped(site, started), BOUND)
    host.says("mysqld is down")


def test_hung_mysqld_releases_the_vip_within_the_bound(site: Site, record_property: Record) -> None:
    host = site.databases[0]
    started = time.time()
    host.signal("STOP", "mysqld")
    eventually("the VIP is released", lambda: both(site, []), within=WITHIN)
    measured(record_property, "from SIGSTOP of mysqld to no holder", dropped(site, started), BOUND + SUSPENSION)
    host.signal("CONT", "mysqld")
    eventually("the VIP is taken again", lambda: both(site, ["db1"]))


def test_lease_expires_without_semi_sync_replicas(site: Site, record_property: Record) -> None:
    """The heartbeat's commit blocks, and the keeper gets no other signal."""
    host = site.databases[0]
    started = time.time()
    for replica in site.databases[1:]:
        replica.run("nft", "-f", "-", stdin=CUT_OFF)
    eventually("the VIP is released", lambda: both(site, []), within=WITHIN)
    measured(
        record_property,
        "from partitioning both semi-sync replicas to no holder",
        dropped(site, started),
        BOUND + SUSPENSION + 0.5,
    )
    host.says("no commit has been acknowledged for")
    for replica in site.databases[1:]:
        replica.run("nft", "flush", "ruleset")
    eventually("the VIP is taken again", lambda: both(site, ["db1"]), within=WITHIN)


def test_commits_without_semi_sync_do_not_renew_the_lease(site: Site, record_property: Record) -> None:
    """With semi-sync turned off manually, every commit returns and proves nothing."""
    host = site.databases[0]
    started = time.time()
    host.sql("SET GLOBAL rpl_semi_sync_source_enabled=0")
    eventually("the VIP is released", lambda: both(site, []), within=WITHIN)
    measured(record_property, "from semi-sync off to no holder", dropped(site, started), BOUND + 0.5)
    host.says("semi-sync is off")
    host.sql("SET GLOBAL rpl_semi_sync_source_enabled=1")
    eventually("the VIP is taken again", lambda: both(site, ["db1"]))


@pytest.mark.parametrize("signal", ["KILL", "STOP"])
def test_kernel_removes_the_vip_of_a_killed_or_frozen_keeper(site: Site, record_property: Record, signal: str) -> None:
    host = site.databases[0]
    started = time.time()
    host.signal(signal, "keeper")
    eventually("the VIP is released", lambda: both(site, []), within=WITHIN)
    measured(record_property, f"from SIG{signal} of the keeper to no holder", dropped(site, started), KERNEL_BOUND)
    if signal == "STOP":
        host.signal("CONT", "keeper")
    else:
        host.start_keeper()
    eventually("the VIP is taken again", lambda: both(site, ["db1"]))


def test_frozen_host_loses_the_vip_and_does_not_take_it_back(site: Site, record_property: Record) -> None:
    """The freezer stops every process of the host, but its kernel keeps running and would answer for the VIP."""
    old, new = site.databases[:2]
    started = time.time()
    old.freeze()
    promoted = site.promote(new)
    eventually("db2 takes the VIP", lambda: all(new.has(vip) for vip in site.vips), within=WITHIN)
    measured(record_property, "from freezing the holder to the new holder", time.time() - started, KERNEL_BOUND + 1)
    print(f"promoted after {promoted - started:.3f} s")
    docker("unpause", old.container)
    for _turn in range(10):
        assert not any(old.has(vip) for vip in site.vips)
        time.sleep(0.2)
    assert both(site, ["db2"])


def test_keeper_releases_the_vip_on_stop_and_takes_it_on_start(site: Site, record_property: Record) -> None:
    host = site.databases[0]
    watch = site.watch(site.vips[0])
    watch.meets("served")
    stopped = time.time()
    host.stop_keeper()
    assert both(site, [])
    lost = watch.meets("nothing", stopped)
    host.start_keeper()
    eventually("the VIP is taken again", lambda: both(site, ["db1"]))
    back = watch.meets("served", lost)
    measured(record_property, "without the VIP at a restart of the keeper", back - lost)
    host.says("SIGTERM: stopping and releasing the lease")


@pytest.mark.parametrize("family", [0, 1], ids=["ipv4", "ipv6"])
def test_vip_in_use_by_another_host_is_reported_and_not_taken(site: Site, record_property: Record, family: int) -> None:
    vip, thief = site.vips[family], site.app
    host = site.databases[0]
    host.stop_keeper()
    thief.run("ip", "addr", "add", f"{vip}/{128 if family else 32}", "dev", "eth0", *(["nodad"] if family else []))
    try:
        host.start_keeper()
        eventually("the keeper names it", lambda: f"{vip} not taken: {thief.mac()} answers" in host.journal())
        assert not host.has(vip)
        eventually("the other VIP is free and is held", lambda: host.has(site.vips[1 - family]), within=5)
        eventually("its status names it", lambda: host.status()["addresses"][vip]["conflict"] == thief.mac(), within=5)
        eventually(
            "it logs that no keeper could hold it that long",
            lambda: "longer than any keeper could hold it" in host.journal(),
            within=KERNEL_BOUND + 2,
        )
        assert not host.has(vip)
    finally:
        thief.run("ip", "addr", "flush", "dev", "eth0", "to", vip)
    eventually("it is taken when the other host has released it", lambda: both(site, ["db1"]))


def test_address_conflict_while_holding_the_vip_is_reported(site: Site, record_property: Record) -> None:
    host, vip = site.databases[0], site.vips[0]
    site.databases[2].run("python3", "-c", CLAIM, "eth0", vip)
    eventually("the status reports it", lambda: host.status()["conflict"])
    assert host.status()["addresses"][vip]["conflict"] == site.databases[2].mac()
    assert host.has(vip), "with a valid lease the VIP stays"


def test_vip_removed_by_another_process_is_taken_again(site: Site, record_property: Record) -> None:
    host, vip = site.databases[0], site.vips[0]

    def removal_is_logged() -> bool:
        host.run("ip", "addr", "del", f"{vip}/32", "dev", "eth0")
        eventually("it is back", lambda: host.has(vip))
        return "another process removed it" in host.journal()

    # A renewal that is already under way adds the VIP again without having missed it.
    assert any(removal_is_logged() for _attempt in range(5))


def test_leftover_vip_is_removed_at_start(site: Site, record_property: Record) -> None:
    replica, vip = site.databases[1], site.vips[0]
    replica.stop_keeper()
    replica.run("ip", "addr", "add", f"{vip}/24", "dev", "eth0")
    replica.start_keeper()
    eventually("it is gone", lambda: not replica.has(vip))
    replica.says("was on eth0 at start: removed")


def test_password_is_not_in_the_journal_status_or_command_line(site: Site, record_property: Record) -> None:
    host = site.databases[0]
    for text in (host.journal(), str(host.status()), host.run("ps", "axww")):
        assert "k'\"" not in text
