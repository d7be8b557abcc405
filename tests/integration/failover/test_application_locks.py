# SPDX-License-Identifier: GPL-3.0-or-later
"""An application that takes the collection's named locks neither delays a run nor changes a signal."""

from __future__ import annotations

import contextlib

import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import accounts, locks, signals
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.administrators import read_administrators
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.pool import Pool
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login, Session
from unruly_clients import SHOP, create_account, repeating
from waiting import eventually

pytestmark = pytest.mark.long

LOCK = locks.lock_name("scratch")
SIGNAL = "lossless_ha.example"
WITHIN = 10
HOLD = f"DO GET_LOCK('{LOCK}', 60), SLEEP(60)"


def as_shop(statement, times=1):
    def run(server):
        with server.connected(*SHOP) as connection:
            for _each in range(times):
                connection.query(statement)

    return run


@pytest.fixture
def single(fresh):
    """Return one writable server, and a function that makes a pool with the account of a duty."""
    cluster = fresh(1)
    (server,) = cluster.servers
    server.sql("SET GLOBAL read_only = OFF")
    create_account(server)
    with contextlib.ExitStack() as stack:
        root = Session.connect("s1", server.address, 33062, Login("root"), within=WITHIN)
        stack.callback(root.close)

        def pool(duty):
            account, password = accounts.Account(duty, "%", duty), scratch.ADMIN_PASSWORD
            accounts.ensure(root, account, password, set_password=False, dry=False, within=WITHIN)
            made = Pool(cluster.members(), Login(duty, password), connect_within=WITHIN)
            return stack.enter_context(contextlib.closing(made))

        yield server, pool


def test_failover_takes_the_lock_from_applications_that_queue_and_reconnect(lossless):
    cluster, failover = lossless(3)
    s1, *replicas = cluster.servers
    create_account(s1, *replicas)
    with repeating(as_shop(HOLD), replicas * 5, 0.01):
        eventually(lambda: all(each.value(f"IS_USED_LOCK('{LOCK}')") for each in replicas))
        s1.kill()
        report = failover(mode="emergency")
    assert report.get("zero_loss") == "proven" and not report.get("failed"), report


def test_lock_is_taken_from_applications_but_not_from_administrators(single):
    server, pool = single
    manager = pool(accounts.MANAGER)
    lock = locks.Locks(manager, "scratch", within=WITHIN)
    server.sql("CREATE ROLE dba", "GRANT SYSTEM_VARIABLES_ADMIN ON *.* TO dba", "CREATE USER ann DEFAULT ROLE dba")
    # A run of an earlier release is such a session.
    for login in ((scratch.ADMIN, scratch.ADMIN_PASSWORD), ("ann", "", 3306)):
        with server.connected(*login) as earlier:
            earlier.query(f"DO GET_LOCK('{LOCK}', 10)")
            assert locks.is_held(manager.session("s1"), "scratch", within=WITHIN)
            with pytest.raises(HaError, match=f"another run holds .* as {login[0]}"):
                lock.take(["s1"], 1, wait=1)
            earlier.query("DO RELEASE_ALL_LOCKS()")

    server.sql("CREATE DATABASE shop", f"CREATE DEFINER = root PROCEDURE shop.hold() {HOLD}")
    retake = as_shop(f"DO GET_LOCK('{LOCK}', 1), SLEEP(0.001), RELEASE_LOCK('{LOCK}')", 200)
    for application in (retake, as_shop("CALL shop.hold()"), as_shop(HOLD)):
        with repeating(application, [server] * 4, 0.01):
            for _each in range(5):
                eventually(lambda: server.value(f"IS_USED_LOCK('{LOCK}')"))
                assert not locks.is_held(manager.session("s1"), "scratch", within=WITHIN)
                assert lock.take(["s1"], 1) == ["s1"]
                assert server.value(f"GET_LOCK('{LOCK}', 0)") == 0
                lock.release()


def test_application_can_neither_raise_nor_hide_a_signal(single):
    server, pool = single
    sender, reader = (pool(accounts.KEEPER).session("s1") for _each in range(2))

    def seen():
        trusted = read_administrators(reader, within=WITHIN)
        query = f"SELECT {signals.raised_by(SIGNAL, trusted)} AS a, {signals.raised_by_own_user(SIGNAL)} AS b"
        return {*reader.one(query, within=WITHIN).values(), signals.is_requested(reader, SIGNAL, within=WITHIN)}

    with server.connected(*SHOP) as shop:
        shop.query(f"SET @`{SIGNAL}` = GET_LOCK('{SIGNAL}', 0)")
        for raised in (False, True, False):
            signals.set_signal(sender, SIGNAL, raised, within=WITHIN)
            assert seen() == {raised}
        shop.query("DO RELEASE_ALL_LOCKS()")
    # Earlier releases read and write only the lock.
    for raised in (True, True, False):
        signals.set_signal(sender, SIGNAL, raised, within=WITHIN)
        assert seen() == {raised} == {bool(server.value(f"IS_USED_LOCK('{SIGNAL}')"))}
    sender.execute(f"DO GET_LOCK('{SIGNAL}', 0)", within=WITHIN)
    assert seen() == {True}
