# SPDX-License-Identifier: GPL-3.0-or-later
"""Connections through the VIPs and the write port while there is no lease, with a real keeper, kernel and mysqld."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from .scratch import PACKAGE, PYTHON, V6, eventually
from .test_keeper import BOUND, both, measured
from .test_write_port import RESET, connect, query

UNACKNOWLEDGED = """table inet cut {{ chain inbound {{ type filter hook input priority 0;
    ip saddr {{ {} }} drop; }}; }}"""

PAUSE = """executed() { mysql -uroot -S/tmp/mysqld.sock -BNe 'SELECT @@gtid_executed'; }
p=$(cat /run/mysqld.pid) before=$(executed)
while [ "$(executed)" = "$before" ]; do :; done
kill -STOP $p; sleep 1.6; kill -CONT $p"""
"""It begins right after a heartbeat, because the lease and the suspension count from the last one."""


def on_every_path(site):
    db1 = site.databases[0]
    return [connect(db1.address), connect(db1.address6), *(connect(vip, 3306) for vip in site.vips)]


def test_a_pause_that_is_too_short_for_a_failover_breaks_no_connection(site):
    db1, connections = site.databases[0], on_every_path(site)
    db1.start("pause", "bash", "-c", PAUSE)
    db1.says("write port 3307 suspended")
    with ThreadPoolExecutor() as pool:
        assert list(pool.map(query, connections)) == ["db1"] * 4


def test_no_reply_passes_after_the_lease_and_waiting_clients_are_reset(site, record_property):
    db1, connections = site.databases[0], on_every_path(site)

    def last_reply(connection):
        with pytest.raises(pymysql.OperationalError, match=RESET):
            while True:
                query(connection, "SELECT SLEEP(0.1)")
                replied = time.monotonic()
        return replied

    with ThreadPoolExecutor() as pool:
        replies = pool.map(last_reply, connections)
        db1.run("nft", "-f", "-", stdin=UNACKNOWLEDGED.format(", ".join(each.address for each in site.databases[1:])))
        cut = time.monotonic()
        measured(record_property, "from the partition to the last reply", max(replies) - cut, BOUND)
    assert db1.journal().count(" suspended") == 3


@pytest.mark.parametrize("successor", ["starts", "fails"])
def test_a_restarted_keeper_leaves_the_connections_to_its_successor(site, successor):
    db1, connections = site.databases[0], on_every_path(site)
    clean_up = db1.keeper("--config", "/etc/keeper.json", "--release")
    db1.put("/usr/local/bin/systemctl", "#!/bin/sh\necho 7 lossless-mysql-ha-keeper.service restart running\n", "0755")
    try:
        db1.stop_keeper()
    finally:
        db1.run("rm", "/usr/local/bin/systemctl")
    with ThreadPoolExecutor() as pool:
        replies = [pool.submit(query, each) for each in connections]
        db1.run(*clean_up)
        assert not any(each.done() for each in replies)
        if successor == "starts":
            db1.start_keeper()
            assert [each.result() for each in replies] == ["db1"] * 4
        else:
            db1.run(*clean_up)
            assert both(site, []) and all(each.exception() for each in replies)


def test_a_new_connection_to_a_vip_without_a_holder_is_forwarded_to_the_next(site):
    db1, db2, _db3 = site.databases
    on_every_path(site)
    db1.sql("SET GLOBAL super_read_only=1; SET GLOBAL rpl_semi_sync_source_enabled=0;")
    eventually("the VIPs are released", lambda: both(site, []))
    # The clients' own retransmissions must not be what reaches the new holder.
    only_forwarded = f"""table inet test {{ chain inbound {{ type filter hook input priority 0;
        ether saddr != {db1.mac()} ip daddr {site.vips[0]} tcp flags == syn drop;
        ether saddr != {db1.mac()} ip6 daddr {site.vips[1]} tcp flags == syn drop; }}; }}"""
    db2.run("nft", "-f", "-", stdin=only_forwarded)
    with ThreadPoolExecutor() as pool:
        served = pool.map(lambda vip: query(connect(vip, 3306)), site.vips)
        site.promote(db2)
        assert list(served) == ["db2", "db2"]


ANNOUNCE = f"""
import ipaddress, selectors, sys
from {PACKAGE} import address, network
vip = address.Vip(ipaddress.ip_address(sys.argv[1]), 128, "eth0")
def is_local():
    return bool(address.run_ip(["-6", "route", "show", "table", "local", str(vip)]))
link = network.LazyLink(vip, selectors.DefaultSelector())
link.announce()  # Without a route, the wait ends at its limit.
network._ROUTE_WITHIN = 20
address.run_ip(["addr", "add", vip.cidr, "dev", "eth0"])  # Duplicate address detection delays the route by a second.
print(is_local())
link.announce()
print(is_local())
"""


def test_an_ipv6_vip_is_announced_only_when_the_kernel_accepts_its_packets(built):
    host, vip = built.databases[2], str(V6[102])
    try:
        assert host.run(*PYTHON, "-c", ANNOUNCE, vip).split() == ["False", "True"]
    finally:
        host.run("ip", "addr", "flush", "dev", "eth0", "to", vip)
