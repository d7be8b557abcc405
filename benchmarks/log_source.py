"""An extra mysqld on a database host that only produces binlog. Its BLACKHOLE tables make gigabytes quick to write.

It is a transient unit with its own data directory, port and account, and is removed completely afterwards.
"""

from __future__ import annotations

import secrets
from collections.abc import Iterator
from contextlib import contextmanager

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member

from harness.cluster import Cluster
from harness.hosts import Hosts

USER = "lab_log_reader"
_PORT = 33307
_UNIT = "lab-log-source"
_PLACE = "/var/lib/lab-log-source"
_SOCKET = f"{_PLACE}/mysqld.sock"
_TLS = "/etc/lossless-mysql-ha/tls"
_CONFIGURATION = f"""[mysqld]
user = mysql
server_id = 7
port = {_PORT}
bind_address = *
mysqlx = OFF
skip_name_resolve = ON
datadir = {_PLACE}/data
socket = {_SOCKET}
pid_file = {_PLACE}/mysqld.pid
log_error = {_PLACE}/error.log
gtid_mode = ON
enforce_gtid_consistency = ON
log_bin = binlog
sync_binlog = 0
max_allowed_packet = 1G
ssl_ca = {_TLS}/ca.pem
ssl_cert = {_TLS}/cert.pem
ssl_key = {_TLS}/key.pem
"""
_SMALL = """DELIMITER //
CREATE PROCEDURE bench.small(wanted INT) BEGIN
  DECLARE number INT DEFAULT 0;
  WHILE number < wanted DO
    INSERT INTO bench.narrow VALUES (number, 12, 'a small row, as a ledger has');
    SET number = number + 1;
  END WHILE;
END //
DELIMITER ;
"""
_TABLES = """CREATE DATABASE bench;
CREATE TABLE bench.narrow (id BIGINT NOT NULL, client INT NOT NULL, note VARCHAR(64) NOT NULL) ENGINE=BLACKHOLE;
CREATE TABLE bench.wide (id BIGINT NOT NULL, body LONGBLOB NOT NULL) ENGINE=BLACKHOLE;
"""
_ROW, _ROWS = 2048, 2000


class LogSource:
    """The extra server. ``password`` belongs to the account that reads the binlog over TLS."""

    def __init__(self, hosts: Hosts, member: Member) -> None:
        self._hosts = hosts
        self.member = Member(member.name, member.host, _PORT)
        self.password = secrets.token_urlsafe(18)

    @property
    def executed(self) -> str:
        return self._sql("SELECT @@GLOBAL.gtid_executed").replace("\n", "").replace("\\n", "")

    @property
    def file(self) -> str:
        """Return the name of the current binlog file."""
        return self._sql("SHOW BINARY LOGS").splitlines()[-1].split()[0]

    def small(self, transactions: int) -> None:
        """Write transactions of a single small row each."""
        self._sql(f"CALL bench.small({transactions})")

    def rows(self, megabytes: int) -> None:
        """Write transactions of a few MB each, in rows of 2 KB."""
        body = f"REPEAT(UNHEX(SHA2(i, 512)), {_ROW // 64})"
        for _number in range(max(megabytes * 1_000_000 // (_ROW * _ROWS), 1)):
            self._insert(_ROWS, body)

    def large(self, megabytes: int) -> None:
        """Write one transaction, in rows of 64 MB."""
        self._insert(max(megabytes // 64, 1), "REPEAT(UNHEX(SHA2(i, 512)), 1048576)")

    def _insert(self, rows: int, body: str) -> None:
        self._sql(
            "SET cte_max_recursion_depth = 1000000; INSERT INTO bench.wide WITH RECURSIVE n (i) AS"
            f" (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {rows}) SELECT i, {body} FROM n"
        )

    def _sql(self, statement: str) -> str:
        return self._hosts.run(
            self.member.name, "mysql", "--no-defaults", "-u", "root", "-S", _SOCKET, "-N", "-B", "-e", statement
        )

    def _shell(self, script: str) -> None:
        self._hosts.run(self.member.name, "sh", "-c", script)

    def start(self) -> None:
        name = self.member.name
        self.remove()
        self._shell(f"mkdir -p {_PLACE} && chown mysql: {_PLACE} && chmod 0750 {_PLACE}")
        self._hosts.put(name, _PLACE, "my.cnf", _CONFIGURATION)
        self._shell(f"chown mysql: {_PLACE}/my.cnf && mysqld --defaults-file={_PLACE}/my.cnf --initialize-insecure")
        self._shell(
            f"systemd-run --quiet --unit={_UNIT} --property=Type=notify --property=TimeoutStartSec=60"
            f" --uid=mysql --gid=mysql /usr/sbin/mysqld --defaults-file={_PLACE}/my.cnf"
        )
        account = (
            f"CREATE USER {USER}@'%' IDENTIFIED BY '{self.password}' REQUIRE SSL;"
            f" GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {USER}@'%';"
        )
        self._hosts.put(name, _PLACE, "begin.sql", f"{account}\n{_TABLES}{_SMALL}")
        self._shell(f"mysql --no-defaults -u root -S {_SOCKET} <{_PLACE}/begin.sql")

    def remove(self) -> None:
        self._shell(
            f"systemctl kill --signal=KILL {_UNIT} 2>/dev/null; systemctl stop {_UNIT} 2>/dev/null;"
            f" systemctl reset-failed {_UNIT} 2>/dev/null; rm -rf {_PLACE}"
        )


@contextmanager
def log_source(cluster: Cluster) -> Iterator[LogSource]:
    """Run the extra server on a replica's host."""
    primary = cluster.primary().name
    member = [each for each in cluster.access.members if each.name != primary][-1]
    server = LogSource(cluster.hosts, member)
    try:
        server.start()
        yield server
    finally:
        server.remove()
