"""The declaration of a drill: the lab that it needs, and what it accepts. Pure."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from lab import config, layouts, reference

NOTHING, HOSTS, CLUSTER, MANAGER = "venv", "lab-up", "deployed", "managed"
"""What a drill needs, as the make target that provides it."""
MAIN, ROUTED, FIVE_SERVERS = "main", "routed", "replicas"
GROUP_CASE = "innodb_cluster"
"""A case of this name converts the lab by itself."""

_DEFAULTS = {
    FIVE_SERVERS: {"LAB_DB_HOSTS": "5"},
    config.PRODUCTION_COMPANION: {"LAB_MYSQLD": "8.0", "LAB_NEXT_MYSQLD": "8.4"},
}


@dataclass(frozen=True)
class Options:
    """The command line of one run."""

    name: str
    seed: int
    cases: Sequence[str] = ()
    mutant: str = ""
    rounds: int = 1
    repeat: int = 1
    commits: int = 0
    megabytes: int = 0
    delay: int = 0
    minutes: float = 0.0
    run_seed: int | None = None
    round_seed: int | None = None
    driver: str = ""
    load: str = ""
    gate: bool = False


@dataclass(frozen=True)
class Drill:
    """A drill. ``run`` returns the exit status.

    :param feature: its row in the table of the release check.
    :param layout: the main lab, a companion, or a layout of ``lab/layouts.py``.
    :param options: the further fields of ``Options`` that it uses, with their defaults.
    :param extra_cases: the cases that run only if they are named.
    :param haproxy: its semi-sync cluster needs HAProxy.
    :param packaged: it needs the distribution's packages of MySQL or of Router.
    """

    name: str
    description: str
    feature: str
    run: Callable[[Options], int]
    cases: Collection[str] = ()
    mutants: Collection[str] = ()
    needs: str = MANAGER
    layout: str = MAIN
    options: Mapping[str, Any] = field(default_factory=dict)
    extra_cases: Sequence[str] = ()
    haproxy: bool = False
    packaged: bool = False

    def needs_distribution(self, cases: Sequence[str]) -> bool:
        return self.packaged or GROUP_CASE in cases

    def prerequisite(self, cases: Sequence[str]) -> str:
        return HOSTS if GROUP_CASE in cases[:1] and self.needs != NOTHING else self.needs

    def environment(self, given: Mapping[str, str], cases: Sequence[str] = ()) -> dict[str, str]:
        """Return the environment that selects this drill's lab. A routed lab that the caller has chosen is used."""
        chosen = {**_DEFAULTS.get(self.layout, {}), **{name: value for name, value in given.items() if value}}
        if self.haproxy and GROUP_CASE not in cases:
            chosen.setdefault("LAB_HAPROXY", "yes")
        if self.needs_distribution(cases):
            chosen["LAB_PLATFORM"] = reference.DISTRIBUTION
        is_named_and_routed = "LAB_NAME" in chosen and chosen.get("LAB_ROUTED", "").lower() == "yes"
        if self.layout in layouts.LAYOUTS:
            chosen |= {"LAB_LAYOUT": self.layout, "LAB_COMPANION": layouts.LAYOUTS[self.layout].companion}
        elif self.layout in (ROUTED, FIVE_SERVERS):
            # make selects the routed companion for LAB_ROUTED=yes.
            if not is_named_and_routed and chosen.get("LAB_COMPANION", ROUTED) == ROUTED:
                chosen["LAB_COMPANION"] = self.layout
        elif self.layout != MAIN:
            chosen["LAB_COMPANION"] = self.layout
        return {**chosen, "ANSIBLE_INVENTORY": str(config.load(chosen).inventory)}
