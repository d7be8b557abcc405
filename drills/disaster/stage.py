"""The lab's cluster under a disaster recovery drill, and the checks that follow every restore."""

from __future__ import annotations

import random
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pymysql

from drills.core.checks import Check, check
from drills.disaster import judge, mutants
from drills.disaster.application import ENABLED_EVENTS, Load, Shop
from drills.disaster.judge import History, Write
from drills.errors import RUN_ERRORS
from harness.archive import CONFIGURATION, COPIES, Archive
from harness.backup_host import HOST
from harness.cluster import Cluster
from harness.hosts import KILLED
from harness.innodb_cluster import InnoDBCluster
from harness.manager import APPLICATION_HOST, CONTROL_HOST, Manager
from harness.playbooks import Playbooks, Run
from harness.progress import log_progress
from harness.servers import Servers
from harness.writer import Writer

ERRORS = (*RUN_ERRORS, pymysql.err.Error)
RESTORE = "restore_cluster"
LOAD = {"connections": 2, "fresh_connections": 1, "pause_ms": 300}
"""Light, because it runs for many minutes beside the playbooks."""
_COPY = f"{COPIES}/drill"
_SETTLE_SECONDS = 120.0
_DIGESTS = f"find {CONFIGURATION} /etc/mysql /etc/systemd/system -type f -exec sha256sum {{}} + 2>/dev/null; true"


def attempt(name: str, work: Callable[[], Check]) -> Check:
    """Return the check, or a failed one if it cannot be evaluated, so that the drill continues."""
    try:
        return work()
    except ERRORS as error:
        return check(name, [str(error)], "")


def settled(name: str, problems: Callable[[], Sequence[str]], message: str) -> Check:
    """Return a check that holds as soon as there are no problems, without any intervention."""
    deadline = time.monotonic() + _SETTLE_SECONDS
    while True:
        found = attempt(name, lambda: check(name, problems(), message))
        if found["holds"] or time.monotonic() > deadline:
            return found
        time.sleep(1.0)


def ids_query(writes: Sequence[Write]) -> str:
    ids = [each.id for each in writes]
    return f"SELECT id FROM lossless_drill.ledger WHERE id BETWEEN {min(ids, default=0)} AND {max(ids, default=0)}"


class Stage:
    """:ivar cleanups: run in reverse order after the case, unless it ended with an error."""

    def __init__(self, cluster: Cluster | InnoDBCluster, directory: Path, seed: int, mutant: str) -> None:
        self.cluster, self.directory, self.mutant = cluster, directory, mutant
        self.hosts, self.name = cluster.hosts, cluster.access.cluster
        self.chance = random.Random(seed)
        self.servers = Servers(
            self.hosts, [member.name for member in cluster.access.members], isinstance(cluster, InnoDBCluster)
        )
        self.archive, self.shop = Archive(self.hosts, HOST), Shop()
        self.playbooks = Playbooks(directory, mysql_ha_innodb_cluster=self.servers.group)
        if mutant:
            self.playbooks.collections = mutants.install(mutants.MUTANTS[mutant], directory / "collections")
        self.facts: dict[str, Any] = {}
        self.cleanups: list[Callable[[], object]] = []
        self._accounts: set[str] = set()
        self._gaps: list[str] = []

    # --- preparation -------------------------------------------------------------------------------------------------
    @contextmanager
    def load(self) -> Iterator[Load]:
        """Write from the application host through the VIP, HAProxy or Router."""
        place = self.directory / f"writer-{len(list(self.directory.glob('writer-*'))) + 1}"
        place.mkdir(parents=True)
        if isinstance(self.cluster, InnoDBCluster):
            writer = self.cluster.writer(place, **LOAD)
        else:
            writer = Writer(self.cluster.access, place, prefix=self.hosts.network_of(APPLICATION_HOST), load=LOAD)
        with writer:
            yield Load(writer)

    def prepare(self, load: Load) -> str:
        """Create the application's objects around a full backup, and return the name of that backup."""
        if not self.archive.deployed():
            self.playbooks.run("backup")
        load.wait()
        self.shop.create_before_backup(self.servers)
        self.cleanups.append(lambda: self.shop.drop(self.servers))
        self.archive.catch_up(self.servers)
        backup = self.archive.take_full_backup()
        log_progress(f"full backup {backup}")
        self.shop.create_after_backup(self.servers)
        load.wait()
        self.archive.catch_up(self.servers)
        self._accounts, self._gaps = self.accounts(self.servers.primary()), self.archive.gaps()
        return backup

    def moment(self, load: Load) -> float:
        """Return a time with acknowledged writes shortly before and after it."""
        load.wait()
        time.sleep(self.chance.uniform(1.0, 3.0))
        moment = time.time()
        time.sleep(2.0)
        load.wait()
        return moment

    def restore(self, **variables: Any) -> Run:
        done = self.playbooks.run(RESTORE, **variables)
        self.facts.setdefault("restores", []).append({"seconds": round(done.seconds), **done.report.get("restore", {})})
        return done

    # --- observation -------------------------------------------------------------------------------------------------
    def accounts(self, name: str) -> set[str]:
        return {"@".join(row) for row in self.servers.rows(name, "SELECT user, host FROM mysql.user")}

    def configuration(self, *names: str) -> dict[str, str]:
        """Return the digests of the configuration files, by default on all hosts."""
        return {
            f"{name}:{line[66:]}": line[:64]
            for name in names or (*self.servers.names, CONTROL_HOST, HOST)
            for line in self.hosts.run(name, "sh", "-c", _DIGESTS).splitlines()
        }

    def ids(self, name: str, writes: Sequence[Write]) -> set[int]:
        return set(map(int, self.hosts.sql(name, ids_query(writes)).split()))

    # --- checks ------------------------------------------------------------------------------------------------------
    def has_rows(self, name: str, load: Load, kept: History, servers: Servers | None = None) -> Check:
        """Compare every member with the writer's log."""
        members, writes = servers or self.servers, load.writes()

        def compare() -> Check:
            members.catch_up()
            return judge.rows(name, writes, kept, {each: self.ids(each, writes) for each in members.names})

        return attempt(name, compare)

    def copy_has_rows(self, name: str, load: Load, kept: History, **target: Any) -> Check:
        """Restore a copy with ``point_in_time``, and compare it with the writer's log."""
        writes = load.writes()

        def compare() -> Check:
            self.playbooks.run("point_in_time", mysql_ha_restore_into=_COPY, **target)
            ids = set(map(int, self.archive.query_copy(_COPY, ids_query(writes)).split()))
            return judge.rows(name, writes, kept, {f"the copy with {target}": ids})

        found = attempt(name, compare)
        self.playbooks.run("point_in_time", mysql_ha_restore_into=_COPY, mysql_ha_restore_state="absent")
        return found

    def serves(self, load: Load, old: Mapping[str, str]) -> Check:
        def writes() -> Check:
            load.wait(without=old.values())
            return check("serving", [], "the new cluster acknowledges writes")

        return attempt("serving", writes)

    def restored(self, servers: Servers, old: Mapping[str, str]) -> Iterator[Check]:
        """Check what every restored production cluster must have. ``old``: the former server UUIDs."""
        yield settled("replicated", servers.problems, f"{len(servers.names)} members")
        yield attempt("identities", lambda: judge.identities(old.values(), servers.uuids()))
        yield attempt("application", lambda: check("application", self.shop.problems(servers), "on every member"))
        yield attempt(
            "events", lambda: judge.events(self.shop.running_events(servers), servers.primary(), ENABLED_EVENTS)
        )
        yield attempt(
            "accounts", lambda: judge.accounts(self._accounts, {name: self.accounts(name) for name in servers.names})
        )
        if isinstance(self.cluster, Cluster):
            yield self.is_monitored(servers)
        yield self.archives(servers)

    def fail_over(self, load: Load, kept: History) -> Iterator[Check]:
        """Crash the primary, and check the failover and the rejoin."""
        primary = self.servers.primary()
        uuid = self.servers.uuids()[primary]

        def resumes() -> Check:
            load.wait(without=[uuid])
            return check("failover", [], f"writes resumed without {primary}")

        log_progress(f"killing mysqld on {primary}")
        self.hosts.kill(primary)
        try:
            resumed = attempt("failover", resumes)
        finally:
            self.hosts.heal(primary, KILLED)
        yield resumed
        yield settled("replicated", self.servers.problems, f"{primary} has rejoined")
        yield self.has_rows("failover", load, kept)

    def archives(self, servers: Servers) -> Check:
        def streams() -> Check:
            self.archive.catch_up(servers)
            gaps = [f"epoch {name} follows a gap" for name in self.archive.gaps() if name not in self._gaps]
            return check("archiving", gaps, f"epoch {self.archive.status().get('epoch')}")

        return attempt("archiving", streams)

    def manager(self) -> Manager:
        if not isinstance(self.cluster, Cluster):
            raise AssertionError("an InnoDB Cluster has no manager")
        return Manager(self.cluster, by="drills")

    def is_monitored(self, servers: Servers) -> Check:
        def problems() -> list[str]:
            primary = servers.uuids()[servers.primary()]
            return judge.manager_problems(self.manager().status(), primary, len(servers.names))

        return settled("manager", problems, f"healthy, with {len(servers.names)} members")
