# SPDX-License-Identifier: GPL-3.0-or-later
"""A member's transaction without a GTID becomes errant."""

from __future__ import annotations

import contextlib

import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.housekeeping import anonymous
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import stand_in
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login, Session
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import diagnose, unreplicated
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.observe import Members

pytestmark = pytest.mark.long


def without_gtid(server, *statements):
    modes = [f"SET GLOBAL gtid_mode = {mode}" for mode in ("ON_PERMISSIVE", "OFF_PERMISSIVE", "ON_PERMISSIVE", "ON")]
    restore = f"SET GLOBAL super_read_only = {server.value('@@super_read_only')}"
    server.sql(*modes[:2], "SET GLOBAL super_read_only = OFF", *statements, restore, *modes[2:])


def purge(server):
    server.sql("FLUSH BINARY LOGS")
    server.sql(f"PURGE BINARY LOGS TO '{server.sql('SHOW BINARY LOGS')[-1]['Log_name']}'")


def observe(cluster):
    with contextlib.closing(Members(cluster.members(), cluster.login, connect_within=30)) as pool:
        return pool.observe(within=30)


@pytest.fixture
def mark(tmp_path, monkeypatch):
    """Search a server, and return its stand-ins. Its files are in a container."""

    def search(server):
        def is_older(path, moment):
            return float(scratch.docker("exec", server.container, "stat", "-c", "%.6Y", path)) < moment

        monkeypatch.setattr(anonymous, "_is_older", is_older)
        with contextlib.closing(Session.connect(server.name, server.address, 33062, Login("root"), within=30)) as root:
            anonymous.mark(root, print, str(tmp_path / server.name))
        return stand_in.among(GtidSet.parse(server.value("@@gtid_executed")))

    return search


def test_only_a_members_writes_are_errant_until_it_is_cloned(fresh, mark):
    cluster = fresh(3)
    s1, s2, s3 = cluster.servers
    for server in cluster.servers:
        without_gtid(server, "CREATE DATABASE before_adoption")
    cluster.converge(primary="s1")
    s2.catches_up(s1)
    s3.catches_up(s1)
    without_gtid(s3, "FLUSH PRIVILEGES")
    assert not mark(s1) and not mark(s3)

    without_gtid(s2, "CREATE DATABASE only_here")
    found = mark(s2)
    purge(s2)
    s2.kill()
    s2.start()
    assert len(found) == 1 and mark(s2) == found
    seen = observe(cluster)
    assert diagnose.diagnose(seen).errant == {"s2": found}
    assert diagnose.errant(seen.states["s2"], seen, None, s1.uuid()) == found, "as an election sees it"
    with pytest.raises(HaError, match="s2 has errant transactions"):
        cluster.converge()
    cluster.converge(expendable=frozenset({"s2"}))
    assert not mark(s2) and not s2.sql("SHOW DATABASES LIKE 'only_here'")

    purge(s3)
    purge(s3)
    assert not mark(s3)
    without_gtid(s3, "CREATE DATABASE purged_at_once")
    purge(s3)
    assert mark(s3)

    numbered = [each for n in range(1, 9) for each in (f"SET gtid_next = '{s2.uuid()}:{n}'", "BEGIN", "COMMIT")]
    without_gtid(s2, *numbered, "SET gtid_next = AUTOMATIC", "CREATE DATABASE late_in_the_file")
    assert mark(s2)


def test_replicas_are_rebuilt_from_a_primary_that_has_one(fresh, mark):
    cluster = fresh(3)
    s1 = cluster.servers[0]
    cluster.converge(primary="s1")
    assert not mark(s1)
    for replica in cluster.servers[1:]:
        replica.catches_up(s1)
    s1.kill()
    s1.start()
    without_gtid(s1)
    purge(s1)
    assert not mark(s1), "a mere doubt must not stop replication"
    without_gtid(s1, "CREATE DATABASE kept")
    found = mark(s1)
    assert unreplicated.by_member(observe(cluster)) == {"s2": found, "s3": found}
    cluster.converge(rebuild=frozenset({"s2", "s3"}), expendable=frozenset({"s2", "s3"}))
    assert all(each.sql("SHOW DATABASES LIKE 'kept'") for each in cluster.servers)
    assert not diagnose.diagnose(observe(cluster)).errant
