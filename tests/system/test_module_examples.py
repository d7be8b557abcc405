# SPDX-License-Identifier: GPL-3.0-or-later
"""Every task of every module's EXAMPLES, from the installed package, in an order that makes a story.

They run as they stand, but for the names of hosts, addresses and transactions, which are the lab's.
"""

from __future__ import annotations

import re

import pytest
import yaml

from drills.backup.methods import Deployed
from harness import innodb_cluster, manager
from harness.backup_host import deploy
from harness.cluster import Cluster

from . import playbooks
from .test_own_playbook import OF_A_GROUP, shown

pytestmark = pytest.mark.long

EXAMPLES = {
    path.stem.removeprefix("mysql_"): re.search(r'^EXAMPLES = r"""(.*?)^"""', path.read_text(), re.M | re.S)[1]
    for path in playbooks.ROOT.glob("plugins/modules/mysql_*.py")
}
SOMEBODY = "3e11fa47-71ca-11e1-9e33-c80aa9429562"
CONTROL, BACKUP = "control1", "app1"
VARIABLES = {
    "vault_mysql_monitor_password": "{{ mysql_ha_monitor_password }}",
    "vault_mysql_replication_password": "{{ mysql_ha_replication_password }}",
    "server_id": 4711,
}


class Story:
    """In the beginning db1 is the primary."""

    def __init__(self, cluster, place):
        self.cluster, self.place, self.told = cluster, place, set()
        self.db1 = cluster.primary().name
        self.db2, self.db3 = (each.name for each in cluster.access.members if each.name != self.db1)
        self.network = cluster.access.address.rpartition(".")[0]
        self.words = {"db1": self.db1, "db2": self.db2, "db3": self.db3, "backup1": BACKUP}
        self.words |= {"errant.db1": f"errant['{self.db1}']", "ledger": cluster.access.cluster}
        self.words |= {"10.0.0": self.network, "192.0.2.30": str(cluster.hosts.lab.where.host(BACKUP))}

    def play(self, host, module, *numbers):
        """Those tasks of a module; none: all."""
        any_word = "|".join(map(re.escape, sorted(self.words, key=len, reverse=True)))
        text = re.sub(any_word, lambda found: self.words[found[0]], EXAMPLES[module])
        assert set(re.findall(r"(\d+\.\d+\.\d+)\.\d+", text)) <= {self.network}, "nobody outside the lab is asked"
        tasks = yaml.safe_load(text)
        numbers = numbers or range(len(tasks))
        self.told |= {(module, number) for number in numbers}
        chosen = [tasks[number] for number in numbers]
        return {"hosts": host, "gather_facts": False, "become": True, "vars": VARIABLES, "tasks": chosen}

    def cloned(self, member, *numbers):
        """The lab has no server to spare: a member stands in for the new one."""
        words = self.words
        self.words = {**words, "db3": member}
        out, back = self.play(CONTROL, "member", 0), self.play(CONTROL, "member", 1)
        self.words = {**words, "db3": self.cluster.primary().name, "db4": member}
        clone = self.play(CONTROL, "clone", *numbers)
        self.words = words
        return out, {**clone, "module_defaults": {"lossless.mysql_ha.mysql_clone": {"expendable": [member]}}}, back

    def run(self, *plays):
        playbooks.own(self.place, list(plays))

    def sql(self, host, statement):
        return self.cluster.hosts.sql(host, f"SET autocommit = 1; {statement}").strip()

    def shell(self, host, script):
        self.cluster.hosts.run(host, "sh", "-ec", script)


@pytest.fixture(scope="module")
def story(tmp_path_factory):
    cluster, place = Cluster.open(), tmp_path_factory.mktemp("own")
    playbooks.install(place)
    try:
        with manager.kept_out(cluster):
            yield Story(cluster, place)
    finally:
        cluster.mend()


def test_an_ordinary_day(story):
    db1, play = story.db1, story.play
    story.sql(db1, "CREATE DATABASE IF NOT EXISTS bank; CREATE TABLE IF NOT EXISTS bank.entry (id INT PRIMARY KEY)")
    story.shell(story.db3, "rm -rf /srv/copies; install -d -o mysql /srv/copies")
    story.run(
        *(play(db1, module) for module in ("account", "vip", "port_check")),
        *(play(CONTROL, module) for module in ("topology_info", "consistency", "member")),
        play(CONTROL, "clone", 3),
    )
    story.sql(db1, f"DROP USER lossless_repl_4711@'{story.network}.%'")
    story.shell(db1, f"ip address del {story.network}.101/24 dev eth0")
    story.shell(story.db3, "test -e /srv/copies/*/mysql.ibd; rm -r /srv/copies")


def test_rows_are_lost_and_come_back(story):
    db1, play = story.db1, story.play
    deploy(story.cluster.hosts)
    clone = Deployed(story.cluster, "clone")
    story.sql(db1, "CREATE DATABASE IF NOT EXISTS shop; DROP TABLE IF EXISTS shop.orders")
    story.sql(db1, "CREATE TABLE shop.orders (id INT PRIMARY KEY); INSERT INTO shop.orders VALUES (1), (2), (3)")
    key = "/etc/lossless-mysql-ha/backup.key"
    story.shell(BACKUP, f"umask 077; [ -e {key} ] || openssl rand -base64 32 >{key}; chown lossless-mysql-backup {key}")
    story.run(play(CONTROL, "backup"))
    # The other examples have no key.
    clone.start()
    clone.finish()
    story.sql(db1, "DELETE FROM shop.orders")
    story.words[f"{SOMEBODY}:4711"] = f"\"{{{{ hostvars['{BACKUP}'].searched.found[-1].gtid }}}}\""
    wanted = {"mysql_ha_restore_table": "shop.orders", "mysql_ha_restore_before": story.words[f"{SOMEBODY}:4711"][1:-1]}
    certificate = {
        "ansible.builtin.include_role": {"name": "lossless.mysql_ha.server", "tasks_from": "certificate"},
        "vars": {
            "server_certificate_directory": "/var/lib/lossless-mysql-ha-restored/tls",
            "server_certificate_group": "lossless-mysql-backup",
        },
    }
    story.run(
        play(BACKUP, "binlog_stream"),
        play(CONTROL, "restore"),
        {"import_playbook": "lossless.mysql_ha.recover_table", "vars": wanted},
        play(CONTROL, "restored_rows"),
        play(CONTROL, "restored_table"),
        {
            "import_playbook": "lossless.mysql_ha.recover_table",
            "vars": {**wanted, "mysql_ha_recover_action": "discard"},
        },
        {"import_playbook": "lossless.mysql_ha.point_in_time", "vars": {"mysql_ha_restore_state": "absent"}},
        {"hosts": BACKUP, "become": True, "tasks": [certificate]},
        play(CONTROL, "donor", 0),
        *story.cloned(story.db3, 2),
        play(CONTROL, "donor", 1),
    )
    assert story.sql(db1, "SELECT COUNT(*) FROM shop.orders") == "3"


def test_the_primary_changes_and_the_old_one_comes_back(story):
    db1, db2, play = story.db1, story.db2, story.play

    def errant():
        story.cluster.hosts.inject(db1, "errant_transaction")
        return str(story.cluster.look()[1].errant[db1])

    story.run(play(CONTROL, "failover", 0))
    assert story.cluster.primary().name == db2
    story.words |= dict.fromkeys((f"{SOMEBODY}:101", f"{SOMEBODY}:101-103"), errant())
    story.words["/var/log/mysql/binlog.index"] = story.sql(db1, "SELECT @@log_bin_index")
    story.shell(db1, "rm -rf /var/lib/lossless-mysql-ha/archive/*incident-2041")
    story.run(play(db1, "topology_info", 0), play(db1, "binlog_archive"), play(db1, "rejoin", 1))
    errant()
    story.run(play(CONTROL, "replication", 1, 0))
    story.cluster.hosts.kill(db2)
    story.run(play(CONTROL, "failover", 1))
    story.cluster.hosts.revive()
    story.run(play(db2, "rejoin", 0), play(CONTROL, "replication", 0), play(CONTROL, "failover", 0))
    story.run(*story.cloned(db1, 1, 0))
    assert story.cluster.primary().name == db2 and not story.cluster.look()[1].errant


def test_as_an_innodb_cluster_with_the_plays_of_its_roles(story):
    innodb_cluster.deploy()
    try:
        story.run(*shown(OF_A_GROUP), story.play(CONTROL, "cluster"), story.play(BACKUP, "router"))
    finally:
        innodb_cluster.dissolve()


def test_none_was_left_out(story):
    every = {(module, number) for module, text in EXAMPLES.items() for number in range(len(yaml.safe_load(text)))}
    assert story.told == every
