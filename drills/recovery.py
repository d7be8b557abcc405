"""After a run: archive the transactions that only one server has, then make every replica replicate again.

An in-process equivalent of playbooks/tasks/bring_back.yml.
"""

from __future__ import annotations

import dataclasses
import json
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.diagnose import LOSSLESS

from drills.errors import DrillError
from harness.cluster import Cluster
from harness.errors import HarnessError
from lab.errors import LabError

WITHIN = 150.0
_POLL_INTERVAL = 0.3
LIBRARY = "/usr/lib/lossless-mysql-ha"
ARCHIVES = "/var/lib/lossless-mysql-ha/archive"
_PROGRAM = """
import json, socket, sys, time
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.archive import Request, archive
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
asked = json.loads(sys.argv[1])
request = Request(GtidSet.parse(asked["gtids"]), index="/var/lib/mysql/binlog.index", directory=asked["directory"],
                  cluster=asked["cluster"])
print(archive(request, apply=True, now=time.time(), host=socket.gethostname()).path)
"""


@dataclass(frozen=True)
class Returned:
    """The rejoin result. ``errant`` and ``archives`` are by server; an archive is {path, manifest}.

    ``rewound``: the servers whose unacknowledged transactions were undone before they started.
    """

    primary: str
    primary_uuid: str
    errant: Mapping[str, str] = field(default_factory=dict)
    archives: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    rewound: frozenset[str] = frozenset()

    def of(self, server: str) -> dict[str, Any]:
        """Return how that server rejoined, in the format of the drill's document."""
        if server in self.errant:
            how = "archived and rewound" if server in self.rewound else "archived and cloned"
            return {"how": how, "errant": self.errant[server], "archive": self.archives.get(server)}
        return {"how": "auto-position", "errant": "", "archive": None}


def bring_back(cluster: Cluster, since: float) -> Returned:
    """Rejoin all servers.

    :param since: Unix time. Servers rewound after it belong to this run.
    :raises DrillError: the cluster is not lossless again within WITHIN seconds.
    """
    ends = time.monotonic() + WITHIN
    why = "no server responded"
    errant: dict[str, str] = {}
    paths: dict[str, str] = {}
    while time.monotonic() < ends:
        try:
            observation, diagnosis = cluster.observe()
            unreachable = sorted(set(observation.answers) - set(observation.states))
            if unreachable:
                why = f"{', '.join(unreachable)} did not respond"
            elif (
                diagnosis.verdict == LOSSLESS
                and not cluster.not_acknowledging(observation)
                and diagnosis.primary
                and cluster.reached(diagnosis.primary)
            ):
                rewound = _rejoined(cluster, diagnosis.primary, since, cloned=False)
                cloned = _rejoined(cluster, diagnosis.primary, since, cloned=True)
                for server, (removed, path) in (cloned | rewound).items():
                    if server in rewound or server not in paths:
                        errant[server], paths[server] = removed, path.partition(", ")[0]
                manifests = {server: _manifest(cluster, server, path) for server, path in paths.items()}
                return Returned(diagnosis.primary, diagnosis.primary_uuid, errant, manifests, frozenset(rewound))
            else:
                why = f"{diagnosis.verdict}: {'; '.join(diagnosis.reasons)}"
                cluster.restart_old_primaries(diagnosis)
                for server, gtids in diagnosis.errant.items():
                    errant[server] = str(gtids)
                    paths[server] = archive(cluster, server, str(gtids))
                cluster.converge(frozenset(diagnosis.errant))
        except (HaError, HarnessError, LabError) as error:
            # The server's rejoin service may be archiving the same transactions: retry.
            why = str(error)
        time.sleep(_POLL_INTERVAL)
    raise DrillError(f"the cluster is not lossless after {WITHIN:g} s: {why}")


def clone(cluster: Cluster, servers: Iterable[str], since: float, returned: Returned) -> Returned:
    """Clone servers that lack data although their GTID sets do not show it.

    Once all servers are back, each gets an errant transaction, so that it is archived and cloned like any other.
    """
    for server in servers:
        cluster.hosts.inject(server, "errant_transaction")
        then = bring_back(cluster, since)
        returned = dataclasses.replace(
            then,
            errant={**returned.errant, **then.errant},
            archives={**returned.archives, **then.archives},
            rewound=returned.rewound | then.rewound,
        )
    return returned


def _rejoined(cluster: Cluster, primary: str, since: float, *, cloned: bool) -> dict[str, tuple[str, str]]:
    """Return the removed GTIDs and the archive path of each server, from the primary's rejoin table."""
    ask = (
        "SELECT server_uuid, gtids, archive FROM lossless_ha.rejoin WHERE state = 'verified'"
        f" AND archive <> '' AND (detail LIKE 'cloned%') = {cloned} AND written_at >= FROM_UNIXTIME({since:f})"
    )
    rows = cluster.hosts.run(primary, "mysql", "-N", "-B", "-e", ask).splitlines()
    observation, _diagnosis = cluster.observe()
    found = {}
    for row in rows:
        uuid, gtids, path = row.split("\t")
        state = observation.by_uuid(uuid)
        if state is not None:
            found[state.name] = (gtids, path)
    return found


def archive(cluster: Cluster, server: str, gtids: str) -> str:
    """Archive these transactions from that server's binlog, and return the archive path on its host.

    :raises LabError: archiving failed.
    """
    asked = json.dumps({"gtids": gtids, "directory": ARCHIVES, "cluster": cluster.access.cluster})
    command = ("env", f"PYTHONPATH={LIBRARY}", "python3", "-c", _PROGRAM, asked)
    return cluster.hosts.run(server, *command).splitlines()[-1]


def _manifest(cluster: Cluster, server: str, path: str) -> dict[str, Any]:
    found: dict[str, Any] = json.loads(cluster.hosts.run(server, "cat", f"{path}/manifest.json"))
    found.pop("transactions", None)
    return {"path": path, "manifest": found}
