# SPDX-License-Identifier: GPL-3.0-or-later
"""The replicas have a transaction, their acknowledgements are lost, and no client commits anything else."""

from __future__ import annotations

import time

import pytest

from .scratch import Host, Site, eventually
from .test_keeper import both

pytestmark = pytest.mark.long


def counter(host: Host, name: str) -> int:
    return int(host.sql(f"SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_source_{name}'").split()[1])


def drop_acknowledgements(site: Site) -> None:
    """Drop the packets with the magic byte of an acknowledgement, behind a TCP header with timestamps."""
    primary = site.databases[0]
    chain = "add table inet t; add chain inet t i { type filter hook input priority -300; }"
    primary.run("nft", f"{chain}; add rule inet t i tcp dport 3306 @th,264,32 0xef drop")
    eventually("the heartbeat waits", lambda: primary.status()["lease_age"] > 1.0)


def reconnect(site: Site, *, heal: bool) -> None:
    primary = site.databases[0]
    for replica in site.databases[1:]:
        replica.sql("STOP REPLICA IO_THREAD")
    kills = primary.sql("SELECT CONCAT('KILL ', ID, ';') FROM performance_schema.processlist WHERE USER = 'repl'")
    primary.run("mysql", "-uroot", "-S/tmp/mysqld.sock", "--force", stdin=kills, check=False)
    eventually("no replica is connected", lambda: counter(primary, "clients") == 0)
    if heal:
        primary.run("nft", "delete table inet t")
    for replica in site.databases[1:]:
        replica.sql("START REPLICA IO_THREAD")
    eventually("both replicas are connected", lambda: counter(primary, "clients") == 2)


def test_mysql_keeps_waiting_after_the_reconnect_until_a_keeper_starts(site: Site) -> None:
    primary = site.databases[0]
    drop_acknowledgements(site)
    primary.stop_keeper()
    reconnect(site, heal=True)
    time.sleep(2)
    assert counter(primary, "wait_sessions") == 1
    primary.start_keeper()
    eventually("the VIPs are back", lambda: both(site, ["db1"]), 5)


def test_writes_resume_although_the_first_wake_up_is_lost_too(site: Site) -> None:
    primary = site.databases[0]
    unacknowledged = counter(primary, "no_tx")
    drop_acknowledgements(site)
    reconnect(site, heal=False)
    primary.says("requested a new one")
    assert counter(primary, "wait_sessions") == 1
    reconnect(site, heal=True)
    eventually("a heartbeat is acknowledged", lambda: primary.status()["reason_code"] == "lease_young", 2)
    eventually("the VIPs are back", lambda: both(site, ["db1"]), 2)
    assert counter(primary, "no_tx") == unacknowledged
