# SPDX-License-Identifier: BSD-2-Clause
"""The manager's configuration: one private JSON file, validated completely before any of it is used.

``docs/manager.md`` lists every key. Passwords are in the file itself, or in private files that it names.
"""

from __future__ import annotations

import dataclasses
import datetime
import os
import re
import urllib.parse
from typing import Any, Mapping, Optional

from .. import detection
from ..detection import DEFAULT_WRITE_STALL, SHORTEST_WRITE_STALL
from ..failover.effects import ReplicationLogin
from ..failover.plan import NEVER, TO_REMAINING, Request
from ..flow_control.backlog import DEFAULT_LIMIT
from ..server.session import Login
from ..server.state import ACKNOWLEDGEMENTS, DELAYED, WITHDRAWN, Member
from ..services.config_file import MEMBER_OPTIONAL, MEMBER_REQUIRED, NUMBER, Document, KeyPath, Kind, read_private
from ..topology.places import fold
from . import hook_template, verdict
from .access import Https, parse_https, parse_tokens
from .backup_hosts import BackupHost, registered
from .policy import FAILED, PROMOTED, REFUSED, Rules, Window
from .readiness import WAKE_AFTER
from .verdict import PartitionThreshold, Timing

PATH = "/etc/lossless-mysql-ha/manager.json"
STATE_DIRECTORY = "/var/lib/lossless-mysql-ha/manager"
JOURNAL_DIRECTORY = "/var/lib/lossless-mysql-ha/journal"
AUTOMATIC, APPROVE = "automatic", "approve"
"""The values of ``other_city``: whether a failover that leaves the primary's city needs an operator."""

_NEXT_STEP = "Correct the variables of the manager role and run it again. A running manager keeps its old settings."
_CREATE_HINT = "Run the manager role, which writes this file."


@dataclasses.dataclass(frozen=True)
class Hook:
    """A hook that runs before or after a recovery.

    It has either ``run`` (a program and its arguments, no shell) or ``url`` (JSON by POST, or mail). ``docs/events.md``
    describes the other values.
    """

    name: str
    run: tuple[str, ...] = ()
    url: str = dataclasses.field(default="", repr=False)
    timeout: float = 10.0
    must_succeed: bool = False
    headers: Mapping[str, str] = dataclasses.field(default_factory=dict, repr=False, hash=False)
    body: Mapping[str, Any] = dataclasses.field(default_factory=dict, repr=False, hash=False)
    secret: str = dataclasses.field(default="", repr=False)
    ca: str = ""
    attempts: int = 1
    outcomes: tuple[str, ...] = ()


@dataclasses.dataclass(frozen=True)
class ClusterConfig:
    """The configuration of one cluster.

    ``never``: members that are never promoted. ``preferred_zone``: the zone whose members are elected first.
    ``wake_after``: seconds of write outage before the status becomes CRITICAL. ``survey_every``: seconds between two
    full checks (``full_check.py``); 0 disables them. ``layout``: what only the layout planner reads.
    ``throttle_lag``: the replication lag above which the throttle route tells batch jobs to wait.
    ``max_write_stall``: seconds for which clients may be unable to commit before the primary is replaced; 0 is off.
    """

    name: str
    members: tuple[Member, ...]
    login: Login
    replication: ReplicationLogin
    timing: Timing = Timing()
    rules: Rules = Rules()
    cut: PartitionThreshold = PartitionThreshold()
    lower_k: str = NEVER
    acknowledgement: str = "disk"
    never: tuple[str, ...] = ()
    preferred_zone: str = ""
    before: tuple[Hook, ...] = ()
    after: tuple[Hook, ...] = ()
    stall_timeout: float = 10.0
    block_budget: float = 2.0
    effect_deadline: float = 1.5
    wake_after: float = WAKE_AFTER
    survey_every: float = 300.0
    backups: Optional[BackupHost] = None
    innodb_cluster: bool = False
    other_city: str = AUTOMATIC
    layout: Mapping[str, Any] = dataclasses.field(default_factory=dict, hash=False)
    switchover_timeout: float = Request.switchover_timeout
    warm_up_timeout: float = Request.warm_up_timeout
    max_failover_lag: float = DEFAULT_LIMIT
    throttle_lag: float = 1.0
    max_write_stall: float = DEFAULT_WRITE_STALL

    def electable(self, primary: str) -> set[str]:
        """Return the members that an automatic failover from this one may promote."""
        cities = {m.city for m in self.members if m.name == primary or self.other_city != APPROVE}
        return {m.name for m in self.members if m.promotable and m.name not in self.never and m.city in cities}

    @property
    def candidates(self) -> tuple[Member, ...]:
        """Return the members, with raised priorities for those in the preferred zone."""
        if not self.preferred_zone:
            return self.members
        above = max(m.priority for m in self.members) - min(m.priority for m in self.members) + 1
        return tuple(
            dataclasses.replace(m, priority=m.priority + above) if fold(m.zone) == fold(self.preferred_zone) else m
            for m in self.members
        )


@dataclasses.dataclass(frozen=True)
class Config:
    """The whole configuration.

    ``token`` and the named ``tokens`` authorize changes; without any, TCP is read-only. ``listen_socket``: the path of
    a Unix socket, or empty.
    """

    clusters: tuple[ClusterConfig, ...]
    listen_address: str = "127.0.0.1"
    listen_port: int = 8306
    listen_socket: str = "/run/lossless-mysql-ha-manager/manager.sock"
    token: str = dataclasses.field(default="", repr=False)
    state_directory: str = STATE_DIRECTORY
    journal_directory: str = JOURNAL_DIRECTORY
    dry_run: bool = False
    recoveries_at_once: int = 4
    tick: float = 0.5
    tokens: Mapping[str, str] = dataclasses.field(default_factory=dict, repr=False)
    https: Optional[Https] = None

    def cluster(self, name: str) -> Optional[ClusterConfig]:
        return next((c for c in self.clusters if c.name == name), None)


_TOP_REQUIRED: Mapping[str, Kind] = {"clusters": list}
_TOP_OPTIONAL: Mapping[str, tuple[Kind, Any]] = {
    "tick": (NUMBER, Timing.tick),
    "listen_address": (str, "127.0.0.1"),
    "listen_port": (int, 8306),
    "listen_socket": (str, "/run/lossless-mysql-ha-manager/manager.sock"),
    "token": (str, ""),
    "token_file": (str, ""),
    "tokens": (dict, {}),
    "https": (dict, {}),
    "state_directory": (str, STATE_DIRECTORY),
    "journal_directory": (str, JOURNAL_DIRECTORY),
    "dry_run": (bool, False),
    "recoveries_at_once": (int, 4),
}
_CLUSTER_REQUIRED: Mapping[str, Kind] = {"name": str, "members": list, "user": str, "replication": dict}
_CLUSTER_OPTIONAL: Mapping[str, tuple[Kind, Any]] = {
    "password": (str, ""),
    "password_file": (str, ""),
    "ca": (str, ""),
    "acknowledgement": (str, "disk"),
    "automatic": (bool, True),
    "rejoin": (bool, True),
    "dry_run": (bool, False),
    "thresholds": (dict, {}),
    "cooldown": (NUMBER, Rules.cooldown),
    "lower_k": (str, NEVER),
    "preferred_zone": (str, ""),
    "other_city": (str, AUTOMATIC),
    "maintenance": (list, []),
    "hooks": (dict, {}),
    "replication_cut": (dict, {}),
    "stall_timeout": (NUMBER, 10.0),
    "block_budget": (NUMBER, 2.0),
    "switchover_timeout": (NUMBER, ClusterConfig.switchover_timeout),
    "warm_up_timeout": (NUMBER, ClusterConfig.warm_up_timeout),
    "max_failover_lag": (NUMBER, ClusterConfig.max_failover_lag),
    "throttle_lag": (NUMBER, ClusterConfig.throttle_lag),
    "failure_timeout": (NUMBER, detection.DEFAULT_TIMEOUT),
    "max_write_stall": (NUMBER, ClusterConfig.max_write_stall),
    "effect_deadline": (NUMBER, 1.5),
    "wake_after": (NUMBER, WAKE_AFTER),
    "survey_every": (NUMBER, 300.0),
    "backups": (dict, {}),
    "innodb_cluster": (bool, False),
    "layout": (dict, {}),
}
_LAYOUT: Mapping[str, tuple[Kind, Any]] = {
    "acknowledgements": (int, 0),
    "managers": (list, None),
    "round_trips": (list, []),
}
_LOCATION: Mapping[str, tuple[Kind, Any]] = dict.fromkeys(("host", "zone", "city"), (str, ""))
_MEMBER_OPTIONAL: Mapping[str, tuple[Kind, Any]] = {**MEMBER_OPTIONAL, "never": (bool, False), "witness": (bool, False)}
_REPLICATION_OPTIONAL: Mapping[str, tuple[Kind, Any]] = {
    "user_prefix": (str, "lossless_repl_"),
    "password": (str, ""),
    "password_file": (str, ""),
    "ca": (str, "/etc/lossless-mysql-ha/tls/ca.pem"),
    "heartbeat_period": (NUMBER, 0.5),
}
_THRESHOLDS: Mapping[str, tuple[Kind, Any]] = {
    field.name: (NUMBER, field.default) for field in dataclasses.fields(Timing) if field.name != "tick"
}
_CUT: Mapping[str, tuple[Kind, Any]] = {"act": (bool, True), "after": (NUMBER, PartitionThreshold.after)}
_HOOKS: Mapping[str, tuple[Kind, Any]] = {"before": (list, []), "after": (list, [])}
_HOOK_REQUIRED: Mapping[str, Kind] = {"name": str}
_HOOK_OPTIONAL: Mapping[str, tuple[Kind, Any]] = {
    "run": (list, []),
    "url": (str, ""),
    "timeout": (NUMBER, 10.0),
    "must_succeed": (bool, False),
    "headers": (dict, {}),
    "body": (dict, {}),
    "secret": (str, ""),
    "ca": (str, ""),
    "attempts": (int, 1),
    "outcomes": (list, []),
}
_BACKUPS_REQUIRED: Mapping[str, Kind] = {"url": str}
_BACKUPS_OPTIONAL: Mapping[str, tuple[Kind, Any]] = {"token": (str, ""), "token_file": (str, ""), "ca": (str, "")}
_WINDOW_REQUIRED: Mapping[str, Kind] = {"reason": str, "from": str, "until": str}
_WINDOW_OPTIONAL: Mapping[str, tuple[Kind, Any]] = {"days": (list, [])}
_DAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")


def load(path: str, *, strict: bool = False) -> Config:
    """Read and validate the configuration file and the password files that it names.

    A cluster without the key ``backups`` gets the backup host that the playbooks registered.

    :param strict: also refuse control characters. That is for a new file; one of an earlier release may have them.
    :raises HaError: ``config_unreadable``, ``config_not_private``, or ``config_invalid`` with the line number.
    """
    found = parse(read_private(path, _CREATE_HINT), path, strict=strict)
    clusters = tuple(
        dataclasses.replace(cluster, backups=cluster.backups or registered(os.path.dirname(path), cluster.name))
        for cluster in found.clusters
    )
    return dataclasses.replace(found, clusters=clusters)


def parse(text: str, path: str = PATH, *, strict: bool = True) -> Config:
    """Parse the configuration text. Raises the same errors as ``load``; none of them quotes a secret."""
    document = Document(text, path, _NEXT_STEP)
    if strict:
        _refuse_control_characters(document, (), document.data)
    top = document.fields(document.data, (), _TOP_REQUIRED, _TOP_OPTIONAL)
    if not top["clusters"]:
        raise document.invalid(("clusters",), "clusters is empty: there is nothing to monitor")
    if not 1 <= top["listen_port"] <= 65535:
        raise document.invalid(("listen_port",), "listen_port must be between 1 and 65535")
    if top["recoveries_at_once"] < 1:
        raise document.invalid(("recoveries_at_once",), "recoveries_at_once must be at least 1")
    # All clusters are polled together, as often as the shortest failure timeout needs.
    polls = detection.derive(min(_failure_timeout(document, *each) for each in enumerate(top["clusters"])))
    top = {**top, "tick": document.data.get("tick", polls.tick)}
    clusters: list[ClusterConfig] = []
    for number, entry in enumerate(top["clusters"]):
        place = ("clusters", number)
        cluster = _cluster(document, place, entry, top, polls)
        if cluster.name in [other.name for other in clusters]:
            raise document.invalid((*place, "name"), f"the cluster {cluster.name!r} is listed twice")
        clusters.append(cluster)
    token = _secret(document, (), top, "token")
    return Config(
        clusters=tuple(clusters),
        listen_address=top["listen_address"],
        listen_port=top["listen_port"],
        listen_socket=top["listen_socket"],
        token=token,
        tokens=parse_tokens(document, top["tokens"], token),
        https=parse_https(document, top),
        state_directory=top["state_directory"],
        journal_directory=top["journal_directory"],
        dry_run=top["dry_run"],
        recoveries_at_once=top["recoveries_at_once"],
        tick=float(top["tick"]),
    )


def _refuse_control_characters(document: Document, place: KeyPath, value: Any) -> None:
    """Refuse control characters in values that are printed to terminals and logs, and NUL in the other strings.

    A hook could not start with NUL in an argument. The keys ``body``, ``headers`` and ``tokens`` are not checked.
    """
    if isinstance(value, (dict, list)):
        for key, entry in value.items() if isinstance(value, dict) else enumerate(value):
            if key not in ("body", "headers", "tokens"):
                _refuse_control_characters(document, (*place, key), entry)
    elif isinstance(value, str):
        # Line breaks pass: stored files have them where YAML's block notation was used.
        is_printed = place[-1] in ("name", "host", "zone", "city", "reason", "user", "url")
        if re.search(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f]" if is_printed else r"\x00", value):
            raise document.invalid(place, "the value has a control character; remove it")


def _failure_timeout(document: Document, number: int, entry: Any) -> float:
    place = ("clusters", number)
    timeout = float(document.fields(entry, place, _CLUSTER_REQUIRED, _CLUSTER_OPTIONAL)["failure_timeout"])
    if not detection.is_valid(timeout):
        raise document.invalid((*place, "failure_timeout"), f"failure_timeout must be {detection.TIMEOUT_RANGE}")
    return timeout


def _with_derived(values: Mapping[str, Any], polls: detection.Detection) -> dict[str, Any]:
    """Add what ``failure_timeout`` implies to a cluster's keys. Explicit values win."""
    own = detection.derive(values["failure_timeout"])
    derived = {
        "thresholds": {"deadline": polls.deadline, "late": polls.late, "silence": own.silence, "confirm": own.confirm},
        "replication_cut": {"after": own.cut_after},
        "replication": {"heartbeat_period": own.heartbeat},
    }
    return {**values, **{key: {**defaults, **values[key]} for key, defaults in derived.items()}}


def _cluster(
    document: Document, place: KeyPath, entry: Any, top: Mapping[str, Any], polls: detection.Detection
) -> ClusterConfig:
    values = _with_derived(document.fields(entry, place, _CLUSTER_REQUIRED, _CLUSTER_OPTIONAL), polls)
    timing = _timing(document, place, values, top)
    cut = document.fields(values["replication_cut"], (*place, "replication_cut"), {}, _CUT)
    if cut["after"] < timing.stall:
        raise document.invalid(
            (*place, "replication_cut", "after"), f"after must not be shorter than stall ({timing.stall:g} s)"
        )
    _one_of(document, place, values, "lower_k", (NEVER, TO_REMAINING))
    _one_of(document, place, values, "other_city", (AUTOMATIC, APPROVE))
    _one_of(document, place, values, "acknowledgement", ACKNOWLEDGEMENTS)
    for key in ("cooldown", "stall_timeout", "block_budget", "switchover_timeout", "throttle_lag", "effect_deadline"):
        if values[key] < 0 or (key != "cooldown" and not values[key]):
            raise document.invalid((*place, key), f"{key} must be greater than 0")
    for key in ("wake_after", "survey_every", "max_failover_lag"):
        if values[key] < 0:
            raise document.invalid((*place, key), f"{key} must not be less than 0")
    if values["max_write_stall"] and values["max_write_stall"] < SHORTEST_WRITE_STALL:
        raise document.invalid(
            (*place, "max_write_stall"),
            f"max_write_stall must be at least {SHORTEST_WRITE_STALL:g} seconds, or 0 to turn it off",
        )
    members, never = _members(document, place, values["members"])
    zones = sorted({m.zone for m in members if m.zone})
    if values["preferred_zone"] and fold(values["preferred_zone"]) not in map(fold, zones):
        known = f"use one of {', '.join(zones)}" if zones else "set the members' zones"
        raise document.invalid((*place, "preferred_zone"), f"no member is in the preferred_zone; {known}")
    hooks = document.fields(values["hooks"], (*place, "hooks"), {}, _HOOKS)
    replication_place = (*place, "replication")
    replication = document.fields(values["replication"], replication_place, {}, _REPLICATION_OPTIONAL)
    return ClusterConfig(
        name=values["name"],
        members=members,
        login=Login(user=values["user"], password=_secret(document, place, values), ca=values["ca"]),
        replication=ReplicationLogin(
            replication["user_prefix"],
            _secret(document, replication_place, replication),
            replication["ca"],
            heartbeat_period=float(replication["heartbeat_period"]),
        ),
        timing=timing,
        rules=Rules(
            automatic=values["automatic"],
            cooldown=float(values["cooldown"]),
            act_on_cut=cut["act"],
            maintenance=_windows(document, (*place, "maintenance"), values["maintenance"]),
            dry_run=values["dry_run"] or top["dry_run"],
            rejoin=values["rejoin"],
        ),
        cut=PartitionThreshold(float(cut["after"])),
        lower_k=values["lower_k"],
        acknowledgement=values["acknowledgement"],
        never=never,
        preferred_zone=values["preferred_zone"],
        other_city=values["other_city"],
        before=_hooks(document, (*place, "hooks", "before"), hooks["before"]),
        after=_hooks(document, (*place, "hooks", "after"), hooks["after"]),
        stall_timeout=float(values["stall_timeout"]),
        block_budget=float(values["block_budget"]),
        effect_deadline=float(values["effect_deadline"]),
        switchover_timeout=float(values["switchover_timeout"]),
        warm_up_timeout=max(float(values["warm_up_timeout"]), 0.0),
        max_failover_lag=float(values["max_failover_lag"]),
        throttle_lag=float(values["throttle_lag"]),
        max_write_stall=float(values["max_write_stall"]),
        wake_after=float(values["wake_after"]),
        survey_every=float(values["survey_every"]),
        backups=_backups(document, (*place, "backups"), values["backups"]),
        innodb_cluster=values["innodb_cluster"],
        layout=_layout(document, (*place, "layout"), values["layout"]),
    )


def _layout(document: Document, place: KeyPath, entry: Any) -> dict[str, Any]:
    """Parse a cluster's layout settings, checking only their types.

    A wrong place or round-trip time must not stop the manager; ``mysql-ha layout`` reports it.
    """
    values = document.fields(entry, place, {}, _LAYOUT)
    for number, manager in enumerate(values["managers"] or ()):
        document.fields(manager, (*place, "managers", number), {"name": str}, _LOCATION)
    for number, trip in enumerate(values["round_trips"]):
        with_unit = isinstance(trip, dict) and isinstance(trip.get("rtt"), str)
        kinds = {"between": list, "rtt": str if with_unit else NUMBER}
        document.fields(trip, (*place, "round_trips", number), kinds, {})
    return values


def _timing(document: Document, place: KeyPath, values: Mapping[str, Any], top: Mapping[str, Any]) -> Timing:
    where = (*place, "thresholds")
    thresholds = document.fields(values["thresholds"], where, {}, _THRESHOLDS)
    timing = Timing(tick=float(top["tick"]), **{key: float(value) for key, value in thresholds.items()})
    for problem in verdict.problems(timing):
        key = problem.split(" ", 1)[0]
        raise document.invalid(("tick",) if key == "tick" else (*where, key), problem)
    return timing


def _one_of(document: Document, place: KeyPath, values: Mapping[str, Any], key: str, known: tuple[str, ...]) -> None:
    if values[key] not in known:
        raise document.invalid((*place, key), f"{key} must be one of {', '.join(known)}")


def _secret(document: Document, place: KeyPath, values: Mapping[str, Any], key: str = "password") -> str:
    """Return a secret, given either inline or as the only line of a private file."""
    path = values[f"{key}_file"]
    if not path:
        return str(values[key])
    if values[key]:
        raise document.invalid((*place, f"{key}_file"), f"set only one of {key} and {key}_file")
    return read_private(path, _CREATE_HINT).rstrip("\n")


def _members(document: Document, place: KeyPath, entries: list[Any]) -> tuple[tuple[Member, ...], tuple[str, ...]]:
    """Return the members, and the names of those that are never promoted."""
    where = (*place, "members")
    if not entries:
        raise document.invalid(where, "members is empty")
    members: list[Member] = []
    never = []
    for number, entry in enumerate(entries):
        entry_place = (*where, number)
        values = document.fields(entry, entry_place, MEMBER_REQUIRED, _MEMBER_OPTIONAL)
        if values["name"] in [m.name for m in members]:
            raise document.invalid((*entry_place, "name"), f"the member {values['name']!r} is listed twice")
        for key in ("port", "replication_port"):
            if not 1 <= values[key] <= 65535:
                raise document.invalid((*entry_place, key), f"{key} must be between 1 and 65535")
        if (values["host"], values["port"]) in [(m.host, m.port) for m in members]:
            raise document.invalid((*entry_place, "host"), "two members have the same host and port")
        if values.pop("never"):
            never.append(values["name"])
        if values["witness"]:
            values["replication_port"] = values["port"]
        members.append(Member(**values))
    # A stored configuration that excludes all but a delayed member stays valid.
    if all(m.name in never or m.promotion_obstacle not in ("", DELAYED) for m in members):
        raise document.invalid(where, "all members are excluded from promotion: set automatic to false instead")
    return tuple(members), tuple(never)


def _hooks(document: Document, place: KeyPath, entries: list[Any]) -> tuple[Hook, ...]:
    found = []
    for number, entry in enumerate(entries):
        entry_place = (*place, number)
        values = document.fields(entry, entry_place, _HOOK_REQUIRED, _HOOK_OPTIONAL)
        if bool(values["run"]) == bool(values["url"]):
            raise document.invalid(entry_place, "a hook needs exactly one of run and url")
        for part, argument in enumerate(values["run"]):
            document.require_kind(argument, (*entry_place, "run", part), str)
        if values["run"] and not values["run"][0].startswith("/"):
            raise document.invalid((*entry_place, "run"), "run must begin with the absolute path of a program")
        if values["url"] and not re.match(r"(http|smtp)s?://[^\s]+$", values["url"]):
            raise document.invalid(
                (*entry_place, "url"), "url must begin with http:// or https://, or for mail with smtp:// or smtps://"
            )
        if values["timeout"] <= 0:
            raise document.invalid((*entry_place, "timeout"), "timeout must be greater than 0")
        _validate_delivery(document, entry_place, values)
        values.update(run=tuple(values["run"]), outcomes=tuple(values["outcomes"]), timeout=float(values["timeout"]))
        found.append(Hook(**values))
    return tuple(found)


def _validate_delivery(document: Document, place: KeyPath, hook: Mapping[str, Any]) -> None:
    """Validate a hook's delivery settings, whose errors would otherwise appear only at the first failover."""
    outcomes = (PROMOTED, REFUSED, FAILED, WITHDRAWN)
    lines = (
        isinstance(value, str) and re.fullmatch(r"[\w-]+: [ -~]*", f"{name}: {value}", re.ASCII)
        for name, value in hook["headers"].items()
    )
    missing_headers = hook["url"].startswith("smtp") and {"From", "To"} - set(hook["headers"])
    for key, wrong, message in (
        ("headers", not all(lines), "each header must be one line of ASCII"),
        ("url", missing_headers, "mail needs the headers From and To"),
        (
            "run",
            hook["run"] and (hook["headers"] or hook["body"] or hook["secret"]),
            "a hook with run cannot have headers, body or secret",
        ),
        (
            "outcomes",
            any(each not in outcomes for each in hook["outcomes"]),
            f"valid outcomes are {', '.join(outcomes)}",
        ),
        ("attempts", not 1 <= hook["attempts"] <= 20, "attempts must be between 1 and 20"),
        (
            "name",
            place[-2] == "before" and (hook["attempts"] > 1 or hook["outcomes"]),
            "attempts and outcomes apply only to hooks that run after a recovery",
        ),
    ):
        if wrong:
            raise document.invalid((*place, key), message)
    try:
        hook_template.substitute(hook["body"], dict.fromkeys(hook_template.NAMES))
    except KeyError as name:
        raise document.invalid(
            (*place, "body"), f"body uses the unknown placeholder {name}; valid are {', '.join(hook_template.NAMES)}"
        ) from None


def _backups(document: Document, place: KeyPath, entry: Mapping[str, Any]) -> Optional[BackupHost]:
    if not entry:
        return None
    values = document.fields(entry, place, _BACKUPS_REQUIRED, _BACKUPS_OPTIONAL)
    parts = urllib.parse.urlsplit(values["url"])
    if not re.match(r"https?://[^\s/:?#]+(:[0-9]{1,5})?(/[^\s?#]*)?$", values["url"]) or parts.username is not None:
        raise document.invalid((*place, "url"), "url must have the form http://backup1.example:8307")
    token = _secret(document, place, values, "token")
    if not token:
        raise document.invalid(place, "backups needs the token of the backup host: token or token_file")
    return BackupHost(values["url"], token, values["ca"] or None)


def _windows(document: Document, place: KeyPath, entries: list[Any]) -> tuple[Window, ...]:
    found = []
    for number, entry in enumerate(entries):
        entry_place = (*place, number)
        values = document.fields(entry, entry_place, _WINDOW_REQUIRED, _WINDOW_OPTIONAL)
        if not all(day in _DAYS for day in values["days"]):
            raise document.invalid((*entry_place, "days"), f"valid days are {', '.join(_DAYS)}")
        weekly = bool(values["days"])
        times = []
        for key in ("from", "until"):
            at = _parse_time_of_day(values[key]) if weekly else _parse_timestamp(values[key])
            if at is None:
                form = "a time of day such as 22:00" if weekly else "a time in UTC such as 2026-11-21T22:00:00Z"
                raise document.invalid((*entry_place, key), f"{key} must be {form}")
            times.append(at)
        if not weekly and times[1] <= times[0]:
            raise document.invalid((*entry_place, "until"), "until must be after from")
        days = tuple(sorted({_DAYS.index(day) for day in values["days"]}))
        found.append(Window(values["reason"], times[0], times[1], days))
    return tuple(found)


def _parse_time_of_day(text: str) -> Optional[float]:
    match = re.match(r"([01]\d|2[0-3]):([0-5]\d)$", text)
    return float(match.group(1)) * 3600 + float(match.group(2)) * 60 if match else None


def _parse_timestamp(text: str) -> Optional[float]:
    try:
        read = datetime.datetime.strptime(text.upper(), "%Y-%m-%dT%H:%M:%S%z")
    except ValueError:
        return None
    return read.timestamp()
