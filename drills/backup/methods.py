"""Full backups under load with each method that the lab can install: take, kill at a random time, take again.

They run on the lab's backup host, as installed by the role ``backup``.
"""

from __future__ import annotations

import json
import random
import time

from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.manifest import PROOFS
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet

from drills.backup import judge
from drills.backup.drill_options import DrillOptions, Outcome
from drills.core.checks import Check
from harness.backup_host import HOST, schedules
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.progress import log_progress
from lab.errors import LabError

LISTS_ALL = "lists_everything"
MUTANTS = (LISTS_ALL,)
_DIRECTORY = "/var/lib/lossless-mysql-ha-backup"
_LIBRARY = "/usr/lib/lossless-mysql-ha"
_PACKAGE = "ansible_collections.lossless.mysql_ha.plugins.module_utils.backup"
_WITHIN, _OWNERSHIP_TRANSFER_WITHIN = 600.0, 20.0
_LIST = """
import json, sys
from {package} import repository_reader
from {package}.repository import Repository
found = repository_reader.read(Repository.open(sys.argv[1])).fulls
print(json.dumps([[full.name, full.problem, str(full.manifest.gtids)] for full in found]))
"""
_INTACT = """
import hashlib, json, pathlib, sys
for manifest in pathlib.Path(sys.argv[1]).glob("full/*/manifest.json"):
    files = [(manifest.parent / each["path"], each["sha256"]) for each in json.loads(manifest.read_text())["files"]]
    if all(path.exists() and hashlib.sha256(path.read_bytes()).hexdigest() == digest for path, digest in files):
        print(manifest.parent.name)
"""


class Deployed:
    """Full backups of one method, taken by the role's systemd unit on the backup host."""

    def __init__(self, cluster: Cluster, method: str) -> None:
        self._hosts = cluster.hosts
        self.method = method
        self._unit = f"lossless-mysql-ha-full@{method}"

    def start(self) -> None:
        self._hosts.run(HOST, "systemctl", "start", "--no-block", self._unit)

    def kill(self) -> None:
        """Kill the unit and all its processes, like a power failure."""
        # The kill fails if the unit has already ended.
        self._hosts.run(HOST, "systemctl", "kill", "--signal=KILL", self._unit, check=False)
        self._end()

    def finish(self) -> None:
        if self._end() != "success":
            journal = self._hosts.run(HOST, "journalctl", "-n", "5", "-o", "cat", "-u", self._unit)
            raise HarnessError(f"the {self.method} backup failed: {journal}")

    def _end(self) -> str:
        ends = time.monotonic() + _WITHIN
        while time.monotonic() < ends:
            # The order of the properties differs between releases of systemd.
            shown = self._hosts.run(HOST, "systemctl", "show", "--property=ActiveState,Result", self._unit)
            unit = dict(line.split("=", 1) for line in shown.splitlines())
            if unit["ActiveState"] in ("inactive", "failed"):
                return unit["Result"]
            time.sleep(0.2)
        raise HarnessError(f"{self._unit} did not finish in time")

    def run_python(self, script: str) -> str:
        return self._hosts.run(HOST, "env", f"PYTHONPATH={_LIBRARY}", "python3", "-c", script, _DIRECTORY)

    def listed(self, mutant: str = "") -> dict[str, GtidSet]:
        """Return the GTIDs of each complete backup by name, as the catalogue reads them."""
        if mutant == LISTS_ALL:
            return dict.fromkeys(self.directories(), GtidSet())
        found = json.loads(self.run_python(_LIST.format(package=_PACKAGE)))
        return {name: GtidSet.parse(gtids) for name, problem, gtids in found if not problem}

    def intact(self) -> list[str]:
        """Return the backups whose files all match their manifest, whether or not they are listed yet."""
        return self.run_python(_INTACT).split()

    def directories(self) -> list[str]:
        """Return the backup directories, complete or not."""
        names = self._hosts.run(HOST, "ls", f"{_DIRECTORY}/full").split()
        return [name for name in names if name[0].isdigit() and not name.endswith(PROOFS)]


def deployed(cluster: Cluster) -> list[Deployed]:
    return [Deployed(cluster, each["name"]) for each in schedules(cluster.hosts)]


def newly_listed(host: Deployed, known: set[str]) -> dict[str, GtidSet]:
    """Return the newly listed backups. The ownership transfer takes a second or two."""
    ends = time.monotonic() + _OWNERSHIP_TRANSFER_WITHIN
    while True:
        found = {name: gtids for name, gtids in host.listed().items() if name not in known}
        if found or time.monotonic() > ends:
            return found
        time.sleep(0.5)


def _one(cluster: Cluster, host: Deployed, chance: random.Random, mutant: str) -> list[Check]:
    before = set(host.listed())
    wanted = cluster.primary().executed
    began = time.monotonic()
    host.start()
    host.finish()
    took = time.monotonic() - began
    first = newly_listed(host, before)
    known = before | set(first)
    while True:
        moment = took * chance.uniform(0.1, 0.8)
        host.start()
        time.sleep(moment)
        host.kill()
        completed = set(host.intact()) - known
        if not completed:
            break
        # This backup was faster than the first and completed before the kill.
        took, known = moment, known | completed
    interrupted = set(host.listed(mutant)) - known
    host.start()
    host.finish()
    last = newly_listed(host, known)
    log_progress(f"{host.method}: killed after {moment:.1f} s, and taken again")
    return [
        judge.listed(host.method, len(first), len(interrupted), len(last)),
        judge.cleared(host.method, sorted(set(host.directories()) - set(host.listed()))),
        judge.complete(str(wanted - next(iter(first.values()), GtidSet()))),
    ]


def each(cluster: Cluster, options: DrillOptions) -> Outcome:
    """Run the drill for each method in turn."""
    chance, checks, done = random.Random(options.seed), [], []
    for host in deployed(cluster):
        try:
            checks += _one(cluster, host, chance, options.mutant)
        except (HarnessError, LabError) as error:
            checks.append(judge.listed(host.method, 0, 0, 0, str(error)))
        done.append(host.method)
    return checks, {"methods": done}
