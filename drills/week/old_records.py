"""Give the manager a long past, and a cooldown on the scale of the week."""

from __future__ import annotations

import json
import os
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.files import journal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import config, history
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.policy import Rules

from drills.errors import DrillError
from drills.week.samples import path_on
from harness import configuration
from harness.hosts import Hosts
from harness.manager import CONTROL_HOST, PROMOTED, UNIT, Manager

COUNT = 10_000
COOLDOWN = Rules.cooldown * 2 / (7 * 24)
"""The default, shortened like a week to two hours: about 7 s."""
DIRECTORY = "/var/lib/lossless-mysql-ha-manager/week"
"""Inside the unit's state directory. The lab's own history and journals are not touched."""
_STATE, _JOURNALS = "state", "journal"
_USER = "lossless-mysql-ha"
_DAY = 86400.0


def record_switchover(hosts: Hosts, manager: Manager) -> tuple[dict[str, Any], str]:
    """Switch over, and return the history entry and the journal, in whatever format the manager writes today."""
    entry = manager.switchover()
    if entry.get("outcome") != PROMOTED:
        raise DrillError(f"the switchover before the week failed: {entry}")
    entry = next(each for each in manager.history() if each["id"] == entry["id"])
    return entry, hosts.run(CONTROL_HOST, "cat", entry["journal"]) + "\n"


def write_copies(directory: Path, entry: Mapping[str, Any], text: str, now: float, count: int = COUNT) -> None:
    """Write copies of a history entry and its journal, spread over the year before yesterday."""
    place = journal.cluster_directory(_JOURNALS, entry["cluster"])
    (directory / place).mkdir(parents=True)
    (directory / _STATE).mkdir()
    with (directory / _STATE / history.FILE).open("w") as file:
        for number in range(count):
            at = now - _DAY - 365 * _DAY * (1 - number / count)
            run_id = f"{time.strftime('%Y%m%dT%H%M%S', time.gmtime(at))}.000Z-{number:08x}"
            name = f"{place}/{run_id}{journal.SUFFIX}"
            (directory / name).write_text(text.replace(entry["run_id"], run_id))
            os.utime(directory / name, (at, at))
            own = {"id": run_id, "run_id": run_id, "at": at, "ended_at": at + 1, "journal": f"{DIRECTORY}/{name}"}
            file.write(json.dumps({"what": "recovery", "values": {**entry, **own}}) + "\n")


@contextmanager
def installed(hosts: Hosts, entry: Mapping[str, Any], text: str) -> Iterator[None]:
    """Restart the manager on the copies, and after the block on its own files."""
    clusters = json.loads(hosts.run(CONTROL_HOST, "cat", config.PATH))["clusters"]
    values = {
        "state_directory": f"{DIRECTORY}/{_STATE}",
        "journal_directory": f"{DIRECTORY}/{_JOURNALS}",
        "clusters": [{**each, "cooldown": COOLDOWN} for each in clusters],
    }
    hosts.run(CONTROL_HOST, "rm", "-rf", DIRECTORY)
    write_copies(path_on(hosts, CONTROL_HOST, DIRECTORY), entry, text, time.time())
    hosts.run(CONTROL_HOST, "chown", "-R", f"{_USER}:{_USER}", DIRECTORY)
    # Otherwise the first failover's own sync might wait for all of them.
    hosts.run(CONTROL_HOST, "sync", "--file-system", DIRECTORY)
    try:
        with configuration.changed(hosts, [CONTROL_HOST], config.PATH, values, UNIT):
            yield
    finally:
        hosts.run(CONTROL_HOST, "rm", "-rf", DIRECTORY)
