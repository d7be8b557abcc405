"""Local retention drops a backup and its binlog. Only the off-site copy can then restore that time."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import NamedTuple

from drills.core.checks import Check, check
from drills.disaster import judge, offsite
from drills.disaster.application import Load
from drills.disaster.object_store import ObjectStore
from drills.disaster.stage import Stage, attempt, ids_query, settled
from harness.archive import COPIES, REPOSITORY
from harness.backup_host import HOST
from harness.manager import CONTROL_HOST
from lab.process import wait_until

_NEVER = "2099-01-01 00:00:00"
_SETTINGS = {
    "backup_promise_days": 0,
    "backup_keep_fulls": 1,
    "backup_verification_on_calendar": "",
    "backup_offsite_on_calendar": _NEVER,
    "backup_offsite_verification_on_calendar": _NEVER,
}


class _Past(NamedTuple):
    """The backup that retention has removed, and two moments after it in different binlog files."""

    backup: str
    moments: list[float]
    load: Load
    store: ObjectStore


def restored(stage: Stage) -> Iterator[Check]:
    past = _expire(stage)
    yield _dropped(stage, past)
    path = f"full/{past.backup}/manifest.json"
    past.store.add(f"{path}~2", json.dumps({**json.loads(past.store.read(path)), "gtids": "", "signature": ""}))
    _run_unit(stage, "offsite")
    yield _copy(stage, past, past.moments[0], "point_in_time")
    table = {"mysql_ha_restore_table": "lossless_drill.ledger", "mysql_ha_recover_action": "export"}
    yield _copy(stage, past, past.moments[1], "recover_table", **table)
    yield attempt("verified", lambda: _verified(stage))

    def unlisted() -> list[str]:
        shown = stage.hosts.run(CONTROL_HOST, "mysql-ha", "backups", stage.name, check=False)
        stage.facts["shown"], words = shown.splitlines(), " ".join(shown.split())
        missing = [each for each in ("off-site PITR since", "off-site verified", f"{path}~2") if each not in words]
        missing += [past.backup] if past.backup not in words.partition("OFF-SITE BACKUP")[2] else []
        return [f"it does not show {each}" for each in missing]

    yield settled("listed", unlisted, f"from {past.backup} on")


def rolled_back(stage: Stage) -> Iterator[Check]:
    past, old = _expire(stage), stage.servers.uuids()
    yield _dropped(stage, past)
    target = past.moments[0]
    report = stage.restore(mysql_ha_restore_until=judge.format_time(target), mysql_ha_restore_confirm=stage.name).report
    yield judge.reported(report, stage.name, [past.backup])
    yield stage.has_rows("recalled", past.load, judge.history(old.values(), target))
    yield from stage.restored(stage.servers, old)


def _expire(stage: Stage) -> _Past:
    store, _key = offsite.set_up(stage, **_SETTINGS)
    stage.playbooks.run("backup")
    moments = []
    with stage.load() as load:
        backup = stage.prepare(load)
        for _file in range(2):
            moments.append(stage.moment(load))
            _rotate(stage)
    stage.servers.catch_up()
    stage.archive.take_full_backup()
    _rotate(stage)

    def is_uploaded() -> bool:
        _run_unit(stage, "offsite")
        status = json.loads(stage.hosts.run(HOST, "cat", f"{REPOSITORY}/offsite/status.json"))
        return len(status["fulls"]) > 1 and not status["behind"]

    hint = f"see on {HOST}: journalctl -u 'lossless-mysql-ha-offsite*'"
    wait_until(is_uploaded, deadline=600, what="the upload of both backups", hint=hint, every=5.0)
    _run_unit(stage, "removal")
    return _Past(backup, moments, load, store)


def _rotate(stage: Stage) -> None:
    stage.hosts.sql(stage.servers.primary(), "FLUSH BINARY LOGS")
    stage.archive.catch_up(stage.servers)


def _run_unit(stage: Stage, name: str) -> None:
    unit = f"lossless-mysql-ha-{name}.service"
    stage.hosts.run(HOST, "systemctl", "start", "--no-block", unit)
    wait_until(
        lambda: not stage.hosts.run(HOST, "systemctl", "show", "-P", "Job", unit),
        deadline=900,
        what=f"the end of {unit}",
        hint=f"see on {HOST}: journalctl -u {unit}",
        every=2.0,
    )


def _dropped(stage: Stage, past: _Past) -> Check:
    lines = map(json.loads, stage.hosts.run(HOST, "cat", f"{REPOSITORY}/stream/index.jsonl").splitlines())
    old = [each for each in lines if 0 < each.get("first", 0) / 1e6 <= past.moments[-1]]
    paths = {f"full/{past.backup}/manifest.json", *(f"stream/{each['epoch']}/{each['stored']}" for each in old)}
    left = [f"{path} is still in the repository" for path in sorted(paths & stage.archive.files().keys())]
    return check("dropped", left, f"{past.backup} and {len(old)} binlog files")


def _copy(stage: Stage, past: _Past, moment: float, playbook: str, **variables: str) -> Check:
    copy, writes = f"{COPIES}/{playbook}", past.load.writes()

    def compare() -> Check:
        until = judge.format_time(moment)
        stage.playbooks.run(playbook, mysql_ha_restore_into=copy, mysql_ha_restore_until=until, **variables)
        ids = set(map(int, stage.archive.query_copy(copy, ids_query(writes)).split()))
        if not json.loads(stage.hosts.run(HOST, "cat", f"{copy}/restored.json"))["authenticated"]:
            return check("recalled", [f"the copy of {playbook} is not authenticated"], "")
        kept = judge.history(stage.servers.uuids().values(), moment)
        return judge.rows("recalled", writes, kept, {f"the copy of {playbook}": ids})

    return attempt("recalled", compare)


def _verified(stage: Stage) -> Check:
    _run_unit(stage, "verification@offsite")
    found = json.loads(stage.hosts.run(HOST, "cat", f"{REPOSITORY}/full/offsite-verification.json"))
    problems = [] if found["verdict"] == "pass" else [found["verdict"]]
    problems += [f"{path} was left" for path in stage.archive.files() if path.startswith("offsite/verification/")][:1]
    return check("verified", problems, str(found.get("backup")))
