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


DUMPS = "FROM performance_schema.processlist WHERE COMMAND LIKE 'Binlog Dump%'"


def drop_acknowledgements(primary: Host) -> None:
    """Drop the data that the replicas send on their current connections."""
    ports = primary.sql(f"SELECT GROUP_CONCAT(SUBSTRING_INDEX(HOST, ':', -1)) {DUMPS}")
    chain = "add table inet t; add chain inet t i { type filter hook input priority -300; }"
    primary.run("nft", f"{chain}; add rule inet t i tcp sport {{ {ports} }} tcp flags & psh == psh drop")


def reconnect(primary: Host) -> None:
    dumps = primary.sql(f"SELECT ID {DUMPS}").split()
    primary.sql("".join(f"KILL {each};" for each in dumps))
    new = f"SELECT COUNT(*) {DUMPS} AND ID NOT IN ({','.join(dumps)})"
    eventually("both replicas have reconnected", lambda: primary.sql(new) == "2")


def test_only_a_wake_up_ends_the_wait_and_a_lost_one_is_repeated(site: Site) -> None:
    primary = site.databases[0]
    unacknowledged = counter(primary, "no_tx")
    drop_acknowledgements(primary)
    eventually("the heartbeat waits", lambda: primary.status()["lease_age"] > 1.5)
    primary.stop_keeper()
    reconnect(primary)
    time.sleep(2)
    assert counter(primary, "wait_sessions") == 1, "MySQL keeps waiting after a reconnect"

    drop_acknowledgements(primary)
    primary.run("truncate", "-s0", "/var/log/keeper.log")
    primary.start_keeper()
    primary.says("requested a new one")
    assert counter(primary, "wait_sessions") == 1 and both(site, [])

    reconnect(primary)
    eventually("the VIPs are back", lambda: both(site, ["db1"]), 2)
    assert counter(primary, "no_tx") == unacknowledged
