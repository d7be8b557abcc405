# SPDX-License-Identifier: GPL-3.0-or-later
"""Fixtures for the scratch site that all of these tests share."""

from __future__ import annotations

import json
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from . import scratch


@pytest.fixture(scope="package")
def built() -> Iterator[scratch.Site]:
    if not scratch.image():
        pytest.skip("no lab image: run make lab-up")
    site = scratch.Site()
    try:
        site.up()
        for host in site.databases:
            host.watch_addresses()
            host.start_health_checks()
        yield site
    finally:
        site.close()


@pytest.fixture
def site(built: scratch.Site) -> Iterator[scratch.Site]:
    """Return the site with db1 as primary holding both VIPs and all keepers running, repaired after earlier tests."""
    if not is_intact(built):
        repair(built)
    try:
        yield built
    finally:
        built.end_clients()
    for host in built.databases:
        print(f"--- {host.name}\n{host.journal()}")


STATE = """
echo "$(ps -o stat= -p "$(cat /run/keeper.pid)" | head -c 1) $(nft list tables | grep -cv lossless_mysql_ha)"
ip -o addr show dev eth0 | awk '{ print $4 }' | xargs
tr -d '\\n' </run/lossless-mysql-ha/keeper.json; echo
timeout -s KILL 3 mysql -uroot -S/tmp/mysqld.sock -BN -e "SELECT CONCAT_WS(' ', @@super_read_only, @@offline_mode,
 @@rpl_semi_sync_source_enabled, (SELECT primary_uuid FROM lossless_ha.term ORDER BY revision DESC LIMIT 1),
 (SELECT CONCAT(SOURCE_UUID, ' ', r.SERVICE_STATE, ' ', a.SERVICE_STATE)
 FROM performance_schema.replication_connection_status r JOIN performance_schema.replication_applier_status a
 USING (CHANNEL_NAME) WHERE @@super_read_only))"
: >/var/log/keeper.log
"""
"""Reads everything that a test may have changed, in one call. Rebuilding the site takes longer than most tests."""


def is_intact(site: scratch.Site) -> bool:
    """Return whether the site is in the state that ``repair`` leaves. This also clears the keepers' logs."""
    with ThreadPoolExecutor() as pool:
        return all(pool.map(lambda host: host_is_intact(site, host), site.databases))


def host_is_intact(site: scratch.Site, host: scratch.Host) -> bool:
    lines = host.run("bash", "-c", STATE, check=False).splitlines()
    if len(lines) != 4 or not lines[2]:
        return False  # mysqld does not answer, or no keeper has been started yet
    runs, addresses, said, server = lines
    status = json.loads(said)
    primary = site.uuid(site.databases[0])
    first = host is site.databases[0]
    return (
        runs in ("S 0", "R 0")
        and all((f"{vip}/" in addresses) == first for vip in site.vips)
        and set(status["addresses"]) == set(site.vips)
        and status["hook"] is None
        and status["write_port"]["open"] == first
        and not status["conflict"]
        and status["fence"]["action"] == "nothing"
        and server == (f"0 0 1 {primary}" if first else f"1 0 0 {primary} {primary} ON ON")
    )


def close(host: scratch.Host) -> None:
    """Make the server read-only. If a commit that waits for an acknowledgement blocks that, kill and restart it."""
    closing = "SET lock_wait_timeout=1; SET GLOBAL super_read_only=1; SET GLOBAL rpl_semi_sync_source_enabled=0;"
    try:
        host.sql(closing)
    except AssertionError:
        host.signal("KILL", "mysqld")
        scratch.eventually("mysqld ends", lambda: not host.runs("mysqld"))
        host.start_mysqld()
        scratch.eventually(f"{host.name} answers", host.answers, 60)
    host.sql("SET GLOBAL offline_mode=0")


def repair(site: scratch.Site) -> None:
    with ThreadPoolExecutor() as pool:
        list(pool.map(repair_host, site.databases))
        site.promote(site.databases[0])
        list(pool.map(scratch.Host.start_keeper, site.databases))
    for vip in site.vips:
        scratch.eventually(f"db1 takes {vip}", lambda vip=vip: site.holders(vip) == ["db1"])


def repair_host(host: scratch.Host) -> None:
    scratch.docker("unpause", host.container, check=False)
    host.run("nft", "flush", "ruleset", check=False)
    if host.runs("mysqld"):
        host.signal("CONT", "mysqld")
    if not host.answers():
        host.start_mysqld()
        scratch.eventually(f"{host.name} answers", host.answers, 60)
    host.stop_keeper()
    host.run("rm", "-f", "/var/log/keeper.log")
    close(host)
