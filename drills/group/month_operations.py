"""The operations of the drill cluster_month, each by its playbook."""

from __future__ import annotations

import time
from collections.abc import Sequence

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import accounts

from drills.core.checks import Check
from drills.group.judge import equal, within
from drills.group.month_stage import Stage
from harness import access
from harness.innodb_cluster import InnoDBCluster
from harness.manager import APPLICATION_HOST
from lab import config

_SWITCHOVER_SECONDS = 30.0
_UNUSED_ADDRESS = 121
_STOP = "- {name: Stop the old release, ansible.builtin.systemd_service: {name: mysql, state: stopped}}\n"
_ROTATED = ("admin", "manager", "group", "router", "replication")
_TABLE = "lossless_month_shop.orders"


def site_and_status(stage: Stage) -> Sequence[Check]:
    primary = stage.primary
    stage.play("site")
    return [equal("operated", ("InnoDB Cluster" in stage.play("status"), stage.primary), (True, primary))]


def switchover(stage: Stage) -> Sequence[Check]:
    old, new, began = stage.primary, stage.successors()[-1], time.time()
    stage.play("switchover", mysql_ha_primary=new)
    took, entry = time.time() - began, stage.election(old, began)
    return [
        equal("recorded", (entry["trigger"], entry["new_primary"]), ("switchover", new)),
        within("in_time", took, _SWITCHOVER_SECONDS),
    ]


def change_passwords(stage: Stage) -> Sequence[Check]:
    """The lab generates a password whose file is missing."""
    old = stage.cluster.access
    for name in _ROTATED:
        (config.load().state / "secrets" / name).unlink()
    stage.play("change_passwords")
    stage.cluster = InnoDBCluster(access.read(), stage.hosts)
    works = [
        accounts.password_works(member.host, member.port, accounts.Account(login.user, "%", ""), login, within=10)
        for login in (old.admin, old.group)
        for member in old.members
    ]
    return [equal("operated", f"{sum(works)} logins with old passwords", "0 logins with old passwords")]


def upgrade(stage: Stage) -> Sequence[Check]:
    """The lab has no newer release, so the custom tasks only stop mysqld."""
    tasks, old, began = stage.place / "upgrade.yml", stage.primary, time.time()
    tasks.write_text(_STOP)
    stage.play("upgrade", mysql_ha_upgrade_tasks=str(tasks))
    return [equal("recorded", stage.election(old, began)["trigger"], "switchover")]


def failover_drill(stage: Stage) -> Sequence[Check]:
    old, began = stage.primary, time.time()
    passed = "primary_crash: pass" in stage.play("failover_drill", drill_scenario="primary_crash")
    return [equal("operated", passed, True), equal("recorded", stage.election(old, began)["trigger"], "automatic")]


def changed_address(stage: Stage) -> Sequence[Check]:
    """Move a secondary to another address, and back, so that the lab is as before."""
    name, primary, inventory = stage.successors()[0], stage.primary, config.load().inventory
    (home,) = (each.host for each in stage.cluster.access.members if each.name == name)
    away = str(stage.hosts.lab.where.v4[_UNUSED_ADDRESS])
    found = []
    for old, new in ((home, away), (away, home)):
        stage.hosts.change_address(name, old, new)
        inventory.write_text(inventory.read_text().replace(f"ansible_host: {old}\n", f"ansible_host: {new}\n"))
        stage.play("site")
        found.append(new in _online(stage, primary))
    return [equal("operated", found, [True, True])]


def remove_replace_and_add(stage: Stage) -> Sequence[Check]:
    """The lab has no empty host, so the member that is removed replaces another, which is then added again."""
    primary, (first, second, *_others) = stage.primary, stage.successors()
    hosts = {each.name: each.host for each in stage.cluster.access.members}
    absent, registered = [], []
    for playbook, variables in (
        ("site", {"mysql_ha_remove": first}),
        ("replace_server", {"mysql_ha_old": second, "mysql_ha_new": first}),
        ("add_replica", {"mysql_ha_new": second}),
    ):
        stage.play(playbook, **variables)
        online = _online(stage, primary)
        absent.append([name for name, host in hosts.items() if host not in online])
        registered.append(int(stage.sql(primary, "SELECT COUNT(*) FROM mysql_innodb_cluster_metadata.instances")))
    size = len(hosts)
    return [equal("operated", (absent, registered), ([[first], [second], []], [size - 1, size - 1, size]))]


def _online(stage: Stage, primary: str) -> list[str]:
    """Return the addresses of the members that are online."""
    members = "SELECT MEMBER_HOST FROM performance_schema.replication_group_members WHERE MEMBER_STATE = 'ONLINE'"
    return stage.sql(primary, members).split()


def recover_table(stage: Stage) -> Sequence[Check]:
    schema, primary = _TABLE.partition(".")[0], stage.primary
    stage.sql(primary, f"DROP DATABASE IF EXISTS {schema}; CREATE DATABASE {schema}")
    stage.sql(primary, f"CREATE TABLE {_TABLE} (id INT PRIMARY KEY); INSERT INTO {_TABLE} VALUES (1), (2); COMMIT")
    stage.play("backup")
    stage.hosts.run(APPLICATION_HOST, "systemctl", "start", "lossless-mysql-ha-full@clone")
    # The target is given in whole seconds, and must lie between the backup and the mistake.
    time.sleep(2)
    moment = stage.sql(primary, "SELECT UTC_TIMESTAMP()")
    time.sleep(2)
    stage.sql(primary, f"DELETE FROM {_TABLE} WHERE id > 0; COMMIT")
    stage.play("recover_table", mysql_ha_restore_table=_TABLE, mysql_ha_restore_until=moment)
    stage.play("recover_table", mysql_ha_restore_table=_TABLE, mysql_ha_recover_action="merge")
    stage.play("point_in_time", mysql_ha_restore_state="absent")
    return [equal("operated", stage.sql(primary, f"SELECT COUNT(*) FROM {_TABLE}"), "2")]


EVENTS = (
    *(site_and_status, switchover, failover_drill, change_passwords, upgrade),
    *(changed_address, remove_replace_and_add, recover_table),
)
