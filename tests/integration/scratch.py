# SPDX-License-Identifier: GPL-3.0-or-later
"""Scratch mysqld servers for tests: containers of the lab's image that run only mysqld.

They can be wiped, killed and misconfigured without disturbing the lab's hosts. A supervisor loop restarts mysqld on
exit code 16 (after CLONE or RESTART), as systemd would.
"""

from __future__ import annotations

import datetime
import ipaddress
import re
import ssl
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Any, TypeVar

import pymysql
import pymysql.cursors
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import accounts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.dialect import Dialect
from containers import SMALL_SERVER, WITHOUT_SYNC, docker, image, volume
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from lab import conda_forge, config, installation

ADMIN_PASSWORD = "admin'\\pass%s"
REPLICATION_PASSWORD = "repl'\\canary%s"
CLONE_PASSWORD = "clone'canary"
ADMIN = "lossless_admin"
CLONE = "lossless_clone"
REPLICATION_PREFIX = "lossless_repl_"
LARGEST = 5
Built = TypeVar("Built")

CONFIG = """[mysqld]
user=mysql
datadir=/var/lib/mysql
socket=/tmp/mysqld.sock
pid_file=/tmp/mysqld.pid
secure_file_priv=NULL
log_error=/var/lib/mysql/error.log
server_id={number}
report_host={address}
admin_address={address}
admin_port=33062
create_admin_listener_thread=ON
skip_name_resolve=ON
character_set_server=utf8mb4
mysqlx=OFF
{small}
gtid_mode=ON
enforce_gtid_consistency=ON
binlog_row_image=FULL
binlog_row_metadata=FULL
log_replica_updates=ON
sync_binlog=1
innodb_flush_log_at_trx_commit=1
relay_log_recovery=OFF
sync_relay_log=1
replica_preserve_commit_order=ON
super_read_only=ON
skip_replica_start=ON
replica_net_timeout=4
rpl_stop_replica_timeout=2
plugin_load_add=semisync_source.so
plugin_load_add=semisync_replica.so
plugin_load_add=mysql_clone.so
rpl_semi_sync_source_enabled=OFF
rpl_semi_sync_replica_enabled=OFF
rpl_semi_sync_source_timeout=4294967295
rpl_semi_sync_source_wait_point=AFTER_SYNC
rpl_semi_sync_source_wait_no_replica=ON
ssl_ca=/scratch/ca.pem
ssl_cert=/scratch/cert-{number}.pem
ssl_key=/scratch/key-{number}.pem
{extra}
"""

OWN_FIRST = f"PATH={installation.CURRENT}/bin:$PATH;"
"""Prefer the user's own MySQL installation, if there is one, to the image's."""

PREPARED = (
    " cp /scratch/my-{n}.cnf /tmp/my.cnf; chmod 0644 /tmp/my.cnf; rm -f /tmp/mysqld.sock*; cd /var/lib/mysql;"
    " [ -e mysql.ibd ] || cp -a /template/. .;"
)
"""A new server begins with a copy of the template."""

SUPERVISOR = f"""{OWN_FIRST} while :; do {PREPARED}
    while MYSQLD_PARENT_PID=$$ mysqld --defaults-file=/tmp/my.cnf; [ $? = 16 ]; do :; done
    [ -e /tmp/anew ] || exit
    find /var/lib/mysql /srv /dev/shm -mindepth 1 -delete; rm /tmp/anew
done"""

RESET_TO_TEMPLATE = "touch /tmp/anew; kill -9 $(pgrep -P 1); while [ -e /tmp/anew ]; do sleep .05; done; echo done"
"""Make the supervisor start over from the template. A new container would cost as much as starting mysqld."""

UNSUPERVISED = OWN_FIRST + PREPARED + " unset MYSQLD_PARENT_PID; mysqld --defaults-file=/tmp/my.cnf"
"""No supervisor: the container stops with mysqld, and ``Server.start`` stands for an operator starting it."""


def of_installation() -> list[str]:
    """Return the ``docker run`` options that mount the user's own MySQL (LAB_MYSQLD) in a container."""
    lab = config.load()
    # Docker would mount an empty directory, and the image's own MySQL would be tested instead.
    conda_forge.ensure_mysql(lab.mysqld, lab.next_mysqld)
    return [option for bind in installation.binds(lab) for option in ("-v", bind)]


class Server:
    """One scratch server, queried independently: with plain PyMySQL, not with the code under test."""

    def __init__(self, farm: Farm, number: int) -> None:
        self.farm = farm
        self.number = number
        self.name = f"s{number}"
        self.container = f"{farm.name}-{number}"
        self.volume = f"{farm.name}-data-{number}"
        self.address = farm.address(number)
        self._script = ""
        """The command that its container runs; empty while there is no container."""

    @contextmanager
    def connected(self, user: str = "root", password: str = "", port: int = 33062) -> Iterator[Any]:
        try:
            connection = pymysql.connect(
                host=self.address,
                port=port,
                user=user,
                password=password,
                autocommit=True,
                cursorclass=pymysql.cursors.DictCursor,
                ssl=self.farm.tls,
                connect_timeout=3,
            )
        except pymysql.err.OperationalError as error:
            if error.args == (2013, "Lost connection to MySQL server during query"):
                error.add_note(f"{self.name} closed it before its greeting, and says:\n{self.says()}")
            raise
        try:
            yield connection
        finally:
            connection._force_close()

    def sql(self, *statements: str) -> list[dict[str, Any]]:
        rows: Any = []
        with self.connected() as connection, connection.cursor() as cursor:
            for statement in statements:
                cursor.execute(statement)
                rows = cursor.fetchall()
        return list(rows)

    def value(self, expression: str) -> Any:
        return next(iter(self.sql(f"SELECT {expression}")[0].values()))

    def variable(self, name: str) -> str:
        return str(self.sql(f"SHOW GLOBAL VARIABLES LIKE '{name}'")[0]["Value"])

    def status(self, name: str) -> str:
        return str(self.sql(f"SHOW GLOBAL STATUS LIKE '{name}'")[0]["Value"])

    def replica(self) -> dict[str, Any]:
        rows = self.sql("SHOW REPLICA STATUS")
        return rows[0] if rows else {}

    def catches_up(self, source: Server, stall: int = 20) -> None:
        """Wait until it has executed what ``source`` has now. Only a stall fails: lag depends on the machine."""
        wanted, had = source.value("@@GLOBAL.gtid_executed"), self.value("@@GLOBAL.gtid_executed")
        while self.value(f"WAIT_FOR_EXECUTED_GTID_SET('{wanted}', {stall})"):
            has = self.value("@@GLOBAL.gtid_executed")
            assert has != had, f"{self.name} is stalled at {has}, short of {wanted}: {self.replica()}"
            had = has

    def grants(self, account: accounts.Account) -> Any:
        return accounts.grants_of(account.duty, self.farm.dialect)

    def uuid(self) -> str:
        return str(self.value("@@server_uuid"))

    def create(self, *, extra: str = "", supervised: bool = True) -> None:
        """Create an empty server with the collection's accounts."""
        config = CONFIG.format(number=self.number, address=self.address, small=SMALL_SERVER, extra=extra)
        (self.farm.files / f"my-{self.number}.cnf").write_text(config)
        script = (SUPERVISOR if supervised else UNSUPERVISED).format(n=self.number)
        anew = ("exec", self.container, "timeout", "10", "sh", "-c", RESET_TO_TEMPLATE)
        if supervised and script == self._script and docker(*anew, check=False):
            return
        self.remove()
        self._script = script
        docker(
            *("run", "-d", "--name", self.container, "--network", self.farm.name, "--ip", self.address),
            *("--cap-add", "SYS_NICE", *volume(self.volume, "/var/lib/mysql"), "-v", f"{self.farm.files}:/scratch:ro"),
            *("-v", f"{self.farm.template}:/template:ro", *WITHOUT_SYNC, *of_installation()),
            *("--entrypoint", "bash", image(), "-c", script),
        )

    def remove(self) -> None:
        if self._script:
            docker("rm", "-f", self.container, check=False)
            docker("volume", "rm", "-f", self.volume, check=False)
            self._script = ""

    def wait(self, seconds: float = 40) -> None:
        ends = time.monotonic() + seconds
        while True:
            try:
                self.sql("SELECT 1")
                return
            except pymysql.err.MySQLError:
                if time.monotonic() > ends:
                    raise AssertionError(f"{self.name} is unreachable\n{self.says()}") from None
                time.sleep(0.2)

    @contextmanager
    def presenting_certificate(self, label: str) -> Iterator[None]:
        """Present the certificate with this label (see ``Farm.certify``) for the duration of the block."""

        def load_certificate(cursor: Any, which: str) -> None:
            for what in (f"cert-{self.number}", f"key-{self.number}", "ca"):
                cursor.execute(f"SET GLOBAL ssl_{what.partition('-')[0]} = '/scratch/{what}{which}.pem'")
            cursor.execute("ALTER INSTANCE RELOAD TLS")

        with self.connected() as connection, connection.cursor() as cursor:
            load_certificate(cursor, label)
            try:
                yield
            finally:
                load_certificate(cursor, "")

    def says(self) -> str:
        """Return the tail of its container log and error log, even if it is not running."""
        log = ("run", "--rm", "--entrypoint", "tail", "-v", f"{self.volume}:/from:ro", image(), "-n", "40")
        return docker("logs", "--tail", "20", self.container, check=False) + docker(
            *log, "/from/error.log", check=False
        )

    def kill(self) -> None:
        docker("kill", self.container)

    def start(self) -> None:
        docker("start", self.container)
        self.wait()

    def as_member(self, **more: Any) -> dict[str, Any]:
        return {"name": self.name, "host": self.address, **more}


def snapshot_servers(servers: Sequence[Server]) -> list[Any]:
    """Return a snapshot of the servers, which a test compares to see that nothing changed."""
    return [
        (
            s.value("@@GLOBAL.gtid_executed"),
            s.variable("read_only"),
            s.variable("super_read_only"),
            s.variable("rpl_semi_sync_source_enabled"),
            s.variable("rpl_semi_sync_source_wait_for_replica_count"),
            s.variable("rpl_semi_sync_replica_enabled"),
            {k: v for k, v in s.replica().items() if k in ("Source_Host", "Source_User", "Replica_IO_Running")},
            s.sql("SELECT User, Host, account_locked, authentication_string FROM mysql.user ORDER BY User, Host"),
        )
        for s in servers
    ]


class Authority:
    """A private certificate authority."""

    def __init__(self, name: str = "scratch") -> None:
        self._key = ec.generate_private_key(ec.SECP256R1())
        self._name = self._called(name)
        self.certificate = self._signed(self._name, self._key, x509.BasicConstraints(True, None), 172800)

    @staticmethod
    def _called(name: str) -> x509.Name:
        return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])

    def _signed(self, subject: x509.Name, key: Any, extension: x509.ExtensionType, seconds: float) -> bytes:
        now = datetime.datetime.now(datetime.UTC)
        builder = x509.CertificateBuilder(self._name, subject, key.public_key(), x509.random_serial_number())
        builder = builder.not_valid_before(now - datetime.timedelta(days=1))
        builder = builder.not_valid_after(now + datetime.timedelta(seconds=seconds)).add_extension(extension, True)
        return builder.sign(self._key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)

    def sign(self, name: str, address: str, seconds: float) -> tuple[bytes, bytes]:
        """Return a server certificate and its key, as PEM."""
        key = ec.generate_private_key(ec.SECP256R1())
        names = x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address(address))])
        return self._signed(self._called(name), key, names, seconds), key.private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        )


class Farm:
    """The servers of one test session: a network, a certificate authority, a template of a data directory."""

    def __init__(self, name: str, files: Path) -> None:
        self.name = name
        self.files = files
        self.template = f"{name}-template"
        docker("network", "rm", name, check=False)
        self._network = self._free_network()
        self.layout = 0
        """Increases whenever the servers are recreated."""
        self._shared: tuple[object, int, Any] = (None, 0, None)
        self.servers = {number: Server(self, number) for number in range(1, LARGEST + 1)}
        self._certificates()
        self.dialect = Dialect(self._version())
        self._initialise()

    def _free_network(self) -> ipaddress.IPv4Network:
        """Return the first subnet that the engine accepts. Fixed addresses need an explicit subnet."""
        for third in range(200, 240):
            subnet = f"10.231.{third}.0/24"
            if docker("network", "create", "--subnet", subnet, self.name, check=False):
                return ipaddress.IPv4Network(subnet)
        raise AssertionError("no subnet is free")

    def address(self, number: int) -> str:
        return str(self._network[10 + number])

    def _certificates(self) -> None:
        self._authority = Authority()
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.tls.load_verify_locations(cadata=self._authority.certificate.decode())
        for number in self.servers:
            self.certify(number)

    def certify(
        self, number: int, label: str = "", *, authority: Authority | None = None, seconds: float = 172800
    ) -> None:
        """Write ``cert-<number><label>.pem``, its key and ``ca<label>.pem``, signed by our own or another authority."""
        signer = authority or self._authority
        certificate, key = signer.sign(f"s{number}", self.address(number), seconds)
        (self.files / f"ca{label}.pem").write_bytes(signer.certificate)
        (self.files / f"cert-{number}{label}.pem").write_bytes(certificate)
        target = self.files / f"key-{number}{label}.pem"
        target.write_bytes(key)
        target.chmod(0o644)

    def _version(self) -> tuple[int, ...]:
        ask = f"{OWN_FIRST} mysqld --no-defaults --version"
        said = docker("run", "--rm", *of_installation(), "--entrypoint", "bash", image(), "-c", ask)
        return tuple(int(part) for part in re.findall(r"Ver (\d+)\.(\d+)\.(\d+)", said)[0])

    def translate_privileges(self, privileges: str) -> str:
        """Translate privileges to this server version's names: one has another name before 8.2."""
        return privileges.replace("SET_ANY_DEFINER", self.dialect.set_definer_privilege)

    def _initialise(self) -> None:
        statements = ["SET sql_log_bin=0", "ALTER USER root@localhost IDENTIFIED BY ''"]
        wanted = [
            (accounts.Account(ADMIN, "%", accounts.ADMIN), ADMIN_PASSWORD),
            (accounts.Account(CLONE, "%", accounts.CLONE), CLONE_PASSWORD),
        ]
        for number in self.servers:
            user = accounts.replication_user(REPLICATION_PREFIX, number)
            wanted.append((accounts.Account(user, "%", accounts.REPLICATION), REPLICATION_PASSWORD))
        for account, password in wanted:
            quoted = pymysql.converters.escape_string(password)
            statements.append(f"CREATE USER {account.sql_name} IDENTIFIED BY '{quoted}' REQUIRE SSL")
            held = accounts.grants_of(account.duty, self.dialect)
            statements += [f"GRANT {what} ON {where} TO {account.sql_name}" for what, where in held]
        statements += [
            "CREATE USER root@'%' IDENTIFIED BY ''",
            "GRANT ALL ON *.* TO root@'%' WITH GRANT OPTION",
            "SHUTDOWN",
        ]
        (self.files / "init.sql").write_text("".join(f"{statement};\n" for statement in statements))
        docker("volume", "rm", "-f", self.template, check=False)
        script = (
            f"{OWN_FIRST} chown mysql:mysql /var/lib/mysql && mysqld --no-defaults --user=mysql --initialize-insecure"
            " --datadir=/var/lib/mysql --loose-innodb-redo-log-capacity=8M --innodb-flush-method=fsync 2>/tmp/log"
            " && mysqld --no-defaults --user=mysql --datadir=/var/lib/mysql --loose-innodb-redo-log-capacity=8M"
            " --skip-networking --socket=/tmp/s --mysqlx=OFF --init-file=/scratch/init.sql --pid-file=/tmp/p"
            " 2>>/tmp/log"
            " && rm -f /var/lib/mysql/{auto.cnf,binlog.*,*.dblwr} || { tail -20 /tmp/log; exit 1; }"
        )
        docker(
            *("run", "--rm", "--entrypoint", "bash", *volume(self.template, "/var/lib/mysql")),
            *("-v", f"{self.files}:/scratch:ro", *WITHOUT_SYNC, *of_installation(), image(), "-c", script),
        )

    def fresh(self, count: int, *, extra: dict[int, str] | None = None) -> list[Server]:
        """Return that many empty, running servers, and remove the others."""
        self.layout += 1

        def renew(server: Server) -> None:
            if server.number > count:
                server.remove()
            else:
                server.create(extra=(extra or {}).get(server.number, ""))

        with ThreadPoolExecutor(LARGEST) as pool:
            list(pool.map(renew, self.servers.values()))
        chosen = [self.servers[number] for number in range(1, count + 1)]
        for server in chosen:
            server.wait()
        return chosen

    def shared(self, build: Callable[[Farm], Built]) -> Built:
        """Return what ``build`` has made of the servers. It runs again if another test has replaced them since."""
        if self._shared[:2] != (build, self.layout):
            built = build(self)
            self._shared = (build, self.layout, built)
        return self._shared[2]

    def empty(self) -> None:
        self.layout += 1
        for server in self.servers.values():
            server.remove()

    def close(self) -> None:
        self.empty()
        docker("volume", "rm", "-f", self.template, check=False)
        docker("network", "rm", self.name, check=False)
