"""One case of a distance drill: load and observers in the sites, one fault, and waits. Nothing is repaired here.

Servers are read with the mysql client on their own hosts, so also across a partition.
"""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from drills.core.checks import Check, check
from drills.distance import judge
from drills.errors import DrillError
from drills.judge import WAKE_MS
from drills.ledger import check_ledger
from drills.programs import checker, drill_common, single
from drills.recovery import ARCHIVES
from harness.errors import HarnessError
from harness.program import Program
from harness.progress import log_progress
from harness.servers import Servers
from harness.sites import Site, Sites
from harness.writer import Writer
from lab.errors import LabError

LOAD = {"connections": 3, "fresh_connections": 1, "pause_ms": 30, "read_timeout": 3.0}
"""Of each site."""
COMMITS = judge.LIMITS.acknowledgements
WRITES_WITHIN, WHOLE_WITHIN = 60.0, 300.0
_RECORD = "SELECT term, k, proof, reason, members FROM lossless_ha.term ORDER BY revision DESC LIMIT 1"
_SOURCE = (
    "SELECT SOURCE_UUID FROM performance_schema.replication_connection_status AS receiver"
    " JOIN performance_schema.replication_applier_status AS applier USING (CHANNEL_NAME)"
    " WHERE receiver.SERVICE_STATE = 'ON' AND applier.SERVICE_STATE = 'ON'"
)


class Stage:
    """The Unix times ``fault_at`` and ``cut_at`` are just before and after the fault's injection.

    :param stack: stops the programs.
    """

    def __init__(self, sites: Sites, directory: Path, stack: ExitStack) -> None:
        self.sites, self.directory, self._stack = sites, directory, stack
        self._hosts, self._access = sites.cluster.hosts, sites.cluster.access
        self.servers = Servers(self._hosts, [member.name for member in self._access.members])
        self.primary = self.servers.primary()
        self.uuids = self.servers.uuids()
        self.fault_at = self.cut_at = self.healed_at = 0.0
        self._fault = ("", "")
        self._writers: list[tuple[Site, Writer]] = []
        self._observers: dict[Site, Program] = {}

    # --- programs ----------------------------------------------------------------------------------------------------
    def start_clients(self, sites: Iterable[Site]) -> None:
        """Start the writers in turn, because each takes its run number from the rows that exist."""
        for site in sites:
            directory = self.directory / f"clients-{len(self._writers) + 1}-{site.name}"
            directory.mkdir()
            writer = self._stack.enter_context(self.sites.writer(site, LOAD, directory))
            self._writers.append((site, writer))
            writer.wait_elsewhere("", COMMITS, WRITES_WITHIN)

    def start_observer(self, site: Site) -> None:
        reach, directory = self._access, self.directory / f"observer-{site.name}"
        directory.mkdir()
        config = {
            "hosts": [
                {"name": m.name, "address": m.host, "port": m.replication_port, "write_port": reach.write_ports[m.name]}
                for m in reach.members
            ],
            "user": reach.writer.user,
            "password": reach.writer.password,
            "tls_ca": reach.ca,
            "interval_ms": 250,
            "deadline_ms": 200,
        }
        prefix = ("nice", "-n", "-10", *self._hosts.network_of(site.application_host))
        observer = self._observers[site] = Program("observer", directory, config, output="output", prefix=prefix)
        self._stack.callback(observer.stop)
        observer.start()

    def stop_clients(self, site: Site | None = None) -> None:
        for where, writer in self._writers:
            if site in (None, where):
                writer.program.stop()

    def logs(self, sites: Iterable[Site]) -> dict[str, list[dict[str, Any]]]:
        """Return the transactions that were acknowledged to each site's clients so far."""
        return {
            site.name: [line for where, writer in self._writers if where == site for line in writer.elsewhere("")]
            for site in sites
        }

    def samples(self, site: Site) -> tuple[Any, ...]:
        return tuple(single.read_samples(drill_common.read_json_lines(str(self._observers[site].lines_file))))

    # --- the fault ---------------------------------------------------------------------------------------------------
    def inject(self, site: Site, *, lost: bool) -> None:
        self._fault = (site.members[0], f"{self.sites.level}_{'lost' if lost else 'partitioned'}")
        log_progress(f"{self._fault[1]}: {site.name}, with {' and '.join(site.members)}; the primary is {self.primary}")
        self.fault_at = time.time()
        self._hosts.inject(*self._fault)
        self.cut_at = time.time()
        if lost:
            self.stop_clients(site)

    def heal(self) -> None:
        log_progress(f"healing {self._fault[1]}")
        self.healed_at = time.time()
        self._hosts.heal(*self._fault)

    # --- waiting -----------------------------------------------------------------------------------------------------
    def resumed(self, sites: list[Site], since: float) -> Check:
        """Wait for the clients of these sites to commit."""
        ends = time.monotonic() + WRITES_WITHIN
        while not (found := judge.resumed(self.logs(sites), since, COMMITS))["holds"] and time.monotonic() < ends:
            time.sleep(0.5)
        return found

    def eventually(self, name: str, problems: Callable[[], list[str]]) -> Check:
        """Return the check of that name once there are no problems, or when the time is up."""
        ends = time.monotonic() + WHOLE_WITHIN
        while True:
            try:
                found = problems()
            except (HarnessError, LabError) as error:
                found = [str(error)]
            if not found or time.monotonic() > ends:
                return check(name, found, f"{time.time() - self.healed_at:.0f} s after healing began")
            time.sleep(2.0)

    # --- the servers -------------------------------------------------------------------------------------------------
    def primary_among(self, sites: Iterable[Site]) -> str:
        return Servers(self._hosts, [name for site in sites for name in site.members]).primary()

    def record(self, server: str) -> judge.Record:
        ((term, k, proof, reason, members),) = self.servers.rows(server, _RECORD)
        # A record with witnesses has the key semi_sync instead.
        in_service = (member for member in json.loads(members) if not member.get("out"))
        counted = (member["name"] for member in in_service if member.get("semi_sync", member["acknowledges"]))
        return judge.Record(int(term), int(k), proof, reason, tuple(counted))

    def not_following(self) -> list[str]:
        primary = self.servers.primary()
        found = []
        for name in self.servers.names:
            if name == primary:
                continue
            if not self._follows(name, primary):
                found.append(f"{name} does not replicate from {primary}")
            elif errant := self.servers.missing(primary, self.servers.executed(name)):
                found.append(f"{name} has {errant}, which {primary} lacks")
        return found

    def _follows(self, name: str, primary: str) -> bool:
        return self._hosts.sql(name, _SOURCE) == self._hosts.sql(primary, "SELECT @@server_uuid")

    def not_whole(self) -> list[str]:
        return (
            self.not_following()
            or self.servers.problems()
            or judge.record_problems(self.record(self.servers.primary()), self.servers.names, self._access.k)
        )

    def only_in(self, site: Site, primary: str) -> str:
        """Return the GTIDs that the old primary's neighbor has applied, and that the new primary lacks."""
        neighbor = next(name for name in site.members if name != self.primary)
        return self.servers.missing(primary, self.servers.executed(neighbor))

    def archives(self, server: str) -> list[str]:
        """Return the GTID sets of the archives that were written on that host since the fault."""
        search = f"find {ARCHIVES} -name manifest.json -newermt @{self.fault_at:f} 2>/dev/null; true"
        paths = self._hosts.run(server, "sh", "-c", search).splitlines()
        return [json.loads(self._hosts.run(server, "cat", path))["found"] for path in paths]

    # --- the verdict -------------------------------------------------------------------------------------------------
    def finish(self, primary: str, *, old_primary_ran_on: bool) -> list[Check]:
        """Stop all programs, and evaluate their files.

        :raises DrillError: the primary's rows could not be read.
        """
        self.stop_clients()
        checks = []
        for site, observer in self._observers.items():
            observer.stop()
            checks += judge.observed(site.name, self.samples(site), self.fault_at, WAKE_MS if old_primary_ran_on else 0)
        # The check "rejoined" reports the others, for which the checker would wait in vain.
        names = [name for name in self.servers.names if name == primary or self._follows(name, primary)]
        for _site, writer in self._writers:
            checks += judge.rows(writer.program.directory.name, self._checked(writer, primary, names))
        return checks

    def _checked(self, writer: Writer, primary: str, names: list[str]) -> dict[str, Any]:
        try:
            return check_ledger(self._access, primary, writer, names)
        except (checker.CheckError, OSError) as error:
            raise DrillError(f"the rows could not be checked: {error}") from error
