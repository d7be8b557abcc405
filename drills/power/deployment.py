"""Deploy what a case needs on the lab with journaled disks: servers with a keyring, a manager, and backups."""

from __future__ import annotations

import base64
import json
import secrets
from pathlib import Path
from typing import Any

from drills.errors import DrillError
from harness import innodb_cluster
from harness.archive import CONFIGURATION, Archive
from harness.backup_host import HOST
from harness.hosts import Hosts
from harness.playbooks import Playbooks
from harness.progress import log_progress
from lab import engine, startup
from lab import hosts as lab_hosts
from lab.config import Config, load

DISK, WITNESS, GROUP, MEMORY = CASES = ("disk", "witness", "innodb_cluster", "memory")
_NEVER = "2099-01-01 00:00:00"


def ensure(case: str, directory: Path, *, backups: bool) -> Playbooks:
    """Deploy the case unless the lab has it. A lab that a run has left damaged, or with another MySQL, is recreated.

    :raises DrillError: the lab has no journaled disks.
    """
    config = load()
    if not config.journaled:
        raise DrillError("this lab has no journaled disks; run: make drill SCENARIO=power_loss")
    client = engine.ensure()
    last = json.loads(_record(config).read_text()) if _record(config).exists() else {}
    last = last if last.get("container") in {each.id for each in lab_hosts.containers(client, config)} else {}
    # Before the hosts are started: a damaged one may never finish booting. A change to memory needs restarts.
    if last and (not last["intact"] or last["mysqld"] != str(config.mysqld) or case == MEMORY):
        log_progress("recreating the lab: the last run left it damaged, or had other servers")
        lab_hosts.down(client, config)
        last = {}
    startup.up(config)
    hosts, playbooks = Hosts(), Playbooks(directory, None, **_variables(config, case))
    if last.get("case") != case:
        record(hosts, "", intact=True)
        if case != GROUP and innodb_cluster.is_deployed(hosts):
            playbooks.run("dissolve_cluster")
        playbooks.run("site")
    if backups and not Archive(hosts, HOST).deployed():
        playbooks.run("backup")
    record(hosts, case, intact=True)
    return playbooks


def record(hosts: Hosts, case: str, *, intact: bool) -> None:
    """Store what the lab has, for the next run."""
    config = hosts.lab.config
    found = {"container": hosts.container(HOST).id, "case": case, "mysqld": str(config.mysqld), "intact": intact}
    _record(config).write_text(json.dumps(found))


def _record(config: Config) -> Path:
    return config.state / "deployment.json"


def _variables(config: Config, case: str) -> dict[str, Any]:
    key = config.state / "backup.key"
    if not key.exists():
        key.touch(mode=0o600)
        key.write_bytes(base64.b64encode(secrets.token_bytes(32)))
    group = {"mysql_ha_innodb_cluster": True, "mysql_ha_migrate": True}
    return {
        **(group if case == GROUP else {"mysql_ha_acknowledgement": case}),
        "mysql_ha_manager_hosts": "mysql_control",
        "mysql_ha_keyring": "file",
        "mysql_ha_backup_key": key.read_text(),
        "backup_key_file": f"{CONFIGURATION}/backup.key",
        "backup_fulls": [{"name": "clone", "on_calendar": _NEVER}],
        "backup_verification_on_calendar": _NEVER,
    }
