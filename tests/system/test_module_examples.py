# SPDX-License-Identifier: GPL-3.0-or-later
"""Every task in the modules' EXAMPLES, run from the installed collection as one continuous scenario.

The tasks run unchanged, except that host names, addresses and GTIDs are replaced with the lab's.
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
from .test_own_playbook import INNODB_CLUSTER_READMES, documented_plays

pytestmark = pytest.mark.long

EXAMPLES = {
    path.stem.removeprefix("mysql_"): re.search(r'^EXAMPLES = r"""(.*?)^"""', path.read_text(), re.M | re.S)[1]
    for path in playbooks.ROOT.glob("plugins/modules/mysql_*.py")
}
EXAMPLE_UUID = "3e11fa47-71ca-11e1-9e33-c80aa9429562"
CONTROL, BACKUP = "control1", "app1"
VARIABLES = {
    "vault_mysql_monitor_password": "{{ mysql_ha_monitor_password }}",
    "vault_mysql_replication_password": "{{ mysql_ha_replication_password }}",
    "server_id": 4711,
}


class ExampleRunner:
    """Runs example tasks on the lab. Initially db1 is the primary."""

    def __init__(self, cluster, place):
        self.cluster, self.place, self.covered = cluster, place, set()
        self.db1 = cluster.primary().name
        self.db2, self.db3 = (each.name for each in cluster.access.members if each.name != self.db1)
        self.network = cluster.access.address.rpartition(".")[0]
        self.substitutions = {"db1": self.db1, "db2": self.db2, "db3": self.db3, "backup1": BACKUP}
        self.substitutions |= {"errant.db1": f"errant['{self.db1}']", "ledger": cluster.access.cluster}
        self.substitutions |= {"10.0.0": self.network, "192.0.2.30": str(cluster.hosts.lab.where.host(BACKUP))}

    def play(self, host, module, *numbers):
        """Return a play with the given example tasks of a module; all of them by default."""
        pattern = "|".join(map(re.escape, sorted(self.substitutions, key=len, reverse=True)))
        text = re.sub(pattern, lambda found: self.substitutions[found[0]], EXAMPLES[module])
        assert set(re.findall(r"(\d+\.\d+\.\d+)\.\d+", text)) <= {self.network}, "an address is outside the lab"
        tasks = yaml.safe_load(text)
        numbers = numbers or range(len(tasks))
        self.covered |= {(module, number) for number in numbers}
        chosen = [tasks[number] for number in numbers]
        return {"hosts": host, "gather_facts": False, "become": True, "vars": VARIABLES, "tasks": chosen}

    def cloned(self, member, *numbers):
        """Return the plays that remove, clone and re-add a member, since the lab has no spare server."""
        substitutions = self.substitutions
        self.substitutions = {**substitutions, "db3": member}
        out, back = self.play(CONTROL, "member", 0), self.play(CONTROL, "member", 1)
        self.substitutions = {**substitutions, "db3": self.cluster.primary().name, "db4": member}
        clone = self.play(CONTROL, "clone", *numbers)
        self.substitutions = substitutions
        return out, {**clone, "module_defaults": {"lossless.mysql_ha.mysql_clone": {"expendable": [member]}}}, back

    def run(self, *plays):
        playbooks.run_user_playbook(self.place, list(plays))

    def sql(self, host, statement):
        return self.cluster.hosts.sql(host, f"SET autocommit = 1; {statement}").strip()

    def shell(self, host, script):
        self.cluster.hosts.run(host, "sh", "-ec", script)


@pytest.fixture(scope="module")
def runner(tmp_path_factory):
    cluster, place = Cluster.open(), tmp_path_factory.mktemp("own")
    playbooks.install(place)
    try:
        with manager.manager_paused(cluster):
            yield ExampleRunner(cluster, place)
    finally:
        cluster.repair()


def test_routine_operation_examples(runner):
    db1, play = runner.db1, runner.play
    runner.sql(db1, "CREATE DATABASE IF NOT EXISTS bank; CREATE TABLE IF NOT EXISTS bank.entry (id INT PRIMARY KEY)")
    runner.shell(runner.db3, "rm -rf /srv/copies; install -d -o mysql /srv/copies")
    runner.run(
        *(play(db1, module) for module in ("account", "vip", "keeper_check", "upgrade_info")),
        *(play(db1, module) for module in ("support_info", "uninstall", "witness_rows")),
        *(play(CONTROL, module) for module in ("topology_info", "layout_info", "consistency", "member")),
        play(CONTROL, "clone", 3),
    )
    runner.sql(db1, f"DROP USER lossless_repl_4711@'{runner.network}.%'")
    runner.shell(db1, f"ip address del {runner.network}.101/24 dev eth0")
    runner.shell(runner.db3, "test -e /srv/copies/*/mysql.ibd; rm -r /srv/copies")


def test_host_examples(runner):
    runner.run(*(runner.play(runner.db1, f"host_{each}") for each in ("info", "files", "library", "holds")))
    runner.shell(runner.db1, "test -s /etc/example/client.cnf; rm -r /etc/example")


def test_backup_and_table_recovery_examples(runner):
    db1, play = runner.db1, runner.play
    deploy(runner.cluster.hosts)
    clone = Deployed(runner.cluster, "clone")
    runner.sql(db1, "CREATE DATABASE IF NOT EXISTS shop; DROP TABLE IF EXISTS shop.orders")
    runner.sql(db1, "CREATE TABLE shop.orders (id INT PRIMARY KEY); INSERT INTO shop.orders VALUES (1), (2), (3)")
    key = "/etc/lossless-mysql-ha/backup.key"
    runner.shell(BACKUP, f"umask 077; [ -e {key} ] || openssl rand -base64 32 >{key}")
    runner.run(play(BACKUP, "backup_unit"), play(BACKUP, "backup_key"), play(CONTROL, "backup"))
    # The other examples have no key.
    clone.start()
    clone.finish()
    held = str(runner.cluster.primary().executed)
    runner.sql(db1, "DELETE FROM shop.orders")
    runner.substitutions[f"{EXAMPLE_UUID}:4711"] = f"\"{{{{ hostvars['{BACKUP}'].searched.found[-1].gtid }}}}\""
    restore_vars = {
        "mysql_ha_restore_table": "shop.orders",
        "mysql_ha_restore_before": runner.substitutions[f"{EXAMPLE_UUID}:4711"][1:-1],
    }
    certificate = {
        "ansible.builtin.include_role": {"name": "lossless.mysql_ha.server", "tasks_from": "certificate"},
        "vars": {
            "server_certificate_directory": "/var/lib/lossless-mysql-ha-restored/tls",
            "server_certificate_group": "lossless-mysql-backup",
        },
    }
    prepared = {"last_transaction": {"gtids": held}}
    runner.run(
        play(BACKUP, "binlog_stream"),
        {**play(BACKUP, "archived_transactions"), "vars": {"prepared": prepared}},
        {"hosts": BACKUP, "tasks": [{"ansible.builtin.assert": {"that": "part.transactions > 0"}}]},
        play(CONTROL, "restore"),
        play("mysql", "restore_member"),
        play(CONTROL, "restore_cluster"),
        {"import_playbook": "lossless.mysql_ha.recover_table", "vars": restore_vars},
        play(CONTROL, "restored_rows"),
        play(CONTROL, "restored_table"),
        {
            "import_playbook": "lossless.mysql_ha.recover_table",
            "vars": {**restore_vars, "mysql_ha_recover_action": "discard"},
        },
        {"import_playbook": "lossless.mysql_ha.point_in_time", "vars": {"mysql_ha_restore_state": "absent"}},
        {"hosts": BACKUP, "become": True, "tasks": [certificate]},
        play(CONTROL, "donor", 0),
        *runner.cloned(runner.db3, 2),
        play(CONTROL, "donor", 1),
    )
    assert runner.sql(db1, "SELECT COUNT(*) FROM shop.orders") == "3"


def test_failover_and_rejoin_examples(runner):
    db1, db2, play = runner.db1, runner.db2, runner.play

    def errant():
        runner.cluster.hosts.inject(db1, "errant_transaction")
        return str(runner.cluster.observe()[1].errant[db1])

    runner.run(play(CONTROL, "failover", 0))
    assert runner.cluster.primary().name == db2
    runner.substitutions |= dict.fromkeys((f"{EXAMPLE_UUID}:101", f"{EXAMPLE_UUID}:101-103"), errant())
    runner.substitutions["/var/log/mysql/binlog.index"] = runner.sql(db1, "SELECT @@log_bin_index")
    runner.shell(db1, "rm -rf /var/lib/lossless-mysql-ha/archive/*incident-2041")
    runner.run(play(db1, "topology_info", 0), play(db1, "binlog_archive"), play(db1, "rejoin", 1))
    errant()
    runner.run(play(CONTROL, "replication", 1, 0))
    runner.cluster.hosts.kill(db2)
    runner.run(play(CONTROL, "failover", 1))
    runner.cluster.hosts.revive()
    runner.run(play(db2, "rejoin", 0), play(CONTROL, "replication", 0), play(CONTROL, "failover", 0))
    runner.run(*runner.cloned(db1, 1, 0))
    assert runner.cluster.primary().name == db2 and not runner.cluster.observe()[1].errant


def test_innodb_cluster_examples_and_role_plays(runner):
    innodb_cluster.deploy()
    try:
        runner.run(
            *documented_plays(INNODB_CLUSTER_READMES), runner.play(CONTROL, "cluster"), runner.play(BACKUP, "router")
        )
    finally:
        innodb_cluster.dissolve()


def test_every_example_was_run(runner):
    every = {(module, number) for module, text in EXAMPLES.items() for number in range(len(yaml.safe_load(text)))}
    # That example needs a server outside the cluster. The drill migrate_in has one.
    assert runner.covered == every - {("migration", 0)}
