"""Which hosts lose power, and at what moment. The hosts that a cut leaves off are started after it."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from drills.core.checks import Check, check
from drills.ledger import check_ledger
from drills.power import judge
from drills.power.stage import WITHIN, Stage, watch
from harness.archive import FULL_UNIT, REPOSITORY
from harness.backup_host import HOST
from harness.manager import CONTROL_HOST
from lab import disks
from lab.faults import Target
from lab.process import wait_until

Cut = Callable[[Stage], Sequence[Check]]
SECRETS = "lossless_drill.encrypted"
JOURNALS = "lossless-mysql-ha/journal/*/*.jsonl"
_RESUMED = 20
"""More acknowledgements than can be under way at a cut."""
_BACKLOG = 60
_RECEIVED = "SELECT RECEIVED_TRANSACTION_SET FROM performance_schema.replication_connection_status"


def primary(stage: Stage) -> list[Check]:
    stage.cut(stage.primary)
    stage.write(_RESUMED)
    return []


def replica(stage: Stage) -> list[Check]:
    stage.cut(stage.replicas[0])
    stage.write(_RESUMED)
    return []


def primary_and_replica(stage: Stage) -> list[Check]:
    stage.cut(stage.primary, stage.replicas[0])
    return []


def replicas(stage: Stage) -> list[Check]:
    stage.cut(*stage.replicas)
    return []


def all_hosts(stage: Stage) -> list[Check]:
    stage.cut(*stage.everything)
    return []


def primary_returns_late(stage: Stage) -> list[Check]:
    """The replicas alone must have every commit, including those that they had not applied."""
    _cut_with_backlog(stage)
    stage.switch_on(*stage.replicas, CONTROL_HOST, HOST)
    if stage.site.group:
        _until_replicas_answer(stage)
        before = stage.writer.last_acknowledgement()
        time.sleep(15)
        wrong = ["writes resumed without the primary"] if stage.writer.last_acknowledgement() > before else []
        return [check("waited", wrong, "nothing was acknowledged for 15 s")]
    stage.write(_RESUMED)
    return []


def primary_disk_lost(stage: Stage) -> list[Check]:
    """The control: the same cut, when the replicas acknowledge from memory and the primary never returns."""
    _cut_with_backlog(stage)
    stage.writer.program.stop()
    stage.hosts.inject(stage.primary, "disk_lost")
    stage.switch_on(*stage.everything)
    _until_replicas_answer(stage)
    since = time.time()

    def undecided() -> list[str]:
        ended = [each for each in stage.site.recoveries(stage.began_at) if each["ended_at"]]
        return [] if any(each["at"] > since or each["outcome"] == "promoted" for each in ended) else ["none has ended"]

    stage.site.until("a failover with all replicas running", undecided)
    lost = []
    for name in stage.replicas:
        if received := stage.hosts.sql(name, _RECEIVED):
            stage.hosts.sql(name, f"START REPLICA SQL_THREAD; DO WAIT_FOR_EXECUTED_GTID_SET('{received}', {WITHIN})")
        lost.append(check_ledger(stage.site.cluster.access, name, stage.writer, [name])["servers"][0]["lost"]["count"])
    return [judge.lost(lost), judge.not_proven(stage.site.recoveries(stage.began_at))]


def _cut_with_backlog(stage: Stage) -> None:
    for name in stage.replicas:
        stage.hosts.inject(name, "applier_held")
    stage.cut(*stage.everything, after=lambda: stage.write(_BACKLOG))


def _until_replicas_answer(stage: Stage) -> None:
    def answer() -> bool:
        return all("alive" in stage.hosts.run(name, "mysqladmin", "ping", check=False) for name in stage.replicas)

    wait_until(answer, deadline=WITHIN, what="the replicas starting", hint="read their error logs", every=2.0)


def promotion(stage: Stage) -> list[Check]:
    """The primary loses power, and the rest follow at a step of the failover."""
    step = stage.rng.choice(("freeze", "promote"))
    journals = _new_files(stage, [CONTROL_HOST], JOURNALS)
    with ThreadPoolExecutor(1) as pool:
        first = []

        def begun() -> None:
            first.append(pool.submit(stage.cut, stage.primary))
            watch(f"the step {step}", lambda: _unfinished(journals(), f'"what": "{step}"'))

        stage.cut(*stage.replicas, CONTROL_HOST, after=begun)
        first[0].result()
    return [judge.interrupted(f"a failover at the step {step}", _unfinished(journals(), ""))]


def bootstrap(stage: Stage) -> list[Check]:
    """A group loses power again while it recovers from a complete outage."""
    databases = stage.site.databases
    stage.cut(*databases)
    journals = _new_files(stage, databases, JOURNALS)
    stage.switch_on(*databases)

    def begun() -> None:
        watch("the recovery", lambda: _unfinished(journals(), '"what": "recovery"'))
        time.sleep(stage.rng.uniform(0.2, 3.0))

    stage.cut(*databases, after=begun)
    return [judge.interrupted("the recovery of the group", _unfinished(journals(), ""))]


def rewind(stage: Stage) -> list[Check]:
    """A primary with unacknowledged commits loses power, and again while its pre-start check removes them."""
    stage.cut(stage.primary, after=lambda: stage.hosts.inject(stage.primary, "replication_cut"))
    stage.write(_RESUMED)
    saved = _new_files(stage, [stage.primary], f"lossless-mysql-ha/rejoin/*{stage.rng.choice(('.cut*', '.cut'))}")
    binlogs = _new_files(stage, [stage.primary], "binlog.[0-9]*", disks.DATA)
    stage.switch_on(stage.primary)

    def begun() -> None:
        watch("the rewind", saved)
        time.sleep(stage.rng.choice((0.0, stage.rng.uniform(0.0, 0.3))))

    stage.cut(stage.primary, after=begun)
    return [judge.interrupted("a rewind, before mysqld had recovered", not binlogs())]


def log_rotation(stage: Stage) -> list[Check]:
    """The power fails as a binlog or relay log is created, while the primary rotates its binlog in a loop."""
    loop = f"while echo 'FLUSH LOCAL BINARY LOGS; DO SLEEP(0.2);'; do :; done | {stage.hosts.lab.config.mysql_command}"
    # The rotation of a semi-sync primary reaches the relay logs and the witnesses. In a group it is local.
    rotating = stage.site.databases if stage.site.group else [stage.primary]

    def begun() -> None:
        for name in rotating:
            Target(stage.hosts.lab, name).start_unit("lab-rotation", "sh", "-c", loop)
        stage.write(_RESUMED)
        watch("a new log", _new_files(stage, [stage.rng.choice(stage.site.databases)], "*.[0-9]*", disks.DATA))

    stage.cut(*stage.everything, after=begun)
    return []


def key_rotation(stage: Stage) -> list[Check]:
    """The power fails right after every server has encrypted its tablespace keys with a new master key."""
    files = {name: stage.site.path(name, disks.KEYRING) / "component_keyring_file" for name in stage.site.databases}
    before, rotated = {name: path.read_bytes() for name, path in files.items()}, {}

    def rotate() -> None:
        stage.hosts.sql(stage.primary, "ALTER INSTANCE ROTATE INNODB MASTER KEY")
        watch("the new keys", lambda: all(len(path.read_bytes()) > len(before[name]) for name, path in files.items()))
        stage.write(_RESUMED)
        rotated.update({name: path.read_bytes() for name, path in files.items()})

    stage.cut(*stage.everything, after=rotate)
    return [judge.keys_kept(rotated, {name: path.read_bytes() for name, path in files.items()})]


def backup(stage: Stage) -> list[Check]:
    """The power fails while a clone backup copies the data. The next backup must succeed."""
    archive = stage.site.archive
    archive.wait_for_full_backup()
    repository = Path(REPOSITORY).relative_to(disks.STATE)
    copied = _new_files(stage, [HOST], f"{repository}/**/{SECRETS.partition('.')[0]}")
    manifests = _new_files(stage, [HOST], f"{repository}/full/*/manifest.json")
    stage.hosts.run(HOST, "systemctl", "start", "--no-block", FULL_UNIT)
    stage.cut(*stage.everything, after=lambda: watch("the copy", copied, every=0.1))
    interrupted = judge.interrupted("a clone backup", not manifests())
    stage.switch_on(*stage.everything)
    stage.site.until_whole()
    return [interrupted, check("backed_up", [], archive.take_full_backup())]


def _new_files(stage: Stage, names: Sequence[str], pattern: str, disk: str = disks.STATE) -> Callable[[], set[Path]]:
    """Return a function that lists the matching files that these hosts have created since now."""

    def matching() -> Iterator[Path]:
        for name in names:
            # A directory can be removed while it is searched.
            with contextlib.suppress(FileNotFoundError):
                yield from stage.site.path(name, disk).glob(pattern)

    known = set(matching())
    return lambda: set(matching()) - known


def _unfinished(journals: set[Path], record: str) -> bool:
    return any(record in text and '"what": "end"' not in text for text in map(Path.read_text, journals))


def _named(*cuts: Cut) -> dict[str, Cut]:
    return {cut.__name__: cut for cut in cuts}


_FIRST = (all_hosts, primary_returns_late, key_rotation, log_rotation)
_LAST = (primary, primary_and_replica, backup, replicas, replica)
SEMI_SYNC: Mapping[str, Cut] = _named(*_FIRST, promotion, rewind, *_LAST)
GROUP: Mapping[str, Cut] = _named(*_FIRST, bootstrap, *_LAST)
CONTROL: Mapping[str, Cut] = _named(primary_disk_lost)
