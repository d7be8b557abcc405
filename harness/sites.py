"""A cluster that spans zones or cities, each with servers, a manager and clients behind their own HAProxy."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import ServerState

from harness.access import Endpoint
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.manager import PROMOTED, Manager
from harness.writer import Writer
from lab import distance, geography
from lab.distance.links import NONE


@dataclass(frozen=True)
class Site:
    """A zone or city: its members by inventory name, and its first manager and application hosts."""

    name: str
    members: tuple[str, ...]
    manager_host: str
    application_host: str


class Sites:
    """The sites of a lab with a named layout. ``level``: zone or city."""

    def __init__(self, cluster: Cluster, level: str) -> None:
        self.cluster, self.level = cluster, level
        self._lab = cluster.hosts.lab
        places = geography.load(self._lab.config, self._lab.where)
        members: dict[str, list[str]] = {}
        for member in cluster.access.members:
            members.setdefault(places.place_of(member.name, level), []).append(member.name)

        def first(kind: str, beside: str) -> str:
            return next(host for host in places.neighbors(beside, level) if host.startswith(kind))

        self.all = tuple(
            Site(name, tuple(names), first("control", names[0]), first("app", names[0]))
            for name, names in members.items()
        )
        self.managers = Manager.all_of(cluster)

    def of(self, member: str) -> Site:
        return next(site for site in self.all if member in site.members)

    def others(self, site: Site) -> list[Site]:
        return [other for other in self.all if other != site]

    # --- distance ----------------------------------------------------------------------------------------------------
    @contextmanager
    def distance(self, links: str) -> Iterator[None]:
        """Apply these links for a while, then the earlier ones again."""
        before = distance.current(self._lab.config)
        distance.apply(self._lab.config, self._lab.where, links)
        try:
            yield
        finally:
            distance.apply(self._lab.config, self._lab.where, before)

    def links(self, round_trip_ms: float, impairment: str = "") -> str:
        """Return the notation for this round trip between all sites. ``impairment``: ``/JITTER/LOSS``."""
        places = "zones" if self.level == geography.ZONE else "cities"
        return f"{places}={round_trip_ms:g}ms{impairment}" if round_trip_ms else NONE

    def round_trip_ms(self, one: Site, other: Site) -> float:
        address = str(self._lab.where.host(other.members[0]))
        return distance.round_trip_ms(self.cluster.hosts.container(one.members[0]), address)

    # --- managers ----------------------------------------------------------------------------------------------------
    def ready(self) -> ServerState:
        """Return the primary once all managers are ready, after a switchover if it was alone in its site."""
        primary = self._all_ready()
        if len(self.of(primary.name).members) == 1:
            self.switch_over(primary.name, max(self.all, key=lambda site: len(site.members)).members[0])
            self.cluster.repair()
            primary = self._all_ready()
        return primary

    def _all_ready(self) -> ServerState:
        primary = self.cluster.primary()
        for manager in self.managers.values():
            manager.ready(primary.name)
        return primary

    def switch_over(self, primary: str, target: str) -> None:
        """Request a switchover from the manager in the primary's site.

        :raises HarnessError: it was refused or failed.
        """
        done = self.managers[self.of(primary).manager_host].switchover(target)
        if done.get("outcome") != PROMOTED:
            raise HarnessError(f"no switchover to {target}: {done.get('refusal') or done.get('message') or done}")

    def known(self) -> dict[str, list[str]]:
        """Return the IDs in each manager's history."""
        return {host: [entry["id"] for entry in manager.history()] for host, manager in self.managers.items()}

    def promotions(self, known: Mapping[str, Sequence[str]]) -> list[tuple[str, dict[str, Any]]]:
        """Return the host and the history entry of each later promotion by the managers in ``known``."""
        found = [(host, entry) for host, ids in known.items() for entry in self.managers[host].since(ids)]
        return [(host, entry) for host, entry in found if entry["outcome"] == PROMOTED]

    # --- clients -----------------------------------------------------------------------------------------------------
    def endpoint(self, site: Site) -> Endpoint:
        """Return the writer endpoint of the site's HAProxy."""
        return Endpoint(str(self._lab.where.host(site.application_host)), self.cluster.access.write_endpoint.port)

    def writer(
        self, site: Site, load: Mapping[str, Any], directory: Path | None = None, script: Path | None = None
    ) -> Writer:
        prefix = ("nice", "-n", "-5", *self.cluster.hosts.network_of(site.application_host))
        return Writer(
            self.cluster.access, directory, prefix=prefix, load=load, script=script, endpoint=self.endpoint(site)
        )
