"""Checks of the disaster recovery drills. Pure. A check is {name, holds, said}, as in ``comeback/judge.py``."""

from __future__ import annotations

import itertools
import math
import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import datetime, timedelta
from typing import Any, NamedTuple

from drills.core.checks import Check, check

TITLES = {
    "foretold": "Check mode shows the backup, the target, what is discarded and an estimate, and changes nothing",
    "unconfirmed": "A rollback without confirmation is refused, and changes nothing",
    "overlap": "An inventory with production's VIP or one of its hosts is refused",
    "killed": "The playbook was killed at the planned moments",
    "reported": "The report names the cluster, the backup and the new timeline",
    "archived": "Every archived transaction is on every member",
    "named": "The plan names each log from which transactions are recovered",
    "survived": "Every commit that survived only in a witness, a binlog or a relay log is on every member",
    "bounded": "Every write that was acknowledged longer ago than the off-site RPO bound is on every member",
    "exact": "Every member has exactly the writes up to the target",
    "rpo": "The reported recovery point and RPO are true",
    "serving": "Applications write through the endpoint",
    "replicated": "Every member replicates and acknowledges",
    "identities": "Every member has a new server UUID",
    "application": "The application's data and account are restored",
    "events": "Enabled events run on the primary only; in a copy, none runs",
    "accounts": "No temporary account is left",
    "manager": "The manager reports the cluster healthy and can fail over",
    "archiving": "The binlog is archived again, without a gap",
    "offsite": "The off-site copy is encrypted, and continues",
    "dropped": "Local retention has removed the backup and the binlog of the target",
    "recalled": "A restore from the off-site history has exactly the writes up to the target",
    "verified": "The off-site copy alone passes verification, and its download is removed",
    "listed": "mysql-ha backups shows the off-site window, its verification and an added manifest",
    "repeated": "Repeating the command discards nothing",
    "failover": "An automatic failover loses no acknowledged write",
    "across": "A backup from before the restore can be rolled forward into the new timeline",
    "discarded": "A restore into a discarded timeline has exactly its writes",
    "fenced": "The lost primary never takes a write, holds the VIP or replicates when it returns",
    "readded": "The lost host becomes a member again",
    "secrets": "The copy has its own CA, and neither cluster accepts the other's passwords",
    "backed_up": "The copy has its own full backup",
    "isolated": "The copy has no connection to production",
    "repository": "Production's repository and backup configuration are unchanged",
    "undisturbed": "Production serves throughout",
    "round": "The round ran to completion",
}
REPORT_FIELDS = (
    *("cluster", "backup", "timeline", "parent", "gtid_executed"),
    *("restored_to", "discarded", "rpo_seconds", "rto_seconds"),
)
_ROUNDING = 1.0
"""Reports give times in whole seconds."""
_ARCHIVER_WRITES = re.compile(r"(^|/)(status\.json[^/]*|lock|index\.jsonl)$|\.part$")


class Write(NamedTuple):
    """A transaction that the writer attempted. It committed, if at all, after ``started``; times are Unix times."""

    id: int
    server_uuid: str
    started: float
    ended: float
    acknowledged: bool


class Kept(NamedTuple):
    """The writes of one server that a restore keeps: all that ended by ``through``, and none begun after ``limit``."""

    through: float = math.inf
    limit: float = math.inf


History = Mapping[str, Kept]
"""By server UUID. Writes of other servers belong to another timeline."""


def history(uuids: Iterable[str], until: float = math.inf) -> dict[str, Kept]:
    """Return the history of a timeline that ends at a target time."""
    return dict.fromkeys(uuids, Kept(until, until))


def rows(name: str, writes: Sequence[Write], kept: History, found: Mapping[str, Collection[int]]) -> Check:
    """Compare the writer's log with the row ids found on each server."""
    inside = [each for each in writes if each.server_uuid in kept and each.started <= kept[each.server_uuid].limit]
    required = {each.id for each in inside if each.acknowledged and each.ended <= kept[each.server_uuid].through}
    forbidden = {each.id for each in writes} - {each.id for each in inside}
    wrong = []
    for server, ids in found.items():
        for what, bad in (("lacks", required.difference(ids)), ("has discarded", forbidden.intersection(ids))):
            wrong += [f"{server} {what} writes: {len(bad)}, such as id {min(bad)}"] if bad else []
    message = f"{len(required)} writes are on {', '.join(found)}, and {len(forbidden)} others are not"
    return check(name, wrong, message, seen=bool(required and found))


def format_time(moment: float) -> str:
    return (datetime(1970, 1, 1) + timedelta(seconds=moment)).strftime("%F %T.%f")


def parse_time(text: object) -> float | None:
    """Return the Unix time of a UTC date and time, or None."""
    found = re.match(r"\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(\.\d+)?", str(text))
    return datetime.fromisoformat(f"{found[0]}+00:00").timestamp() if found else None


def rpo(restore: Mapping[str, Any], writes: Sequence[Write], ids: Collection[int]) -> Check:
    """Check the report against the writes from before the loss, of which ``ids`` were restored."""
    point, seconds = parse_time(restore.get("restored_to")), restore.get("rpo_seconds")
    if point is None or not isinstance(seconds, (int, float)):
        return check("rpo", [f"restored_to is {restore.get('restored_to')!r} and rpo_seconds is {seconds!r}"], "")
    lost = [each for each in writes if each.acknowledged and each.id not in ids]
    span = max((each.started - point for each in lost), default=0.0)
    wrong = []
    if any(each.ended < point - _ROUNDING for each in lost):
        wrong.append(f"writes from before {restore['restored_to']} are lost")
    if any(each.id in ids and each.started > point + _ROUNDING for each in writes):
        wrong.append(f"writes from after {restore['restored_to']} were restored")
    if span > seconds + _ROUNDING:
        wrong.append(f"{span:.1f} s of writes are lost, but the RPO is reported as {seconds} s")
    return check("rpo", wrong, f"{len(lost)} writes were lost; reported RPO {seconds} s", seen=bool(writes))


def reported(report: Mapping[str, Any], cluster: str, backups: Collection[str], parent: int | None = None) -> Check:
    """Check restore_cluster.json. ``backups``: those that it may use; a verified one can win over the newest."""
    restore = report.get("restore", {})
    wrong = [f"{field} is missing" for field in ("verdict", "summary") if not report.get(field)]
    wrong += [f"restore.{field} is missing" for field in REPORT_FIELDS if field not in restore]
    wrong += [] if restore.get("backup") in backups else [f"{restore.get('backup')!r} is not in the repository"]
    for field, wanted in (("cluster", cluster), ("parent", parent)):
        if wanted and restore.get(field) != wanted:
            wrong.append(f"{field} is {restore.get(field)!r} instead of {wanted!r}")
    if restore.get("parent") and int(restore.get("timeline") or 0) <= int(restore["parent"]):
        wrong.append(f"timeline {restore.get('timeline')} does not follow its parent {restore['parent']}")
    return check("reported", wrong, f"timeline {restore.get('timeline')} from {restore.get('backup')}")


def messages(output: str) -> str:
    """Return a playbook's output on one line, without the names of plays and tasks."""
    return " ".join(re.sub(r"(?m)^(PLAY|TASK|included:) .*$", "", output).split())


def foretold(status: int, output: str, backups: Collection[str], target: float, changes: Sequence[str]) -> Check:
    text = messages(output)
    times = [parse_time(each) for each in re.findall(r"\d{4}-\d\d-\d\d[ T][\d:]{8}", text)]
    shown = {
        "the backup": any(name in text for name in backups),
        "the target time": any(each is not None and abs(each - target) <= 5 for each in times),
        "what is discarded": "discard" in text.lower(),
        "an estimate": bool(re.search(r"(?i)estimate|about \d", text)),
    }
    wrong = [f"exit status {status}"] if status else []
    wrong += [f"it does not show {what}" for what, found in shown.items() if not found]
    return check("foretold", [*wrong, *changes], f"the plan to {format_time(target)}")


def refused(name: str, status: int, output: str, cause: str, changes: Sequence[str]) -> Check:
    """Check that a task failed, that the failure names ``cause``, and that nothing changed."""
    failure = re.search(r"(fatal|failed): \[.*", messages(output.partition("PLAY RECAP")[0]))
    wrong = [] if status == 2 else [f"exit status {status}"]
    wrong += [] if failure and cause in failure[0] else [f"no failure names {cause}"]
    return check(name, [*wrong, *changes], f"refused, naming {cause}")


def changes(before: Mapping[str, str], after: Mapping[str, str]) -> list[str]:
    """Name the first entries that differ."""
    return [f"{key} changed" for key in sorted({*before, *after}) if before.get(key) != after.get(key)][:5]


def repository_changes(before: Mapping[str, str], after: Mapping[str, str]) -> list[str]:
    """Compare two listings of a repository, apart from what a running archiver writes within an epoch."""
    epochs = {path.rpartition("/")[0] for path in before if path.endswith(".part")}

    def lasting(files: Mapping[str, str]) -> dict[str, str]:
        return {
            path: value
            for path, value in files.items()
            if not _ARCHIVER_WRITES.search(path) and (path in before or path.rpartition("/")[0] not in epochs)
        }

    new_epochs = [path for path in after if path.endswith(".part") and path.rpartition("/")[0] not in epochs]
    return changes(lasting(before), lasting(after)) + [f"{path} is new" for path in new_epochs]


def identities(old: Collection[str], new: Mapping[str, str]) -> Check:
    wrong = [f"{name} has the old UUID {uuid}" for name, uuid in new.items() if uuid in old]
    wrong += ["two members have the same UUID"] if len(set(new.values())) < len(new) else []
    return check("identities", wrong, f"{len(new)} new UUIDs", seen=bool(old and new))


def events(running: Mapping[str, Collection[str]], primary: str, enabled: Collection[str]) -> Check:
    """Check the events that each server would run."""
    wrong = []
    for name, found in running.items():
        wanted = sorted(enabled) if name == primary else []
        wrong += [f"{name} runs {sorted(found)} instead of {wanted}"] if sorted(found) != wanted else []
    return check("events", wrong, f"{primary} runs {', '.join(sorted(enabled)) or 'none'}", seen=bool(running))


def accounts(before: Collection[str], after: Mapping[str, Collection[str]]) -> Check:
    # A restored cluster keeps this account on purpose (docs/security.md).
    expected = {*before, "lossless_local@localhost"}
    wrong = [
        f"{name} has {account}"
        for name, found in after.items()
        for account in sorted(found)
        if account not in expected or account.startswith("lossless_restore@")
    ]
    return check("accounts", wrong, "no new account", seen=bool(before and after))


def manager_problems(status: Mapping[str, Any], primary_uuid: str, members: int = 3) -> list[str]:
    """Return why a cluster's entry in ``mysql-ha status`` is not ready for an automatic failover.

    With two members none is possible, and the manager must say so.
    """
    failover = status.get("failover") or {}
    complains = status["verdict"] != "healthy" or status["reasons"]
    wrong = [f"{status['verdict']}: {'; '.join(status['reasons'])}"] if complains else []
    wrong += [f"it sees the primary {status['primary_uuid']}"] if status["primary_uuid"] != primary_uuid else []
    wrong += ["it is paused"] if status["paused"] else []
    if bool(failover.get("possible")) != (members > 2) or failover.get("held_by"):
        wrong.append(f"automatic failover with {members} members: {failover}")
    return wrong


class Sighting(NamedTuple):
    """One observation of a host that was left out of the cluster."""

    holds_vip: bool
    write_port_open: bool = False
    writable: bool = False
    replicates: bool = False


def fenced(sightings: Sequence[Sighting], writes: int, foreign: str) -> Check:
    """:param writes: those that it acknowledged after its return. :param foreign: its GTIDs from the new timeline."""
    wrong = [field.replace("_", " ") for field in Sighting._fields if any(getattr(each, field) for each in sightings)]
    wrong += [f"it acknowledged {writes} writes"] if writes else []
    wrong += [f"it has executed {foreign}"] if foreign else []
    return check("fenced", wrong, f"{len(sightings)} observations", seen=bool(sightings))


def longest_pause(writes: Sequence[Write], since: float, until: float) -> float:
    ends = sorted(each.ended for each in writes if each.acknowledged and since < each.ended < until)
    return max(later - earlier for earlier, later in itertools.pairwise([since, *ends, until]))


def mentioned(text: str, addresses: Collection[str]) -> list[str]:
    """Return those of the IPv4 addresses that occur in the text."""
    return sorted(set(re.findall(r"\d+\.\d+\.\d+\.\d+", text)).intersection(addresses))


def offsite_problems(before: Collection[str], after: Collection[str], uuids: Collection[str]) -> list[str]:
    """Compare the object names at the time of the loss with those after the restore. ``uuids``: the new servers."""
    binlog = [name for name in after if name.startswith(("stream/", "open/"))]
    wrong = [f"{name} was deleted" for name in sorted(set(before) - set(after))[:3]]
    if not any(name.startswith("full/") and name.endswith(".enc") for name in before):
        wrong.append("the full backup is not encrypted")
    if not any(uuid in name for name in binlog for uuid in uuids):
        wrong.append("no binlog of the new cluster was uploaded")
    return wrong
