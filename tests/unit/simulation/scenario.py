# SPDX-License-Identifier: GPL-3.0-or-later
"""Scenarios: a layout and a list of faults, generated from a seed alone."""

from __future__ import annotations

import dataclasses
import math
import random

from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import NEVER, TO_REMAINING
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import DISK, WITNESS, Member
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.witness import DEFAULT_PORT as PORT

PRIMARY = "the primary"
"""A target that is resolved when the fault strikes."""

ROLES = {
    "semi-sync": {"acknowledges": True, "replication_delay": 0, "never_promote": False},
    "never_promote": {"acknowledges": True, "replication_delay": 0, "never_promote": True},
    "read replica": {"acknowledges": False, "replication_delay": 0, "never_promote": False},
    "delayed 5 s": {"acknowledges": False, "replication_delay": 5, "never_promote": False},
    "delayed 1 h": {"acknowledges": False, "replication_delay": 3600, "never_promote": False},
}
_ROLE_WEIGHTS = (14, 2, 2, 1, 1)
FAULTS = {
    "crash": 6,
    "power_off": 5,
    "hang": 2,
    "restart": 2,
    "isolate": 7,
    "cut_link": 4,
    "cut_replication": 2,
    "slow_receiver": 2,
    "slow_applier": 2,
    "kill_runs": 4,
    "switch_over": 4,
    "take_out": 1,
    "bring_back": 1,
    "change_role": 3,
    "change_k": 2,
    "add_member": 1,
    "remove_member": 1,
}
"""The weight of each kind of fault. ``faults.Faults`` has a method of the same name."""
_OPERATIONS = ("switch_over", "take_out", "bring_back", "change_role", "change_k", "add_member", "remove_member")
_LARGEST = 7


@dataclasses.dataclass(frozen=True)
class Fault:
    """A fault, or an operator's action.

    It strikes ``after`` seconds after the previous one or, with ``at_change``, in the middle of a run: at that
    statement or journal record, if one comes sooner. ``value``: a level, the other end of a link, a role or k.
    """

    kind: str
    target: str = PRIMARY
    value: str = ""
    lasts: float = 0.0
    after: float = 1.0
    at_change: int = 0

    def __str__(self) -> str:
        when = f"at change {self.at_change}, or " if self.at_change else ""
        what = " ".join(part for part in (self.kind, self.target, self.value and f"({self.value})") if part)
        return f"{when}after {self.after:g} s: {what}" + (f" for {self.lasts:g} s" if self.lasts else "")


@dataclasses.dataclass(frozen=True)
class Scenario:
    """``members``: the first is the primary. ``spares``: empty servers that are not in the inventory yet.

    ``acknowledgement``: if it is set, each database host has a sidecar witness, whether or not that is in use.
    """

    members: tuple[Member, ...]
    k: int
    faults: tuple[Fault, ...]
    spares: tuple[Member, ...] = ()
    lower_k: str = NEVER
    seed: int | None = None
    acknowledgement: str = ""

    @property
    def witnesses(self) -> list[str]:
        return [m.name for m in (*self.members, *self.spares) if m.witness]

    @property
    def has_lasting_faults(self) -> bool:
        return any(fault.lasts == math.inf for fault in self.faults)

    @property
    def control_hosts(self) -> dict[str, tuple[str, str]]:
        """Return the city and zone of each control host: one for each city, in the zone of its last member."""
        return {f"control-{m.city}": (m.city, m.zone) for m in self.members}

    @property
    def places(self) -> dict[str, tuple[str, str]]:
        return {**{m.name: (m.city, m.zone) for m in (*self.members, *self.spares)}, **self.control_hosts}

    def __str__(self) -> str:
        members = ", ".join(f"{m.name} {m.city}/{m.zone}{_role(m)}" for m in self.members)
        lines = [
            f"k={self.k}, lower_k={self.lower_k} {self.acknowledgement}: {members}",
            *(f"  {fault}" for fault in self.faults),
        ]
        return "\n".join(lines)


def _role(member: Member) -> str:
    if member.witness:
        return " (witness)"
    name = next(name for name, role in ROLES.items() if dataclasses.replace(member, **role) == member)
    return "" if name == "semi-sync" else f" ({name})"


def is_valid(members: tuple[Member, ...], k: int) -> bool:
    """Return whether an inventory is one that the documentation allows."""
    enough = k < sum(m.acknowledges for m in members) and sum(m.promotable for m in members) >= 2
    return enough and 3 <= len(members) <= _LARGEST


def written(places: str, k: int, *faults: Fault) -> Scenario:
    """Build a scenario of semi-sync members by hand. ``places``: city and zone of each, such as ``Ax Ay Bx``."""
    named = {f"db{number}": place for number, place in enumerate(places.split(), 1)}
    return Scenario(tuple(Member(name, name, city=city, zone=zone) for name, (city, zone) in named.items()), k, faults)


WITH_WITNESSES = 1_000_000
"""The first seed of the scenarios with witnesses."""
WITH_DISK_FAULTS = 2_000_000
"""The first seed of the scenarios with ``DISK_FAULTS``. Every fourth has witnesses."""
DISK_FAULTS = {
    "reset_replica": ("",),
    "shorten_relay_log": ("sanitized", "damaged"),
    "fill_disk": ("",),
    "lose_disk": ("",),
    "cut_one_way": ("to", "from"),
    "backlog": ("",),
}
"""Faults that make a member forget, or widen the gap between members, with their values."""
WITH_DEAD_ENDS = 3_000_000
"""The first seed of the scenarios that begin with one of ``DEAD_ENDS``."""
DEAD_ENDS = ("expire_binlogs", "lose_other_disks")
"""Faults after which only one server can be a source."""
WITH_STALLS = 4_000_000
"""The first seed of the scenarios with one of ``STALLS``. Every fourth has witnesses."""
STALLS = ("hang_disk", "hang_disk", "stop_keeper", "replace_primary")
"""Faults after which a live primary is replaced."""
WITH_FOREIGN_CLIENTS = 5_000_000
"""The first seed of the scenarios that begin with a client that acknowledges. Every fourth has witnesses."""
WITH_DAMAGE = 6_000_000
"""The first seed of the scenarios in which one server has a bad page. Every fourth has witnesses."""
WITH_INCIDENTS = 7_000_000
"""The first seed of the scenarios with up to three ``INCIDENTS``. Every fourth has witnesses."""
INCIDENTS = {
    "crash": 6,
    "power_off": 5,
    "empty_disk": 3,
    "stop_receiver": 2,
    "stop_keeper": 2,
    "reset_replica": 1,
    "restart": 2,
    "set_read_only": 1,
    "cut_replication": 1,
    "crash_sidecar": 1,
    "damage": 1,
    "take_out": 1,
    "interrupt_switchover": 2,
}
"""The weights of the faults that last until the playbook ``repair`` ends them, if it can."""
FAMILIES = range(0, WITH_INCIDENTS + 1, 1_000_000)
"""The first seed of each kind of history."""


def as_witness(member: Member) -> Member:
    return Member(member.name, member.host, PORT, PORT, member.zone, member.city, witness=True)


def generate(seed: int) -> Scenario:
    scenario = _generate(seed)
    if seed >= WITH_INCIDENTS:
        chance = random.Random(-seed)
        return _with_incidents(scenario if seed % 4 else _with_witnesses(scenario, chance), chance)
    if seed >= WITH_DAMAGE:
        chance = random.Random(-seed)
        return _with_damage(scenario if seed % 4 else _with_witnesses(scenario, chance), chance)
    if seed >= WITH_FOREIGN_CLIENTS:
        chance = random.Random(-seed)
        scenario = scenario if seed % 4 else _with_witnesses(scenario, chance)
        client = Fault("foreign_client", value=chance.choice(("", "0.1", "0.6", "1.6")), lasts=chance.choice((6, 25)))
        # No proof can know of a client before a heartbeat has reported it.
        first = dataclasses.replace(scenario.faults[0], after=chance.uniform(3, 5), at_change=0)
        return dataclasses.replace(scenario, faults=(client, first, *scenario.faults[1:3]))
    if seed >= WITH_STALLS:
        chance = random.Random(-seed)
        return _with_stall(scenario if seed % 4 else _with_witnesses(scenario, chance), chance)
    if seed >= WITH_DEAD_ENDS:
        chance = random.Random(-seed)
        scenario = scenario if seed % 4 else _with_witnesses(scenario, chance)
        first = Fault(chance.choice(DEAD_ENDS))
        others = [each for each in scenario.faults if each.kind not in (*_OPERATIONS, "change_acknowledgement")]
        return dataclasses.replace(scenario, faults=(first, *others[:2]))
    if seed >= WITH_DISK_FAULTS:
        chance = random.Random(-seed)
        return _with_disk_faults(scenario if seed % 4 else _with_witnesses(scenario, chance), chance)
    return scenario if seed < WITH_WITNESSES else _with_witnesses(scenario, random.Random(-seed))


def _with_incidents(scenario: Scenario, chance: random.Random) -> Scenario:
    """Replace the faults by lasting ones. Half of the scenarios have no manager."""
    faults = [Fault("kill_runs", "", lasts=math.inf, after=0.1)] * chance.randint(0, 1)
    for kind in chance.choices(list(INCIDENTS), list(INCIDENTS.values()), k=chance.randint(1, 3)):
        target = PRIMARY if chance.random() < 0.45 else chance.choice(scenario.members).name
        value = str(chance.randint(1, 25)) if kind == "interrupt_switchover" else "host" * (kind == "power_off")
        # Two lost copies may be all that a commit had.
        if not (kind in ("empty_disk", "damage") and any(each.kind in ("empty_disk", "damage") for each in faults)):
            faults.append(Fault(kind, target, value, math.inf, chance.choice((0.1, 1, 3, 8))))
    return dataclasses.replace(scenario, faults=tuple(faults))


def _with_damage(scenario: Scenario, chance: random.Random) -> Scenario:
    """Begin with damage, which is found at once or only later. Keep up to three faults, but no operator's action."""
    target = chance.choice((PRIMARY, *(m.name for m in scenario.members if not m.witness)))
    others = [each for each in scenario.faults if each.kind not in (*_OPERATIONS, "change_acknowledgement")]
    return dataclasses.replace(
        scenario, faults=(Fault("damage", target, lasts=chance.choice((0.1, 4, 20))), *others[:3])
    )


def _with_stall(scenario: Scenario, chance: random.Random) -> Scenario:
    """Keep up to three faults, and add a stall. It may end, or the next fault may strike, during the move."""
    kind, faults = chance.choice(STALLS), list(scenario.faults[:3])
    target = PRIMARY if chance.random() < 0.8 else chance.choice(scenario.members).name
    lasts, place = chance.choice((6, round(chance.uniform(9.5, 11), 2), 14, 25)), chance.randint(0, len(faults))
    if place < len(faults) and faults[place].at_change:
        faults[place] = dataclasses.replace(faults[place], after=12.0)
    faults.insert(place, Fault(kind, target, lasts=0.0 if kind == "replace_primary" else lasts))
    return dataclasses.replace(scenario, faults=tuple(faults))


def _with_disk_faults(scenario: Scenario, chance: random.Random) -> Scenario:
    """Keep up to two faults, and add some disk faults. Half begin with a replica that alone has the last commits."""
    names, faults = [m.name for m in scenario.members], list(scenario.faults[:2])
    for kind in chance.sample(list(DISK_FAULTS), chance.randint(1, 2)):
        like, lasts = chance.choice(scenario.faults), chance.choice((0.5, 3, 12, 25))
        fault = Fault(kind, chance.choice(names), chance.choice(DISK_FAULTS[kind]), lasts, like.after, like.at_change)
        faults.insert(chance.randint(0, len(faults)), fault)
    if chance.random() < 0.5:
        ahead, *behind = chance.sample(names[1:], len(names) - 1)
        kind = chance.choice(("reset_replica", "shorten_relay_log"))
        faults[:0] = [
            Fault("backlog", ahead, lasts=12),
            *(Fault("cut_link", PRIMARY, name, lasts=6, after=0.1) for name in behind[scenario.k - 1 :]),
            Fault("power_off", PRIMARY, "host", lasts=12, after=1.5),
            Fault(kind, ahead, chance.choice(DISK_FAULTS[kind]), lasts=0.5, after=chance.uniform(0.1, 2)),
        ]
    return dataclasses.replace(scenario, faults=tuple(faults))


def _with_witnesses(scenario: Scenario, chance: random.Random) -> Scenario:
    """Turn some servers into witnesses, or give all a sidecar, or both, and add their faults."""
    acknowledgement = chance.choice(("", "", WITNESS, WITNESS, DISK))
    members, spares = scenario.members, scenario.spares
    for member in members[1:] if not acknowledgement or chance.random() < 0.3 else ():
        changed = tuple(as_witness(m) if m is member else m for m in members)
        if chance.random() < 0.6 and is_valid(changed, scenario.k):
            members = changed
    spares = tuple(as_witness(m) if chance.random() < 0.5 else m for m in spares)
    faults = list(scenario.faults)
    for _each in range(chance.randint(0, 2) + (acknowledgement == DISK) if acknowledgement else 0):
        kind = chance.choice(("crash_sidecar", "change_acknowledgement"))
        like = chance.choice(scenario.faults)
        lasts = chance.choice((0.5, 3, 12)) if kind == "crash_sidecar" else 0.0
        fault = Fault(kind, chance.choice(members).name, "", lasts, like.after, like.at_change)
        faults.insert(chance.randint(0, len(faults)), fault)
    return dataclasses.replace(
        scenario, members=members, spares=spares, faults=tuple(faults), acknowledgement=acknowledgement
    )


def _generate(seed: int) -> Scenario:
    chance = random.Random(seed)
    size, cities = chance.choice((3, 3, 4, 4, 5, 5, 5, 6, 7)), "ABC"[: chance.choice((1, 1, 2, 3, 3))]
    while True:
        servers = tuple(_member(chance, number, cities) for number in range(1, size + 2))
        k = chance.choice((1, 1, 1, 2, 2, 2, 3, 4))
        # A layout in which no failover can leave k replicas is valid, but shows little.
        tight = k + 2 > sum(m.acknowledges for m in servers[:-1]) and chance.random() < 0.8
        if servers[0].promotable and is_valid(servers[:-1], k) and not tight:
            break
    layout = Scenario(servers[:-1], k, (), servers[-1:], TO_REMAINING if chance.random() < 0.2 else NEVER, seed)
    return dataclasses.replace(layout, faults=tuple(_fault(chance, layout) for _each in range(chance.randint(1, 6))))


def _member(chance: random.Random, number: int, cities: str) -> Member:
    (role,) = chance.choices(list(ROLES.values()), _ROLE_WEIGHTS)
    place = {"city": chance.choice(cities), "zone": chance.choice("xyz")}
    return Member(f"db{number}", f"db{number}", priority=chance.choice((100, 100, 200)), **place, **role)


def _fault(chance: random.Random, layout: Scenario) -> Fault:
    (kind,) = chance.choices(list(FAULTS), list(FAULTS.values()))
    names = [m.name for m in layout.members]
    target = PRIMARY if chance.random() < 0.55 and kind not in _OPERATIONS else chance.choice(names)
    values = {
        "power_off": ("host", "host", "zone", "city"),
        "isolate": ("host", "zone", "city"),
        "cut_link": (*names, *layout.control_hosts),
        "kill_runs": ("", *layout.control_hosts),
        "change_role": (*ROLES, "semi-sync", "read replica"),
        "change_k": ("1", "2", "3"),
    }
    lasts = 0.0 if kind in (*_OPERATIONS, "restart") else chance.choice((0.5, 1.5, 3, 6, 6, 12, 12, 25))
    during_a_run = chance.random() < (0.9 if kind == "kill_runs" else 0.35)
    return Fault(
        kind,
        "" if kind in ("kill_runs", "change_k", "add_member") else target,
        chance.choice(values.get(kind, ("",))),
        lasts,
        5.0 if during_a_run else round(chance.choice((0.1, 1, 3, 8)) * chance.uniform(0.3, 1.5), 2),
        chance.randint(1, chance.choice((8, 30))) if during_a_run else 0,
    )
