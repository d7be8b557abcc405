"""Faults that last until the playbook ``repair`` ends them. Each takes the stage and a database host."""

from __future__ import annotations

from collections.abc import Callable

from drills.damage.stage import Stage
from drills.damage.topologies import Group
from harness.servers import DATA

Fault = Callable[[Stage, str], None]
_KILL = "systemctl kill -s KILL mysql; systemctl stop mysql"


def crash(stage: Stage, name: str) -> None:
    stage.hosts.run(name, "sh", "-c", _KILL, check=False)


def stop_service(stage: Stage, name: str) -> None:
    service = "group" if isinstance(stage.topology, Group) else "keeper"
    stage.hosts.run(name, "systemctl", "stop", f"lossless-mysql-ha-{service}")


def stop_replication(stage: Stage, name: str) -> None:
    """On a semi-sync primary, stop the writes instead."""
    statement = "STOP GROUP_REPLICATION" if isinstance(stage.topology, Group) else "STOP REPLICA"
    statement += "; SET lock_wait_timeout = 5; SET GLOBAL super_read_only = ON"
    stage.hosts.run(name, "mysql", "-e", statement, check=False)


def remove_file(stage: Stage, name: str) -> None:
    stage.hosts.run(name, "sh", "-c", f"rm -f {DATA}/drill_cold/t1.ibd")


def initialize(stage: Stage, name: str) -> None:
    """Replace the data directory by an empty one, without the collection's accounts."""
    crash(stage, name)
    script = f"find {DATA} -mindepth 1 -delete; mysqld --initialize-insecure --user=mysql; systemctl start mysql"
    stage.hosts.run(name, "sh", "-ec", script)


KEEPING_DATA: tuple[Fault, ...] = (crash, crash, stop_service, stop_replication)
LOSING_DATA: tuple[Fault, ...] = (remove_file, initialize)
