# SPDX-License-Identifier: GPL-3.0-or-later
"""The command of docs/uninstall.md. The lab is deployed again afterwards."""

import re

import pytest

from harness.cluster import Cluster
from harness.playbooks import Playbooks
from lab.process import wait_until

pytestmark = [pytest.mark.lab, pytest.mark.long]

COUNT = "SELECT COUNT(*) FROM kept.t"
LEFT = (
    "(systemctl list-units --plain; ps -eo args; nft list tables) | grep 'lossless.mysql.ha' | grep -v 'grep\\|slice'"
)


def test_the_servers_go_on_without_the_collection(tmp_path):
    cluster, playbooks = Cluster.open(), Playbooks(tmp_path)
    cluster.repair()
    hosts, primary, names = cluster.hosts, cluster.primary().name, [m.name for m in cluster.access.members]
    hosts.sql(primary, "CREATE DATABASE kept; CREATE TABLE kept.t (id INT PRIMARY KEY); INSERT INTO kept.t VALUES (1)")
    assert playbooks.attempt("uninstall", mysql_ha_uninstall="another").status
    playbooks.variables["mysql_ha_uninstall"] = cluster.access.cluster
    assert "zz-server.cnf" in playbooks.run("uninstall", "--check").output
    assert cluster.observe()[1].verdict == "lossless"
    pids = [hosts.run(name, "pgrep", "-x", "mysqld") for name in names]

    replica = next(name for name in names if name != primary)
    assert playbooks.attempt(
        "uninstall", kill_when=lambda: hosts.run(replica, "find", "/etc/mysql", "-name", "zz-server.cnf")
    ).killed
    playbooks.run("uninstall")
    assert not re.search(r"changed=[1-9]", playbooks.run("uninstall").output)

    assert [hosts.run(name, "pgrep", "-x", "mysqld") for name in names] == pids
    assert {hosts.run(name, "sh", "-c", LEFT, check=False) for name in hosts.names} == {""}
    for name in (primary, *(name for name in names if name != primary)):
        hosts.run(name, "systemctl", "restart", "mysql")
    hosts.sql(primary, "INSERT INTO kept.t VALUES (2)")
    for name in names:
        wait_until(lambda name=name: hosts.sql(name, COUNT) == "2", deadline=60, what="the second row", hint=name)
        assert hosts.sql(name, "SELECT @@read_only, @@log_bin").split() == [str(int(name != primary)), "1"]
        assert not hosts.sql(
            name, "SHOW DATABASES LIKE 'lossless%'; SELECT 1 FROM mysql.user WHERE User = 'lossless_admin'"
        )
        hosts.run(name, "sh", "-c", "rm /etc/mysql/*/zz-server.cnf /etc/systemd/system/mysql.service.d/server.conf")

    hosts.sql(primary, "DROP DATABASE kept")
    Playbooks(tmp_path).run("site", mysql_ha_restart_primary=True)
    assert cluster.primary().name == primary
