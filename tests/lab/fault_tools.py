"""What the tests of the lab's faults share."""

from __future__ import annotations

import contextlib
import dataclasses
import socket

import pytest

from lab import config, engine, faults, hosts
from lab.process import wait_until


def covers(*names):
    """Declare the faults that a test observes, and pass each as its argument ``fault``."""
    return pytest.mark.parametrize("fault", names)


@contextlib.contextmanager
def injected(target, fault, **options):
    """Keep a fault in effect during the block. It is healed twice, because healing must be idempotent."""
    try:
        faults.inject(dataclasses.replace(target, **options), fault)
        yield
    finally:
        for _again in range(2):
            faults.heal(target.lab, target.host, fault)


def until(what, condition, seconds=60):
    wait_until(condition, deadline=seconds, what=what, hint="see: make lab-logs", every=0.1)


@contextlib.contextmanager
def own_lab(directory, **variables):
    """Yield a new lab without a cluster, with the Debian release of the checkout's lab."""
    main = config.load()
    chosen = dataclasses.replace(
        config.load({"LAB_UNTIDY": "no", **variables}, directory),
        **{name: getattr(main, name) for name in ("suite", "control_suite", "mysqld", "base_image", "mirror")},
    )
    client = engine.require()
    try:
        hosts.up(client, chosen, lambda _where, _names: None)
        yield faults.open_lab(chosen)
    finally:
        hosts.down(client, chosen)


def address(target):
    return str(target.lab.where.host(target.host))


def addresses(target):
    """Return the host's IPv4 address, and its IPv6 address if the lab has them."""
    return [str(each) for each in (address(target), target.lab.where.host6(target.host)) if each]


def pings(source, destination):
    """Return the outcomes of a ping in each address family, as a set."""
    answers = (source.run("ping", "-c1", "-W0.5", each, check=False) for each in addresses(destination))
    return {" 0% packet loss" in answer for answer in answers}


def wait_reachable(source, destination):
    until(f"{source.host} reaching {destination.host}", lambda: pings(source, destination) == {True})


def greeting(host, port):
    """Return what a client on this machine gets within a second: ``answer``, ``silence`` or ``no connection``."""
    try:
        connection = socket.create_connection((host, port), timeout=1)
    except OSError:
        return "no connection"
    with connection:
        try:
            return "answer" if connection.recv(1) else "no connection"
        except TimeoutError:
            return "silence"
        except OSError:
            return "no connection"


def wait_answer(host, port):
    until(f"an answer from port {port} of {host}", lambda: greeting(host, port) == "answer")


def show(target, unit, name):
    return target.run("systemctl", "show", "-P", name, unit)


def faketime_traces(target):
    """Return the processes that have loaded libfaketime, and the files that load it or that it has left."""
    script = (
        "grep -ls 'libfake[t]ime' /proc/[0-9]*/maps; grep -rls faketime /run/systemd/system; ls /dev/shm/*faketime*"
    )
    return target.run("sh", "-c", f"({script}) 2>/dev/null", check=False).split()
