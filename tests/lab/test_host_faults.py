"""The faults of hosts, disks and the network, on a small lab of their own that has journaled disks and no cluster."""

from __future__ import annotations

import contextlib
import json
import os
import socket
import time

import pytest

from lab import collection_tree, disks, faults
from lab.errors import LabError
from tests.lab.fault_tools import (
    address,
    addresses,
    covers,
    faketime_traces,
    greeting,
    injected,
    own_lab,
    pings,
    show,
    until,
    wait_answer,
    wait_reachable,
)

pytestmark = [
    pytest.mark.lab,
    pytest.mark.long,
    pytest.mark.skipif(os.geteuid() != 0, reason="only root mounts loop devices"),
]

WRITE_PORT = 3307


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    variables = {"LAB_COMPANION": "power", "LAB_DB_HOSTS": "2", "LAB_DISK_SIZE": "1G"}
    with own_lab(tmp_path_factory.mktemp("hosts"), **variables) as created:
        yield created


@pytest.fixture
def db1(lab):
    """Yield the host that the tests break, and empty its data directory afterwards."""
    target = faults.Target(lab, "db1")
    yield target
    target.run("find", disks.DATA, "-mindepth", "1", "-delete")


@pytest.fixture
def db2(lab):
    return faults.Target(lab, "db2")


@pytest.fixture
def app(lab):
    return faults.Target(lab, "app1")


def reboot(target):
    with injected(target, "host_gone"):
        pass


def write(target, path, text, *, synced):
    target.run("sh", "-c", f'printf %s "$1" >>{path}' + (f" && sync -f {path}" if synced else ""), "sh", text)


@contextlib.contextmanager
def running(target, unit, *command):
    target.start_unit(unit, *command)
    try:
        yield
    finally:
        target.stop_unit(unit)


# --- hosts ----------------------------------------------------------------------------------------------------------


@covers("host_frozen")
def test_frozen_host_answers_only_from_its_kernel(db1, app, fault):
    started = show(db1, "ssh", "ExecMainStartTimestampMonotonic")
    with injected(db1, fault):
        assert greeting(address(db1), 22) == "silence"
        wait_reachable(app, db1)
    wait_answer(address(db1), 22)
    assert show(db1, "ssh", "ExecMainStartTimestampMonotonic") == started


@covers("host_gone")
def test_gone_host_loses_its_addresses_and_memory_but_no_write(db1, app, fault):
    for path in ("/run/in-memory", f"{disks.DATA}/unsynced"):
        write(db1, path, "written", synced=False)
    with injected(db1, fault):
        assert pings(app, db1) == {False}
    wait_reachable(app, db1)
    assert "in-memory" not in db1.run("ls", "/run")
    assert db1.run("cat", f"{disks.DATA}/unsynced") == "written"


@covers("power_loss")
def test_power_loss_discards_unsynced_writes_and_closes_no_connection(db1, db2, app, fault):
    files = [(host, f"{directory}/probe") for host in (db1, db2) for directory in disks.journaled(host.host)]
    block = "s" * 4096
    for host, path in files:
        write(host, path, block, synced=True)
    for host, path in files:
        write(host, path, "unsynced", synced=False)
    try:
        with socket.create_connection((address(db1), 22), timeout=10) as connection:
            assert connection.recv(1000).startswith(b"SSH-")
            with injected(db1, fault, also=(db2.host,)):
                assert pings(app, db1) == pings(app, db2) == {False}
                connection.setblocking(False)
                with pytest.raises(BlockingIOError):
                    connection.recv(1)
    finally:
        faults.heal(db2.lab, db2.host, fault)
    assert [host.run("sh", "-c", f"cat {path} && rm {path}") for host, path in files] == [block] * len(files)
    wait_reachable(db2, db1)


@covers("power_loss")
@pytest.mark.parametrize("tail", ["torn", "zeroed"])
def test_power_loss_damages_only_the_unsynced_end_of_a_log(db1, fault, tail):
    log, synced, unsynced = f"{disks.DATA}/binlog.000001", "s" * 4096, "u" * 4096
    write(db1, log, synced, synced=True)
    write(db1, log, unsynced, synced=False)
    with injected(db1, fault, tail=tail):
        pass
    found = db1.run("cat", log)
    assert found.startswith(synced) and found != synced
    assert (synced + unsynced).startswith(found.rstrip("\0")) and found != synced + unsynced
    assert (len(found) == len(synced + unsynced)) == (tail == "zeroed")


# --- disks ----------------------------------------------------------------------------------------------------------


@covers("disk_lost")
def test_lost_disk_is_replaced_by_an_empty_one(db1, app, fault):
    for directory in (disks.DATA, disks.KEYRING):
        write(db1, f"{directory}/synced", "written", synced=True)
    with injected(db1, fault):
        assert pings(app, db1) == {False}
    assert db1.run("ls", "-A", disks.DATA) == ""
    assert db1.run("sh", "-c", f"cat {disks.KEYRING}/synced && rm {disks.KEYRING}/synced") == "written"
    db1.run("runuser", "-u", "mysql", "touch", f"{disks.DATA}/new")


@covers("disk_full")
def test_full_disk_refuses_writes(db1, fault):
    command = ("runuser", "-u", "mysql", "--", "dd", "if=/dev/zero", f"of={disks.DATA}/new", "bs=64k", "count=1")
    with injected(db1, fault), pytest.raises(LabError, match="No space left on device"):
        db1.run(*command)
    db1.run(*command)


@covers("disk_hung")
def test_writer_waits_for_a_hung_disk_and_cannot_be_killed(db1, fault):
    def state():
        return db1.run("ps", "-o", "state=", "-C", "touch", check=False)

    with injected(db1, fault):
        db1.run("sh", "-c", f"touch {disks.DATA}/new >/dev/null 2>&1 &")
        until("the writer waiting", lambda: state() == "D", seconds=10)
        db1.run("kill", "-KILL", db1.run("pgrep", "-x", "touch"))
        assert db1.run("ls", disks.DATA) == ""
        assert state() == "D"
    until("the writer ending", lambda: state() == "")
    write(db1, f"{disks.DATA}/new", "written", synced=True)


@covers("disk_slow")
def test_slow_disk_takes_twenty_writes_a_second(db1, fault):
    def seconds_for_forty_writes():
        command = f"dd if=/dev/zero of={disks.DATA}/new bs=4k count=40 oflag=direct conv=notrunc"
        return float(db1.run(*command.split()).rpartition("copied, ")[2].split()[0])

    with injected(db1, fault):
        assert seconds_for_forty_writes() > 1.5
    until("the disk being fast", lambda: seconds_for_forty_writes() < 0.5, seconds=10)


# --- the network ----------------------------------------------------------------------------------------------------


def echo_requests(target):
    """Return how many echo requests have arrived, by IPv4 and by IPv6."""
    counters = json.loads(target.run("nstat", "-asjz", "IcmpInEchos", "Icmp6InEchos"))["kernel"]
    return [counters["IcmpInEchos"], counters["Icmp6InEchos"]]


def arrives(source, destination):
    """Like ``pings``, but for one direction: the source needs no reply, not even to resolve the neighbor."""
    before, mac = echo_requests(destination), source.lab.where.mac(destination.host)
    script = f'ip neigh replace "$0" lladdr {mac} dev eth0; ping -c1 -W0.3 "$0"; ip neigh delete "$0" dev eth0'
    for each in addresses(destination):
        source.run("sh", "-c", script, each)
    after = echo_requests(destination)
    return {after[family] > before[family] for family in range(len(addresses(destination)))}


@covers("cut")
@pytest.mark.parametrize("direction", ["both", "out", "in"])
def test_cut_drops_only_the_chosen_direction(db1, db2, app, fault, direction):
    with injected(db1, fault, peer=db2.host, direction=direction):
        assert arrives(db1, db2) == {direction == "in"}
        assert arrives(db2, db1) == {direction == "out"}
        assert "Received 0 response" in db1.run("arping", "-c1", "-w1", "-I", "eth0", address(db2), check=False)
        wait_reachable(db1, app)
    wait_reachable(db1, db2)


@covers("isolate_all")
def test_fully_isolated_host_has_no_traffic(db1, app, fault):
    with injected(db1, fault):
        assert arrives(db1, app) == arrives(app, db1) == {False}
        assert greeting(address(db1), 22) == "no connection"
    wait_reachable(db1, app)
    wait_answer(address(db1), 22)


@covers("replication_cut")
def test_replication_cut_separates_only_database_hosts(db1, db2, app, fault):
    with injected(db1, fault):
        assert arrives(db1, db2) == arrives(db2, db1) == {False}
        wait_reachable(app, db1)
        wait_reachable(app, db2)
    wait_reachable(db1, db2)


ANNOUNCE_IPV6 = """\
import socket, sys
sender = socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6)
sender.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
advertisement = bytes.fromhex("88000000 20000000") + socket.inet_pton(socket.AF_INET6, sys.argv[1])
advertisement += bytes.fromhex("0201" + sys.argv[2].replace(":", ""))
sender.sendto(advertisement, ("ff02::1", 0, 0, socket.if_nametoindex("eth0")))
"""


@covers("announcement_lost")
@pytest.mark.parametrize("family", [0, 1], ids=["ipv4", "ipv6"])
def test_host_misses_an_announcement_but_gets_a_reply(lab, db1, db2, app, fault, family):
    if family >= len(lab.where.vips):
        pytest.skip("the lab has no IPv6")
    vip, holder = lab.where.vips[family], lab.where.mac(db1.host)

    def knows_holder(target):
        return holder in target.run("ip", "neigh", "show", vip)

    def announce():
        """Announce the VIP to hosts that have another holder in their cache; db2 shows that it has been sent."""
        for host in (app, db2):
            host.run("ip", "neigh", "replace", vip, "lladdr", "02:00:00:00:00:01", "dev", "eth0", "nud", "stale")
        db1.run(*(("python3", "-c", ANNOUNCE_IPV6, vip, holder) if family else ("arping", "-Uc1", "-Ieth0", vip)))
        until("db2 receiving the announcement", lambda: knows_holder(db2), seconds=10)

    db1.run("ip", "address", "add", vip, "dev", "eth0", *(["nodad"] if family else []))
    try:
        with injected(app, fault):
            announce()
            assert not knows_holder(app)
            app.run("ip", "neigh", "delete", vip, "dev", "eth0")
            app.run("ping", "-c1", "-w10", vip)
            assert knows_holder(app)
        announce()
        assert knows_holder(app)
    finally:
        db1.run("ip", "address", "delete", f"{vip}/{128 if family else 32}", "dev", "eth0")


@covers("address_at_boot")
def test_vip_is_configured_permanently_from_the_next_boot(lab, db1, fault):
    def configured():
        return db1.run("ip", "-o", "address", "show", "to", lab.where.vips[0])

    with injected(db1, fault):
        assert not configured()
        reboot(db1)
        assert "valid_lft forever" in configured()
    assert not configured()
    reboot(db1)
    assert not configured()


@pytest.fixture
def renew_lease(db1):
    """Open the write port with the keeper's rules, and yield a function that does it again. The port leads to sshd."""
    collection_tree.importable()
    from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import port_rules

    def renew():
        db1.run("nft", port_rules.open_script(port_rules.WritePort(WRITE_PORT, mysql_port=22), 0, seconds=600))
        wait_answer(address(db1), WRITE_PORT)

    renew()
    yield renew
    db1.run("nft", port_rules.remove_script())


@covers("ruleset_flushed")
def test_flush_closes_the_write_port_and_spares_the_rules_of_the_lab(db1, db2, renew_lease, fault):
    with injected(db1, "replication_cut"), injected(db1, fault):
        assert greeting(address(db1), WRITE_PORT) == "no connection"
        assert pings(db1, db2) == {False}
        db1.run("getent", "hosts", db1.lab.config.container("app1"))  # through Docker's DNS
    renew_lease()


@covers("ruleset_at_boot")
def test_saved_ruleset_opens_the_write_port_at_boot(db1, renew_lease, fault):
    with injected(db1, fault):
        reboot(db1)
        until("the write port opening", lambda: greeting(address(db1), WRITE_PORT) == "answer", seconds=10)
    reboot(db1)
    assert greeting(address(db1), WRITE_PORT) == "no connection"


# --- the clock ------------------------------------------------------------------------------------------------------

SERVICE = "lossless-lab-probe.service"
REPORT_CLOCKS = """\
import ctypes, os, threading, time
libc = ctypes.CDLL(None)
attributes, condition, mutex = (ctypes.create_string_buffer(64) for _each in range(3))
libc.pthread_condattr_setclock(attributes, time.CLOCK_MONOTONIC)
libc.pthread_cond_init(condition, attributes)
libc.pthread_mutex_lock(mutex)
def wait_for_condition(seconds):
    deadline = divmod(time.monotonic_ns() + int(seconds * 1e9), 10**9)
    libc.pthread_cond_timedwait(condition, mutex, (ctypes.c_long * 2)(*deadline))
while True:
    for wait in (time.sleep, threading.Event().wait, wait_for_condition):
        began = time.monotonic()
        wait(0.02)
        assert time.monotonic() - began > 0.01, wait
    with open("/run/clocks.new", "w") as report:
        print(time.time(), time.monotonic(), time.clock_gettime(time.CLOCK_BOOTTIME), file=report)
    os.rename("/run/clocks.new", "/run/clocks")
"""


@covers("clock_step")
def test_step_moves_only_the_wall_clock_of_a_service_and_keeps_its_timeouts(lab, fault):
    control = faults.Target(lab, "control1")

    def offsets():
        control.run("rm", "-f", "/run/clocks")
        until("the service reporting", lambda: "clocks" in control.run("ls", "/run").split(), seconds=10)
        real = (time.time(), time.monotonic(), time.clock_gettime(time.CLOCK_BOOTTIME))
        return [float(seen) - true for seen, true in zip(control.run("cat", "/run/clocks").split(), real, strict=True)]

    control.run("sh", "-c", 'printf %s "$0" >/run/report_clocks.py', REPORT_CLOCKS)
    with running(control, SERVICE, "python3", "/run/report_clocks.py"):
        for seconds in (3600, -3600):
            with injected(control, fault, seconds=seconds):
                assert offsets() == pytest.approx([seconds, 0, 0], abs=30)
            assert offsets() == pytest.approx([0, 0, 0], abs=30)
            assert faketime_traces(control) == []
