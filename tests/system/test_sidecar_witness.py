# SPDX-License-Identifier: GPL-3.0-or-later
"""Sidecars that are left behind. To miss a failover takes five servers with k=2: LAB_DB_HOSTS=5."""

from __future__ import annotations

import contextlib
import subprocess
import time

import pytest

from drills.ledger import check_ledger
from drills.read_replicas.stage import eventually
from drills.unattended.judge import rows
from drills.witness.cases import HEALTHY_WITHIN
from drills.witness.run import LOAD
from drills.witness.stage import Options, Stage
from harness import keeper, witnesses
from harness.cluster import Cluster
from harness.hosts import KILLED
from harness.playbooks import Playbooks
from harness.servers import DATA
from harness.writer import Writer
from lab.config import CHECKOUT, load

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]


def miss_a_failover(stage):
    """One sidecar alone receives the primary's last transactions, and is down during the failover. Return its host."""
    late, *others = stage.databases

    def only_there():
        observation = stage.cluster.observe()[0]
        return stage.witness(observation, late).received - observation.states[stage.first.name].executed

    with contextlib.ExitStack() as until_promoted:
        with stage.replicas_cut_off(), contextlib.ExitStack() as until_crash:
            for name in others:
                until_crash.enter_context(stage.witness_down(name))
            assert eventually(only_there, bool, 30)
            until_promoted.enter_context(stage.witness_down(late))
            stage.inject(KILLED, stage.first.name)
        stage.wait_for_failover(stage.first.server_uuid, HEALTHY_WITHIN)
    return late


def test_manager_archives_the_errant_transactions_of_a_sidecar(tmp_path):
    if len(load().db_names) < 5:
        pytest.skip("needs five servers: LAB_DB_HOSTS=5")
    subprocess.run(["make", "managed"], cwd=CHECKOUT, check=True)
    deployment = witnesses.deployed(Cluster.open(), witnesses.SIDECAR, tmp_path, mysql_ha_wait_for_replica_count=2)
    with deployment as (cluster, playbooks):
        writer = Writer(cluster.access, tmp_path, load=LOAD)
        stage = Stage(cluster, writer, playbooks, witnesses.SIDECAR, Options(0, 0, ""))
        stage.manager.ready(stage.first.name)
        with writer:
            stage.write(50)
            late = miss_a_failover(stage)
            assert late in [member.name for member in cluster.observe()[1].term.acknowledgers]
            stage.heal(KILLED, stage.first.name)
            stage.wait_until_healthy(HEALTHY_WITHIN)
        assert stage.run(late, "find", f"{witnesses.DIRECTORY}/archive", "-type", "f")
        assert rows(check_ledger(cluster.access, stage.primary, writer))["holds"]


def test_site_removes_a_sidecar_that_has_outlived_the_data_of_its_server(tmp_path):
    subprocess.run(["make", "managed"], cwd=CHECKOUT, check=True)
    with witnesses.deployed(Cluster.open(), witnesses.SIDECAR, tmp_path) as (cluster, playbooks):
        stage = Stage(cluster, Writer(cluster.access, tmp_path), playbooks, witnesses.SIDECAR, Options(0, 0, ""))
        emptied, began = stage.databases[0], time.time()
        stage.run(emptied, "sh", "-c", f"systemctl stop mysql && find {DATA} -mindepth 1 -delete")
        Playbooks(tmp_path, None, mysql_ha_manager_hosts="mysql_control").run("site")
        journal = keeper.lines(stage.run(stage.first.name, *keeper.command(began)))
        assert not [line.text for line in journal if "is not a registered semi-sync replica" in line.text]
        record = Cluster.open().observe()[1].term
        assert emptied in [member.name for member in record.acknowledgers] and not record.has_witnesses


def test_sidecar_that_was_cut_off_while_its_server_became_a_read_replica_does_not_acknowledge(tmp_path):
    subprocess.run(["make", "managed"], cwd=CHECKOUT, check=True)
    with witnesses.deployed(Cluster.open(), witnesses.SIDECAR, tmp_path) as (cluster, playbooks):
        stage = Stage(cluster, Writer(cluster.access, tmp_path), playbooks, witnesses.SIDECAR, Options(0, 0, ""))
        changed, began = stage.databases[0], time.time()
        chain = "add chain inet sidecar out { type filter hook output priority 0; }"
        rule = 'add rule inet sidecar out meta skuid "lossless-witness" oifname != "lo" drop'
        stage.run(changed, "nft", f"add table inet sidecar; {chain}; {rule}")
        try:
            playbooks.run("site", mysql_ha_acknowledges=f"{{{{ inventory_hostname != '{changed}' }}}}")
        finally:
            stage.run(changed, "nft", "delete table inet sidecar")

        def sidecar_log():
            return stage.run(changed, "journalctl", "--unit", witnesses.UNIT, "--since", f"@{int(began)}")

        assert "no longer registers" in eventually(sidecar_log, lambda log: "no longer registers" in log, 60)
        assert [member.name for member in cluster.observe()[1].term.read_replicas] == [changed]

        playbooks.run("site")
        assert cluster.observe()[0].states[changed].semi_sync.by_sidecar
        journal = keeper.lines(stage.run(stage.first.name, *keeper.command(began)))
        assert not [line.text for line in journal if "is not a registered semi-sync replica" in line.text]
