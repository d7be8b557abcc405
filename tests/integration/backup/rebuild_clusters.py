# SPDX-License-Identifier: GPL-3.0-or-later
"""Roll servers back and restore each timeline. Runs in a container, started by ``test_timelines_on_servers.py``.

python3 rebuild_clusters.py fork_twice | archive_from_replica | continue_released
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import os
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

import pymysql
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import file_codec, repository_reader, timeline
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.catalogue import catalogue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full import run as full
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.plan import BackupOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.native_engine import Native
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.remaining import archive_remaining
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.run import BinlogArchiver
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.verify import verify
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import run as restoring
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import search
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.instance import RestoredCopy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.plan import RestoreSpec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.target import (
    Moment,
    Newest,
    Target,
    Through,
    parse_single_gtid,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member

LOGIN = Login("tester", "Example-1+x")
CONNECT = functools.partial(Native, LOGIN, 4242)
NEWEST = Newest()
COPY = "/srv/copy"


def eventually(condition: Callable[[], Any]) -> None:
    deadline = time.monotonic() + 90
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.1)


def now() -> Moment:
    return Moment(int(time.time() * 1e6))


class Server:
    """A writable server on the data directory ``/srv/NAME``."""

    def __init__(self, number: int, *options: str) -> None:
        self.member = Member(f"db{number}", "127.0.0.1", 3310 + number, 3310 + number)
        place = f"/srv/db{number}"
        with open(f"{place}.sql", "w", encoding="utf-8") as file:
            file.write("SET sql_log_bin = 0;\n")
            file.write(f"CREATE USER IF NOT EXISTS {LOGIN.user} IDENTIFIED BY '{LOGIN.password}';\n")
            file.write(f"GRANT ALL ON *.* TO {LOGIN.user};\n")
        own = [f"--datadir={place}", f"--socket={place}.sock", f"--pid-file={place}.pid", f"--init-file={place}.sql"]
        own += [f"--port={self.member.port}", f"--server-id={number}", f"--log-error={place}.log", "--mysqlx=OFF"]
        own += ["--gtid-mode=ON", "--enforce-gtid-consistency=ON", "--loose-plugin-load-add=mysql_clone.so"]
        subprocess.Popen(
            ["mysqld", "--no-defaults", *own, *options], stdout=subprocess.DEVNULL, stderr=subprocess.STDOUT
        )
        eventually(self._answers)

    def _answers(self) -> bool:
        with contextlib.suppress(pymysql.OperationalError):
            return bool(self.sql("SELECT 1"))
        return False

    def sql(self, *statements: str) -> Any:
        login = {"user": LOGIN.user, "password": LOGIN.password, "ssl": {"check_hostname": False}}
        with pymysql.connect(host=self.member.host, port=self.member.port, autocommit=True, **login) as connection:
            cursor = connection.cursor()
            for statement in statements:
                cursor.execute(statement)
            return cursor.fetchall()

    @property
    def executed(self) -> GtidSet:
        return GtidSet.parse(self.sql("SELECT @@GLOBAL.gtid_executed")[0][0])

    def commit(self, statement: str) -> Any:
        before = self.executed
        self.sql(statement)
        return parse_single_gtid(str(self.executed - before))

    def insert(self, row: int) -> Any:
        return self.commit(f"INSERT INTO r.t VALUES ({row})")

    def create_table(self) -> None:
        self.sql("CREATE DATABASE r", "CREATE TABLE r.t (id INT PRIMARY KEY)")


@dataclasses.dataclass
class Backups:
    repository: Repository
    codec: file_codec.FileCodec

    @property
    def contents(self) -> Any:
        return repository_reader.read(self.repository)

    @contextlib.contextmanager
    def archiving(self, *servers: Server) -> Iterator[None]:
        members = [server.member for server in servers]
        archiver = BinlogArchiver(self.repository, members, "native", CONNECT, print, self.codec)
        thread, began = threading.Thread(target=archiver.run), time.time()
        thread.start()
        try:
            eventually(lambda: self.contents.status and self.contents.status.at > began)
            yield
        finally:
            archiver.stop()
            thread.join()

    def wait_for(self, server: Server) -> None:
        moment = time.time()
        eventually(lambda: timeline.archived_through(self.contents) > moment)
        assert server.executed == timeline.archived(self.contents)

    def take(self, server: Server) -> str:
        options = BackupOptions("clone", server.member.name, False)
        request = full.Request(self.repository.directory, self.repository.cluster, options)
        return str(full.report([server.member], LOGIN, request, check_only=False).values["backup"]["name"])

    def request(self, target: Target = NEWEST, number: int = 0, backup: str = "", without: Any = ()) -> Any:
        spec = RestoreSpec(target, backup, timeline=number)
        return restoring.Request(self.repository.directory, COPY, spec, without=without, key=self.codec.key)

    def restore(self, request: Any) -> dict[str, Any]:
        """Restore a copy, and check that the prediction was exact."""
        predicted = restoring.predict(request)
        restored = restoring.restore(request, lambda _line: None)
        expected = str(predicted.gtids), predicted.last_at, predicted.transactions, predicted.plan.timeline
        assert tuple(restored[key] for key in ("gtid_executed", "last_at", "transactions", "timeline")) == expected
        print(f"restored timeline {restored['timeline']}: {restored['phases']}")
        return restored

    def rows(self, request: Any) -> tuple[int, list[int]]:
        """Return the timeline and the rows of a restored copy."""
        restored = self.restore(request)
        with contextlib.closing(RestoredCopy(COPY).session(within=60)) as session:
            found = [row["id"] for row in session.query("SELECT id FROM r.t ORDER BY id", within=60)]
        restoring.remove_copy(COPY, check_only=False, within=120)
        return restored["timeline"], found

    def rebuild(self, number: int, request: Any, *, complete: bool = True, by_hand: bool = False) -> Server:
        """Start a server with a new UUID on a restored copy."""
        restored, copy = self.restore(request), RestoredCopy(COPY)
        with contextlib.closing(copy.session(within=60)) as session:
            session.execute("SHUTDOWN", within=60)
        eventually(lambda: not copy.pid)
        os.rename(copy.data, f"/srv/db{number}")
        os.unlink(f"/srv/db{number}/auto.cnf")
        restoring.remove_copy(COPY, check_only=False, within=120)
        if not by_hand:
            timeline.begin(
                self.repository,
                self.codec,
                base=GtidSet.parse(restored["gtid_executed"]),
                parent=restored["timeline"],
                restored_to=restored["last_at"],
                skipped=GtidSet.parse(restored["left_out"]),
                complete=complete,
                run_id=f"run {number}",
            )
        return Server(number, *restored["options"])

    def statements(self, number: int) -> list[str]:
        found: Any = search.run_search(self.repository.directory, "", "r.u", None, None, thorough=True, timeline=number)
        return [each["what"] for each in found["found"] if each["tables"] == ["r.u"]]


def refusal(action: Callable[[], Any]) -> str:
    try:
        action()
    except HaError as error:
        return error.code
    return ""


def fork_twice() -> None:
    backups = Backups(Repository.open("/srv/repository", "forked", create=True), file_codec.PLAIN)
    subprocess.run(["mysqld", "--no-defaults", "--initialize-insecure", "--datadir=/srv/db1"], check=True)
    first = Server(1)
    first.create_table()
    with backups.archiving(first):
        oldest = backups.take(first)
        first.insert(1)
        skipped = first.insert(2)
        first.sql("FLUSH BINARY LOGS", "CREATE TABLE r.u (id INT PRIMARY KEY)")
        fork = first.insert(3)
        first.sql("DROP TABLE r.u")
        first.insert(4)
        discarded = now()
        backups.wait_for(first)
    first.insert(5)
    first.sql("SET GLOBAL super_read_only = ON")
    for _time in range(2):
        assert not archive_remaining(backups.repository, first.member, CONNECT, backups.codec, within=60)
    assert timeline.archived(backups.contents) == first.executed

    second = backups.rebuild(2, backups.request(Through(fork), without=[skipped]))
    first.sql("SET GLOBAL read_only = OFF", "INSERT INTO r.t VALUES (666)")
    with backups.archiving(first):
        assert "db1 belongs to the cluster that was replaced" in backups.contents.status.message
    remaining = functools.partial(archive_remaining, backups.repository, first.member, CONNECT, backups.codec, within=9)
    assert refusal(remaining) == "timeline_foreign"
    second.sql("FLUSH BINARY LOGS", "INSERT INTO r.t VALUES (20)", "FLUSH BINARY LOGS")
    with backups.archiving(first, second):
        second.insert(21)
        backups.wait_for(second)
    first.sql("SHUTDOWN")
    assert [(each.reason, each.alone or None, each.missing or None) for each in backups.contents.epochs] == [
        ("start", None, None)
    ] * 2
    assert (backups.statements(0), backups.statements(1)) == (["CREATE TABLE"], ["CREATE TABLE", "DROP TABLE"])
    second.sql("SHUTDOWN")

    # The parent is the discarded timeline.
    third = backups.rebuild(3, backups.request(discarded))
    with backups.archiving(third):
        early = third.insert(30)
        third.insert(31)
        late = now()
        backups.wait_for(third)
        third.insert(32)
        backups.wait_for(third)
    third.sql("SHUTDOWN")
    assert catalogue(backups.contents, 1, time.time()).gaps == ()

    fourth = backups.rebuild(4, backups.request(Through(early)), by_hand=True)
    with backups.archiving(fourth):
        fourth.insert(40)
        backups.wait_for(fourth)
    fourth.sql("SHUTDOWN")
    assert backups.rows(backups.request(number=1)) == (1, [1, 2, 3, 4, 5])
    assert backups.rows(backups.request(number=2, backup=oldest)) == (2, [1, 3, 20, 21])
    assert backups.rows(backups.request(late)) == (3, [1, 2, 3, 4, 30, 31])
    assert backups.rows(backups.request()) == (4, [1, 2, 3, 4, 30, 40])
    assert refusal(lambda: restoring.plan(backups.request(discarded, 2))) == "timeline_mismatch"
    assert verify(backups.repository).problems == ()


def archive_from_replica() -> None:
    backups = Backups(Repository.open("/srv/repository", "survivor", create=True), file_codec.PLAIN)
    subprocess.run(["mysqld", "--no-defaults", "--initialize-insecure", "--datadir=/srv/db1"], check=True)
    subprocess.run(["cp", "-a", "/srv/db1", "/srv/db2"], check=True)
    os.unlink("/srv/db2/auto.cnf")
    primary, replica = Server(1), Server(2)
    replica.sql(
        f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {primary.member.port}, SOURCE_SSL = 1,"
        f" SOURCE_USER = '{LOGIN.user}', SOURCE_PASSWORD = '{LOGIN.password}', SOURCE_AUTO_POSITION = 1"
    )

    def catch_up() -> None:
        replica.sql("START REPLICA")
        eventually(lambda: primary.executed <= replica.executed)
        replica.sql("STOP REPLICA")

    def remaining() -> GtidSet:
        return archive_remaining(backups.repository, replica.member, CONNECT, backups.codec, within=60)

    primary.create_table()
    catch_up()
    with backups.archiving(primary):
        primary.insert(1)
        backups.wait_for(primary)
    assert (remaining(), len(backups.contents.epochs)) == (GtidSet(), 1)
    # It is behind the archive, and has an errant transaction.
    replica.insert(2)
    assert not remaining()
    assert timeline.archived(backups.contents) == primary.executed | replica.executed
    purged = primary.insert(3)
    catch_up()
    replica.sql("FLUSH BINARY LOGS", "FLUSH BINARY LOGS")
    primary.insert(4)
    catch_up()
    eventually(lambda: replica.sql(f"PURGE BINARY LOGS TO '{_newest_binlog(replica)}'", "SHOW BINARY LOGS")[1:] == ())
    replica.sql("SET GLOBAL super_read_only = ON")
    assert remaining() == remaining() == purged.as_set()
    assert not any(epoch.alone for epoch in backups.contents.epochs)


def _newest_binlog(server: Server) -> str:
    return str(server.sql("SHOW BINARY LOGS")[-1][0])


def continue_released() -> None:
    codec = file_codec.FileCodec(file_codec.read_key("/srv/key"), True)
    backups = Backups(Repository.open("/srv/lossless-mysql-ha-backup"), codec)
    assert timeline.current(backups.contents) == 1
    released = restoring.predict(backups.request()).gtids
    oldest = backups.request(backup="20261226T055654Z-clone")
    server = backups.rebuild(2, oldest, complete=False)
    # The membership record names a primary of the replaced cluster.
    server.sql("DELETE FROM lossless_ha.term")
    server.create_table()
    with backups.archiving(server):
        server.insert(1)
        backups.wait_for(server)
    server.sql("SHUTDOWN")
    assert backups.rows(oldest) == (2, [1])
    assert restoring.predict(backups.request(number=1)).gtids == released
    assert verify(backups.repository, codec.key).problems == ()


if __name__ == "__main__":
    {each.__name__: each for each in (fork_twice, archive_from_replica, continue_released)}[sys.argv[1]]()
