"""Minor upgrades under load: with the playbook, and with apt alone, which is unaware of primaries and replicas."""

from __future__ import annotations

import itertools
import subprocess
import time
from collections.abc import Mapping
from pathlib import Path

from drills.errors import DrillError
from drills.unattended.events import Event
from drills.unattended.stage import Stage
from harness.access import environment
from harness.paths import WORK
from lab import ansible_core, hosts, installation, packages

NAME = "upgrade"
OWN_TASKS = Path(__file__).with_name("next_release.yml")
_PLAYBOOK_SECONDS = 1200
_numbers = itertools.count(int(time.time()))
_APT = ("env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "install", "-y", "--only-upgrade", "mysql-server")


def _offer(stage: Stage) -> None:
    """Publish a new package release on every host."""
    number = next(_numbers)

    def one(name: str) -> None:
        target = stage.cluster.hosts.container(name)
        packages.offer(target, packages.newer(target, number, hosts.execute), hosts.execute)

    stage.each(one, [stage.primary, *stage.replicas])


def by_playbook(stage: Stage) -> None:
    """Upgrade to the new package release, or to the next installation configured for the lab."""
    command = [ansible_core.program("ansible-playbook"), "lossless.mysql_ha.upgrade"]
    if stage.cluster.hosts.lab.config.next_mysqld:
        command += ["-e", f"mysql_ha_upgrade_tasks={OWN_TASKS} next_release={installation.NEXT}{installation.WRITABLE}"]
    else:
        _offer(stage)
    done = subprocess.run(
        command, check=False, capture_output=True, text=True, timeout=_PLAYBOOK_SECONDS, env=environment()
    )
    (WORK / "upgrade.log").write_text(done.stdout + done.stderr)
    if done.returncode:
        raise DrillError(f"the playbook failed ({done.returncode}): {(done.stdout + done.stderr)[-800:]}")
    stage.over()


def by_apt(stage: Stage) -> None:
    """Override the holds, and upgrade the primary first, without waiting between hosts."""
    _offer(stage)
    for name in (stage.primary, *stage.replicas):
        stage.run(name, "apt-get", "update")
        held = stage.cluster.hosts.run(name, "apt-mark", "showhold").split()
        if "mysql-server" not in held:
            raise DrillError(f"mysql-server is not held on {name}; run the playbook site")
        stage.run(name, "apt-mark", "unhold", *held)
        stage.run(name, *_APT)
        stage.run(name, "apt-mark", "hold", *held)
    stage.over()


UPGRADES: Mapping[str, Event] = {
    "by_playbook": Event("the playbook upgrade takes the cluster to a new release", by_playbook, longest_pause=30.0),
    "by_apt": Event(
        "apt upgrades the primary, and then one replica after the other, by itself", by_apt, longest_pause=60.0
    ),
}
