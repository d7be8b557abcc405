# SPDX-License-Identifier: GPL-3.0-or-later
"""Every playbook against both topologies: it does its work, or it refuses in its first play and names the right one.

Each topology is deployed on spare hosts of its own, so the lab's cluster is not changed. The cases build on each other
in the order in which they are defined. Semi-sync runs twice: without witnesses, and with sidecars and a witness host.
Each of the three is a class, and a step of the release check.
"""

from __future__ import annotations

import json
import secrets
import time

import pymysql
import pytest

from harness.hosts import Hosts
from harness.playbooks import Playbooks
from harness.second_cluster import SecondCluster
from harness.servers import Servers
from lab.process import wait_until
from tests.unit.roles.topologies import GROUP, PLAYBOOKS, REFUSED, SEMI_SYNC, check_refusal

from . import playbooks

pytestmark = pytest.mark.long

WITNESSES = "witnesses"
MANAGER = "lossless-mysql-ha-manager"
ORDERS = "SELECT COUNT(*) FROM shop.orders"
EVENTS = "SELECT STATUS FROM information_schema.EVENTS WHERE EVENT_SCHEMA = 'shop' ORDER BY EVENT_NAME"
STARTED = "systemctl show -P ExecMainStartTimestampMonotonic mysql"
RESTART = "- {name: Stop the old release, ansible.builtin.systemd_service: {name: mysql, state: stopped}}\n"
CASES = {}


class Stage:
    """Three members, a fourth empty host, a control host, and one host for the application and the backups."""

    def __init__(self, layout, place):
        topology = GROUP if layout == GROUP else SEMI_SYNC
        self.topology, self.is_group, self.place, self.hosts = topology, topology == GROUP, place, Hosts()
        self.cluster = cluster = SecondCluster(self.hosts, "orders", 4)
        groups = cluster.inventory["children"]
        groups["mysql_app"] = {"hosts": dict.fromkeys(groups["mysql_backup"]["hosts"])}
        groups["mysql_haproxy"] = {"hosts": {} if self.is_group else dict.fromkeys(groups["mysql_backup"]["hosts"])}
        groups["mysql"]["vars"] = {"mysql_ha_innodb_cluster": self.is_group}
        cluster.inventory["vars"].update(mysql_ha_lab_secrets=str(place), drill_large_transactions=[])
        self.witnesses = list(groups["mysql_control"]["hosts"]) if layout == WITNESSES else []
        if self.witnesses:
            groups["mysql_witness"] = {"hosts": dict.fromkeys(self.witnesses)}
            cluster.inventory["vars"]["mysql_ha_acknowledgement"] = "witness"
        for key in () if self.is_group else ("mysql_ha_group_password", "mysql_ha_router_password"):
            cluster.passwords.pop(key, None)
            cluster.inventory["vars"].pop(key, None)
        self.members = groups["mysql"]["hosts"]
        self.lab_name = dict(zip(self.members, cluster.servers.names, strict=True))
        self.spare = self.members.popitem()
        self.books = Playbooks(place / "runs", place / "inventory" / "hosts.yml")

    def attempt(self, playbook, *options, **variables):
        self.cluster.write_inventory(self.place / "inventory" / "hosts.yml")
        done = self.books.attempt(playbook, *options, **variables)
        assert not any(secret in done.output for secret in self.cluster.passwords.values())
        return done

    def run(self, playbook, *options, **variables):
        done = self.attempt(playbook, *options, **variables)
        assert done.status == 0, playbooks.end(done.output)
        return done

    @property
    def servers(self):
        return Servers(self.hosts, [self.lab_name[name] for name in self.members], self.is_group, len(self.witnesses))

    @property
    def primary(self):
        writable = self.servers.primary()
        return next(name for name in self.members if self.lab_name[name] == writable)

    @property
    def secondary(self):
        primary = self.primary
        return next(name for name in self.members if name != primary)

    def sql(self, statement, on=None):
        return self.hosts.sql(self.lab_name[on or self.primary], f"SET autocommit = 1; {statement}")

    def shell(self, on, command):
        return self.hosts.run(self.lab_name[on], "sh", "-c", command)

    def wait_until_healthy(self):
        """Wait until all members replicate, and check that each has the application's rows."""
        problems = self.servers.problems
        wait_until(
            lambda: not problems(), deadline=120, what="a healthy cluster", hint=lambda: str(problems()), every=0.5
        )
        self.servers.catch_up()
        assert [self.sql(ORDERS, name) for name in self.members] == ["3"] * len(self.members)

    def logs_in(self, member, user, password):
        address = self.members[member]["ansible_host"]
        try:
            pymysql.connect(host=address, user=user, password=password, ssl={"check_hostname": False}).close()
        except pymysql.err.OperationalError as error:
            assert error.args[0] in (1045, 3118), error
            return error.args[0] == 3118  # the account is locked, but the password is right
        return True

    def managed(self):
        """Return the cluster as its manager sees it."""
        status = self.hosts.run(self.cluster.control, "mysql-ha", "--json", "status", check=False)
        return json.loads(status)["clusters"]["orders"]

    def check_router(self):
        if self.is_group:
            self.hosts.run(self.cluster.backup, "mysql-ha-router-check", "orders")

    def manager_config(self):
        return self.hosts.run(self.cluster.control, "cat", "/etc/lossless-mysql-ha/manager.json")


def case(function):
    """Register the case of the playbook of this name."""
    CASES[function.__name__] = function
    return function


@case
def site(stage):
    assert stage.run("site").report["verdict"] == ("group_ok" if stage.is_group else "lossless")
    stage.sql("CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY)")
    stage.sql("INSERT INTO shop.orders VALUES (1), (2), (3)")
    stage.check_router()


@case
def status(stage):
    assert stage.run("status").report["topology"]["primary"] == stage.primary


@case
def switchover(stage):
    target = stage.secondary
    for name, status in (("a", "ENABLE"), ("b", "DISABLE")):
        stage.sql(f"CREATE EVENT shop.{name} ON SCHEDULE EVERY 1 DAY {status} DO DO 1")
    done = stage.run("switchover", mysql_ha_primary=target)
    wait_until(lambda: stage.sql(EVENTS).split() == ["ENABLED", "DISABLED"], deadline=10, what="events", hint=target)
    assert stage.primary == target and done.report["verdict"].startswith(f"{target} is primary")
    assert "Deploy" not in done.output
    stage.run("switchover")
    assert stage.primary != target


@case
def failover_drill(stage):
    for scenario in ("switchover", "primary_crash"):
        assert f"{scenario}: pass" in stage.run("failover_drill", drill_scenario=scenario).output
        stage.wait_until_healthy()


@case
def add_replica(stage):
    name, entry = stage.spare
    stage.members[name] = entry
    stage.run("add_replica", mysql_ha_new=name, mysql_ha_clone_bandwidth=200)
    assert name in stage.manager_config()


@case
def replace_server(stage):
    """Remove one of four members, and let it replace another, whose host is lost."""
    new = stage.secondary
    if stage.is_group:
        stage.run("site", mysql_ha_remove=new)
    else:
        entry = stage.members.pop(new)
        stage.run("site")
        stage.members[new] = entry
    Servers(stage.hosts, [stage.lab_name[new]]).wipe()
    old = next(name for name in stage.members if name != new and stage.sql("SELECT @@read_only", name) == "1")
    stage.hosts.container(stage.lab_name[old]).kill()
    stage.run("replace_server", mysql_ha_old=old, mysql_ha_new=new)
    del stage.members[old]
    assert new in stage.manager_config() and old not in stage.manager_config()
    assert sorted(stage.run("status").report["topology"]["servers"]) == sorted([*stage.members, *stage.witnesses])


@case
def backup(stage):
    stage.run("backup")
    host = stage.cluster.backup
    stage.hosts.run(host, "systemctl", "start", "lossless-mysql-ha-full@clone")
    assert stage.hosts.run(host, "find", "/var/lib/lossless-mysql-ha-backup/full", "-name", "manifest.json")


@case
def change_passwords(stage):
    old = stage.cluster.passwords
    stage.cluster.passwords = new = {key: f"{secrets.token_hex(12)}+aA1" for key in old}
    new["mysql_ha_drill_password"] = old["mysql_ha_drill_password"]
    stage.cluster.inventory["vars"].update(new)
    stage.run("change_passwords")
    stage.servers.catch_up()
    users = stage.sql(
        "SELECT User FROM mysql.user WHERE User REGEXP '^(lossless|mysql_innodb)_' AND Host = '%'"
    ).split()
    # This includes the accounts of the member that was replaced.
    assert sum(user[-1].isdigit() for user in users) == (8 if stage.is_group else 4) + len(stage.witnesses)
    for user in set(users) - {"lossless_drill"}:
        key = f"mysql_ha_{'replication' if user[-1].isdigit() else user.removeprefix('lossless_')}_password"
        for member in stage.members:
            assert stage.logs_in(member, user, new[key]) and not stage.logs_in(member, user, old[key]), (member, user)
    assert old["mysql_ha_manager_password"] not in stage.manager_config()
    stage.check_router()
    # A restarted member has to rejoin with the new passwords.
    killed = stage.secondary
    before = stage.shell(killed, STARTED)
    stage.shell(killed, "systemctl kill -s KILL mysql")
    wait_until(lambda: stage.shell(killed, STARTED) != before, deadline=60, what="mysqld restarts", hint=lambda: killed)


@case
def upgrade(stage):
    """The lab has no newer release, so the custom tasks only stop mysqld."""
    (stage.place / "restart.yml").write_text(RESTART)
    primary, before = stage.primary, {name: stage.shell(name, STARTED) for name in stage.members}
    done = stage.run("upgrade", mysql_ha_upgrade_tasks=str(stage.place / "restart.yml"))
    after = {name: stage.shell(name, STARTED) for name in stage.members}
    assert all(after[name] != before[name] for name in after) and max(after, key=lambda n: int(after[n])) == primary
    assert stage.primary != primary
    if stage.is_group:
        assert 0 < done.output.find("Upgrade to the latest release with apt") < done.output.find("Stop the old release")


@case
def rolling_restart(stage):
    """The drill of this name also reboots."""
    primary, before = stage.primary, {name: stage.shell(name, STARTED) for name in stage.members}
    stage.run("rolling_restart", mysql_ha_reboot=False)
    assert stage.primary != primary and all(stage.shell(name, STARTED) != before[name] for name in before)


@case
def rebuild(stage):
    member, flag = stage.secondary, "SET GLOBAL super_read_only"
    stage.sql(f"SET sql_log_bin = 0; {flag} = OFF; DELETE FROM shop.orders; {flag} = ON", member)
    assert stage.attempt("consistency").status
    advice = f"mysql_ha_rebuild={member}"
    wait_until(lambda: advice in stage.attempt("status").output, deadline=30, what="the warning", hint=lambda: member)
    stage.run("rebuild", mysql_ha_rebuild=member)
    assert stage.sql("SELECT COUNT(*) FROM lossless_ha.differing_table") == "0"


@case
def rotate_ca(stage):
    trusted = "cat /etc/lossless-mysql-ha/tls/ca.pem"
    old = stage.shell(stage.primary, trusted)
    for step in ("trust", "switch", "finish"):
        stage.run("rotate_ca", mysql_ha_ca_step=step)
    assert all(old not in stage.shell(name, trusted) for name in stage.members)
    stage.check_router()
    if stage.is_group or stage.witnesses:
        watched = [name for each in stage.managed()["members"].values() for name in each["certificates"]]
        assert any(name.startswith("Router " if stage.is_group else "witness orders-") for name in watched), watched
    stage.run("switchover")


def recover(stage, playbook, **subject):
    """Delete all rows, and restore them beside the live table."""
    # The target is given in whole seconds, and must lie between the last write and the mistake.
    time.sleep(2)
    moment = stage.sql("SELECT UTC_TIMESTAMP()")
    time.sleep(2)
    stage.sql("DELETE FROM shop.orders")
    stage.run(playbook, mysql_ha_restore_until=moment, **subject)
    assert stage.sql(ORDERS) == "0"


@case
def recover_table(stage):
    recover(stage, "recover_table", mysql_ha_restore_table="shop.orders")
    stage.run("recover_table", mysql_ha_restore_table="shop.orders", mysql_ha_recover_action="merge")
    assert stage.sql("SELECT COUNT(*) FROM mysql.user WHERE password_lifetime = 1") == "0"


@case
def point_in_time(stage):
    list_copies = (stage.cluster.backup, "ls", "/var/lib/lossless-mysql-ha-restored")
    assert stage.hosts.run(*list_copies)
    stage.run("point_in_time", mysql_ha_restore_state="absent")
    assert not stage.hosts.run(*list_copies)


@case
def recover_schema(stage):
    recover(stage, "recover_schema", mysql_ha_restore_schema="shop")
    stage.run("recover_schema", mysql_ha_restore_schema="shop", mysql_ha_recover_action="swap")


@case
def restore_verification(stage):
    stage.run("point_in_time", mysql_ha_restore_state="absent")
    assert "pass" in stage.run("restore_verification").output


@case
def consistency(stage):
    assert stage.run("consistency", mysql_ha_consistency_include="shop.orders").report["verdict"] == "pass"


@case
def consistency_service(stage):
    stage.run("consistency_service")
    assert "consistency" in stage.hosts.run(stage.cluster.control, "systemctl", "list-timers", "--all")


@case
def monitoring(stage):
    assert ("mysql-ha-keeper" in stage.run("monitoring").output) == (stage.topology != GROUP)


@case
def manager(stage):
    assert not any(playbooks.changed(stage.run("manager").output).values())
    assert stage.primary in stage.hosts.run(stage.cluster.control, "mysql-ha", "status", "orders", check=False)
    assert stage.managed()["primary"] == stage.primary


@case
def validate(stage):
    assert "The inventory is valid." in stage.run("validate").output


@case
def layout(stage):
    assert stage.run("layout").report["verdict"] == "sufficient"


@case
def haproxy(stage):
    assert not any(playbooks.changed(stage.run("haproxy").output).values())


@case
def router(stage):
    assert not any(playbooks.changed(stage.run("router").output).values())


@case
def cluster_drill(stage):
    assert "primary_hang: pass" in stage.run("cluster_drill", drill_scenario="primary_hang").report["verdict"]


@case
def recover_cluster(stage):
    for name in stage.members:
        stage.shell(name, "systemctl stop lossless-mysql-ha-group")
        stage.sql("STOP GROUP_REPLICATION", name)
    assert "zero loss proven" in stage.run("recover_cluster").output
    for name in stage.members:
        stage.shell(name, "systemctl start lossless-mysql-ha-group")


@case
def innodb_cluster(stage):
    """Bring back a member whose address has changed, and with it its server_id and its recovery account."""
    move(stage, stage.secondary)
    assert stage.run("innodb_cluster").report["verdict"] == "group_ok"


def move(stage, member):
    new = str(stage.hosts.lab.where.v4[120])
    stage.hosts.change_address(stage.lab_name[member], stage.members[member]["ansible_host"], new)
    stage.members[member]["ansible_host"] = new


@case
def failover(stage):
    stage.hosts.run(stage.cluster.control, "systemctl", "stop", MANAGER)
    old = stage.primary
    stage.hosts.kill(stage.lab_name[old])
    assert stage.run("failover").report["failover"]["zero_loss"] == "proven"
    stage.hosts.heal(stage.lab_name[old])
    stage.hosts.run(stage.cluster.control, "systemctl", "start", MANAGER)


@case
def rejoin(stage):
    """A replica that needs no rejoin is confirmed. One whose address has changed is brought back by site."""
    member = stage.secondary
    assert f"{member} replicates from" in stage.run("rejoin", mysql_ha_returning=member).output
    move(stage, member)
    assert stage.run("site").report["verdict"] == "lossless"


@case
def continue_alone(stage):
    """These hosts are in one city. The distance drills run it with two."""
    done = stage.attempt("continue_alone", mysql_ha_continue_in="Oslo", mysql_ha_decided_by="the test")
    assert done.status and "unknown_city" in done.output


@case
def move_city(stage):
    """The drills standby_region and last_server run this and the next three to their end."""
    done = stage.attempt("move_city", mysql_ha_to_city="one")
    assert done.status and "no_standby_city" in done.output


@case
def promote_standby(stage):
    done = stage.attempt("promote_standby", mysql_ha_to_city="one", mysql_ha_decided_by="the test")
    assert done.status and "no_standby_city" in done.output


@case
def rejoin_city(stage):
    done = stage.attempt("rejoin_city", mysql_ha_returning_city="Oslo")
    assert done.status and "Name the city" in done.output


@case
def last_server(stage):
    done = stage.attempt("last_server", mysql_ha_survivor="db9", mysql_ha_decided_by="the test")
    assert done.status and "unknown_primary" in done.output


@case
def support_bundle(stage):
    done = stage.attempt("support_bundle")
    assert not done.status and "could not be read: none" in done.output


@case
def uninstall(stage):
    """``test_uninstall.py`` runs it to its end."""
    done = stage.attempt("uninstall", "--check", mysql_ha_uninstall="orders")
    assert not done.status and "disable semi-sync" in done.output


@case
def migrate_back(stage):
    done = stage.attempt("migrate_back")
    assert done.status and "Use the inventory of migrate_in" in done.output


@case
def migrate_in(stage):
    """There is no source here. The drill migrate_in has one."""
    done = stage.attempt("migrate_in")
    assert done.status and "Set mysql_ha_source_host" in done.output


@case
def restore_cluster(stage):
    before = stage.servers.uuids()
    stage.run("restore_cluster", mysql_ha_restore_confirm="orders")
    assert not set(before.values()) & set(stage.servers.uuids().values())
    assert stage.sql(EVENTS).split() == ["ENABLED", "DISABLED"]


# Both inventories are refused. The drill migrate_to_cluster dissolves a group.
CASES["dissolve_cluster"] = None


@pytest.fixture(scope="class")
def stage(request, tmp_path_factory):
    assert sorted(CASES) == PLAYBOOKS, "every playbook needs a case"
    made = Stage(request.cls.layout, tmp_path_factory.mktemp(request.cls.layout))
    yield made
    made.cluster.remove()


class EveryPlaybook:
    @pytest.mark.parametrize("playbook", CASES)
    def test_playbook_works_or_refuses(self, stage, playbook):
        if playbook in REFUSED[stage.topology]:
            done = stage.attempt(playbook)
            check_refusal(stage.topology, playbook, done.status, done.output)
        else:
            CASES[playbook](stage)
        stage.wait_until_healthy()


class TestGroup(EveryPlaybook):
    layout = GROUP


class TestSemiSync(EveryPlaybook):
    layout = SEMI_SYNC


class TestWitnesses(EveryPlaybook):
    layout = WITNESSES
