# SPDX-License-Identifier: GPL-3.0-or-later
"""Dedicated hosts for these tests: containers of the lab's image with mysqld and the keeper, and an application host.

They have their own network, addresses and names, so tests can steal VIPs, freeze hosts and kill keepers without
disturbing the lab. The only code under test that is used here is the keeper itself, run as a process.
"""

from __future__ import annotations

import datetime
import ipaddress
import json
import os
import subprocess
import threading
import zlib
from collections.abc import Callable
from pathlib import Path
from typing import Any

import waiting
from containers import SMALL_SERVER, docker, image

from .commands import Commands

CHECKOUT = Path(__file__).resolve().parents[3]
NAME = f"vip-scratch-{os.getpid()}"
LIBRARY = "/usr/lib/lossless-mysql-ha"
PYTHON = ("env", f"PYTHONPATH={LIBRARY}", "python3")
PACKAGE = "ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper"
V6 = ipaddress.IPv6Network((0xFD5A7C1E << 96 | zlib.crc32(NAME.encode()) << 64, 64))
DATABASES = ("db1", "db2", "db3")
WRITE_PORT, HEALTH_PORT = 3307, 8008

MYSQLD = """[mysqld]
user=mysql
datadir=/var/lib/mysql
socket=/tmp/mysqld.sock
pid_file=/tmp/mysqld.pid
log_error=/var/lib/mysql/error.log
secure_file_priv=NULL
server_id={number}
mysqlx=OFF
skip_name_resolve=ON
gtid_mode=ON
enforce_gtid_consistency=ON
sync_relay_log=1
super_read_only=ON
skip_replica_start=ON
replica_net_timeout=4
plugin_load_add=semisync_source.so
plugin_load_add=semisync_replica.so
loose_rpl_semi_sync_source_timeout=4294967295
loose_rpl_semi_sync_source_wait_no_replica=ON
"""

WATCHER = r"""
import json, select, socket, sys, time
address, family = sys.argv[1], socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET
last = None
while not select.select([sys.stdin], [], [], 0)[0]:
    sock = socket.socket(family, socket.SOCK_STREAM)
    sock.settimeout(0.1)
    try:
        sock.connect((address, 3306))
        sock.settimeout(2)
        sock.recv(1)
        seen = "served"
    except OSError:
        seen = "nothing"
        time.sleep(0.002)
    finally:
        sock.close()
    if seen != last:
        print(json.dumps({"at": time.time(), "what": seen}), flush=True)
        last = seen
    time.sleep(0.003)
"""
"""Reports when an address starts and stops accepting new connections."""


CLAIM = r"""
import socket, sys
interface, address = sys.argv[1:]
mac = bytes.fromhex(open(f"/sys/class/net/{interface}/address").read().strip().replace(":", ""))
sock = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
sock.bind((interface, 0))
own = socket.inet_aton(address)
arp = bytes.fromhex("0001080006040001") + mac + own + bytes(6) + own
sock.send(b"\xff" * 6 + mac + bytes.fromhex("0806") + arp)
"""
"""Announces an IPv4 address once, without having it."""


BUYER = r"""
import json, select, sys, time, pymysql
address, number, port, connection = sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), None
def say(what, error=None):
    print(json.dumps({"at": time.time(), "what": what, "error": error, "number": number}), flush=True)
while not select.select([sys.stdin], [], [], 0.02)[0]:
    try:
        if connection is None:
            connection = pymysql.connect(
                host=address, port=port, user="app", password="app", connect_timeout=1, autocommit=True
            )
            say("connected")
        number += 1
        with connection.cursor() as cursor:
            cursor.execute("INSERT INTO shop.bought VALUES (%s)", (number,))
        say("acknowledged")
    except (pymysql.err.MySQLError, OSError) as error:
        say("error" if connection else "refused", error.args[0] if error.args else str(error))
        connection = None
"""
"""An application that commits one transaction after another through a server's own address."""


def eventually(what: str, holds: Callable[[], Any], within: float = 30.0) -> None:
    waiting.eventually(holds, within, what)


class Client:
    """A program that runs on the application host until ``end``; ``events`` holds what it has reported so far.

    The duration of a test depends on the machine, so a client ends when the test has seen what it waited for.
    """

    def __init__(self, host: Host, program: str, *arguments: str) -> None:
        self.events: list[dict[str, Any]] = []
        self._process = subprocess.Popen(
            ["docker", "exec", "-i", host.container, "python3", "-uc", program, *arguments],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self) -> None:
        assert self._process.stdout is not None
        for line in self._process.stdout:
            self.events.append(json.loads(line))

    def first(self, what: str, after: float = 0.0, error: int | None = None) -> float | None:
        """Return the time of the first such event, in seconds since the epoch; None if there is none yet."""
        return next(
            (
                event["at"]
                for event in list(self.events)
                if event["what"] == what and event["at"] >= after and error in (None, event.get("error"))
            ),
            None,
        )

    def meets(self, what: str, after: float = 0.0, error: int | None = None) -> float:
        """Wait for such an event, and return its time."""
        eventually(f"the client meets {what} {error or ''}", lambda: self.first(what, after, error) is not None)
        found = self.first(what, after, error)
        assert found is not None
        return found

    def goes_on(self, times: int = 50) -> None:
        """Wait for this many further events of any kind."""
        before = len(self.events)
        eventually("the client goes on", lambda: len(self.events) >= before + times)

    def end(self) -> list[dict[str, Any]]:
        """Stop the client, and return all of its events."""
        assert self._process.stdin is not None
        self._process.stdin.close()
        self._process.wait(timeout=180)
        self._reader.join(timeout=30)
        return self.events


class Host:
    """One container."""

    def __init__(self, site: Site, name: str, number: int) -> None:
        self.site = site
        self.name = name
        self.number = number
        self.container = f"{NAME}-{name}"
        self.address = str(site.v4[10 + number])
        self.address6 = str(V6[10 + number])
        self.commands = Commands(self.container)

    def create(self) -> None:
        docker("rm", "-f", "-v", self.container, check=False)
        docker(
            *("run", "-d", "--init", "--name", self.container, "--hostname", self.name, "--network", NAME),
            *("--ip", self.address, "--ip6", self.address6, "--tmpfs", "/run", "-v", "/var/lib/mysql"),
            *("--cap-add", "NET_ADMIN", "--cap-add", "NET_RAW", "--cap-add", "SYS_NICE"),
            # A database host does not forward. With forwarding, packets for a VIP that has moved would still reach it.
            *("--sysctl", "net.ipv4.ip_forward=0", "--sysctl", "net.ipv6.conf.all.forwarding=0"),
            # Docker turns IPv6 off for new interfaces, such as that of a routed VIP.
            *("--sysctl", "net.ipv6.conf.default.disable_ipv6=0"),
            *("-v", f"{CHECKOUT / 'plugins'}:{LIBRARY}/ansible_collections/lossless/mysql_ha/plugins:ro"),
            *("--entrypoint", "tail", image(), "-f", "/dev/null"),
        )

    def run(self, *command: str, check: bool = True, stdin: str | None = None) -> str:
        done = self.commands.run(command, stdin or "")
        assert not (check and done.returncode), f"{self.name}: {command}: {(done.stderr or done.stdout)[-600:]}"
        return done.stdout.strip()

    def freeze(self) -> None:
        """Pause the container. Commands fail until ``docker unpause``."""
        self.commands.close()
        docker("pause", self.container)

    def start(self, name: str, *command: str, log: str = "/dev/null") -> None:
        """Start a background process, under a name for ``signal``."""
        self.run("setsid", "-f", "bash", "-c", f'echo $$ >/run/{name}.pid; exec "$@" >>{log} 2>&1', "-", *command)

    def signal(self, signal: str, name: str) -> None:
        """Send a signal to what ``start`` started."""
        self.run("bash", "-c", f"kill -{signal} $(cat /run/{name}.pid)")

    def runs(self, name: str) -> bool:
        return not self.run("bash", "-c", f"kill -0 $(cat /run/{name}.pid) || echo no", check=False).endswith("no")

    def put(self, path: str, text: str, mode: str = "0600") -> None:
        self.run("bash", "-c", f"umask 077; cat >{path}; chmod {mode} {path}", stdin=text)

    def mac(self) -> str:
        return self.run("cat", "/sys/class/net/eth0/address")

    def has(self, address: str) -> bool:
        found = json.loads(self.run("ip", "-j", "addr", "show", "dev", "eth0"))
        return any(info["local"] == address for info in found[0]["addr_info"])

    # --- mysqld ---------------------------------------------------------------------------------------------------
    def initialise(self) -> None:
        self.put("/etc/my-vip.cnf", MYSQLD.format(number=self.number) + SMALL_SERVER, "0644")
        self.run("chown", "mysql:mysql", "/var/lib/mysql")
        self.run("mysqld", "--defaults-file=/etc/my-vip.cnf", "--initialize-insecure")

    def start_mysqld(self) -> None:
        self.start("mysqld", "mysqld", "--defaults-file=/etc/my-vip.cnf")

    def answers(self) -> bool:
        ping = ("mysqladmin", "-uroot", "-S/tmp/mysqld.sock", "ping")
        return self.run("timeout", "-s", "KILL", "3", *ping, check=False) == "mysqld is alive"

    def sql(self, text: str) -> str:
        return self.run("mysql", "-uroot", "-S/tmp/mysqld.sock", "-BN", stdin=text)

    # --- keeper ---------------------------------------------------------------------------------------------------
    def start_keeper(self, **changes: Any) -> None:
        vips = [{"address": vip, "interface": "eth0"} for vip in self.site.vips]
        settings = {
            "addresses": vips,
            "unix_socket": "/tmp/mysqld.sock",
            "user": "lossless_keeper",
            "password": "k'\"\\%",
            "write_port": WRITE_PORT,
            "health_port": HEALTH_PORT,
            **changes,
        }
        self.put("/etc/keeper.json", json.dumps(settings, indent=1))
        # Same as the keeper's systemd unit.
        urgent = ("nice", "-n", "-10")
        self.start("keeper", *urgent, *self.keeper("--config", "/etc/keeper.json"), log="/var/log/keeper.log")
        newer = ("find", "/run/lossless-mysql-ha/keeper.json", "-newer", "/run/keeper.pid")
        eventually("the keeper is running", lambda: self.run(*newer, check=False))

    def start_health_checks(self) -> None:
        self.start("health", *self.program("health_service", "--port", str(HEALTH_PORT)), log="/var/log/health.log")

    @classmethod
    def keeper(cls, *arguments: str) -> tuple[str, ...]:
        return cls.program("service", *arguments)

    @staticmethod
    def program(name: str, *arguments: str) -> tuple[str, ...]:
        return (*PYTHON, "-m", f"{PACKAGE}.{name}", *arguments)

    def stop_keeper(self) -> None:
        if self.runs("keeper"):
            self.signal("CONT", "keeper")
            self.signal("TERM", "keeper")
            eventually("the keeper ends", lambda: not self.runs("keeper"))

    def watch_addresses(self) -> None:
        """Record the kernel's address events, which are exact, unlike polling."""
        self.run("bash", "-c", "exec >/var/log/addresses.log; rm -f /var/log/addresses.log", check=False)
        self.start("monitor", "stdbuf", "-oL", "ip", "-ts", "-o", "monitor", "address", log="/var/log/addresses.log")

    def dropped_at(self, vip: str, after: float) -> float | None:
        """Return when the kernel removed the address, in seconds since the epoch; None if it did not."""
        for line in self.run("cat", "/var/log/addresses.log").splitlines():
            stamp, _bracket, what = line.partition("] ")
            at = datetime.datetime.fromisoformat(stamp[1:]).replace(tzinfo=datetime.UTC).timestamp()
            if at > after and what.startswith("Deleted") and f" {vip}/" in what:
                return at
        return None

    def status(self) -> dict[str, Any]:
        text = self.run("cat", "/run/lossless-mysql-ha/keeper.json", check=False)
        return dict(json.loads(text)) if text else {}

    def says(self, words: str) -> None:
        """Wait for a log line. The keeper acts first and logs afterwards."""
        eventually(f"the keeper logs {words!r}", lambda: words in self.journal(), within=5)

    def journal(self) -> str:
        return self.run("cat", "/var/log/keeper.log", check=False)


class Site:
    """Three database hosts that replicate with semi-sync, k=1, and an application host."""

    def __init__(self) -> None:
        self.v4 = self._network()
        self.vips = [str(self.v4[100]), str(V6[100])]
        self.hosts = {name: Host(self, name, number) for number, name in enumerate((*DATABASES, "app1"), start=1)}
        self.app = self.hosts["app1"]
        self.databases = [self.hosts[name] for name in DATABASES]
        self.term = 0
        self.bought = 0
        self._uuids: dict[str, str] = {}
        self._clients: list[Client] = []

    def _network(self) -> ipaddress.IPv4Network:
        for third in range(60, 90):
            subnet = f"10.232.{third}.0/24"
            made = docker("network", "create", "--ipv6", "--subnet", str(V6), "--subnet", subnet, NAME, check=False)
            if made:
                return ipaddress.IPv4Network(subnet)
        raise AssertionError("no subnet is free")

    def up(self) -> None:
        for host in self.hosts.values():
            host.create()
        for host in self.databases:
            host.initialise()
            host.start_mysqld()
        for host in self.databases:
            eventually(f"{host.name} answers", host.answers, 60)
            host.sql(
                "SET sql_log_bin=0; SET GLOBAL super_read_only=0;"
                "CREATE USER repl@'%' IDENTIFIED BY 'repl'; GRANT REPLICATION SLAVE ON *.* TO repl@'%';"
                "CREATE USER lossless_keeper@'%' IDENTIFIED BY 'k\\'\"\\\\%';"
                "GRANT REPLICATION CLIENT, SERVICE_CONNECTION_ADMIN, CONNECTION_ADMIN, SYSTEM_VARIABLES_ADMIN ON *.*"
                " TO lossless_keeper@'%';"
                "GRANT SELECT ON performance_schema.* TO lossless_keeper@'%';"
                "GRANT FLUSH_TABLES ON *.* TO lossless_keeper@'%'; GRANT SELECT ON mysql.* TO lossless_keeper@'%';"
                "CREATE USER dba@'%' IDENTIFIED BY 'dba'; GRANT ALL ON *.* TO dba@'%';"
                "CREATE USER app@'%' IDENTIFIED BY 'app'; GRANT ALL ON shop.* TO app@'%';"
                "SET GLOBAL super_read_only=1;"
            )
        self.promote(self.databases[0], create=True)
        for host in self.databases:
            host.sql(
                "SET sql_log_bin=0; SET GLOBAL super_read_only=0;"
                "GRANT SELECT ON lossless_ha.* TO lossless_keeper@'%';"
                "GRANT INSERT, UPDATE ON lossless_ha.heartbeat TO lossless_keeper@'%';"
                + ("" if host is self.databases[0] else "SET GLOBAL super_read_only=1;")
            )

    def uuid(self, host: Host) -> str:
        if host.name not in self._uuids:
            self._uuids[host.name] = host.sql("SELECT @@server_uuid")
        return self._uuids[host.name]

    def members(self) -> str:
        """Return the members for a membership record. These servers have no admin port."""
        return json.dumps(
            [
                {"name": host.name, "host": host.address, "port": 3306, "server_uuid": self.uuid(host)}
                for host in self.databases
            ]
        )

    def follow(self, replica: Host, source: Host) -> None:
        replica.sql(
            "STOP REPLICA; SET GLOBAL rpl_semi_sync_source_enabled=0, GLOBAL rpl_semi_sync_replica_enabled=1;"
            f"CHANGE REPLICATION SOURCE TO SOURCE_HOST='{source.address}', SOURCE_USER='repl', SOURCE_PASSWORD='repl',"
            " SOURCE_AUTO_POSITION=1, SOURCE_CONNECT_RETRY=1, GET_SOURCE_PUBLIC_KEY=1, SOURCE_HEARTBEAT_PERIOD=0.5;"
            "START REPLICA;"
        )

    def catch_up(self, host: Host, other: Host) -> None:
        """Stop both replicas' receivers, and give ``host`` all that either has received, as a failover does.

        With k=1, an acknowledged transaction may be on either replica alone.
        """
        received = "SELECT RECEIVED_TRANSACTION_SET FROM performance_schema.replication_connection_status"
        for replica in (host, other):
            replica.sql("STOP REPLICA IO_THREAD")
            assert replica.sql(f"SELECT WAIT_FOR_EXECUTED_GTID_SET(({received}), 30)") == "0"
        self.follow(host, other)
        executed = other.sql("SELECT REPLACE(@@gtid_executed, '\\n', '')")
        assert host.sql(f"SELECT WAIT_FOR_EXECUTED_GTID_SET('{executed}', 30)") == "0"

    def promote(self, host: Host, *, create: bool = False) -> float:
        """Promote a host manually, without a catch-up. Return when its membership record was acknowledged."""
        others = [other for other in self.databases if other is not host]
        if not create:
            host.sql("STOP REPLICA; SET GLOBAL rpl_semi_sync_replica_enabled=0;")
        for other in others:
            if other.answers():
                self.follow(other, host)
        tables = ""
        if create:
            from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import schema

            tables = "".join(f"{statement};" for statement in schema.CREATE)
            tables += "CREATE DATABASE shop; CREATE TABLE shop.bought (n INT PRIMARY KEY);"
        self.term += 1
        answer = host.sql(
            "SET GLOBAL rpl_semi_sync_source_enabled=1, GLOBAL super_read_only=0;SET GLOBAL read_only=0;"
            + tables
            + "INSERT INTO lossless_ha.term (revision, term, primary_uuid, members, k, wait_point, acknowledgement,"
            f" no_tx_base, proof, run_id, reason) VALUES ({self.term}, {self.term}, @@server_uuid,"
            f" '{self.members()}', 1, 'AFTER_SYNC', 'disk', 0, 'proven', 'test', 'test');"
            " SELECT UNIX_TIMESTAMP(NOW(6));"
        )
        return float(answer.splitlines()[-1])

    def holders(self, vip: str) -> list[str]:
        return [host.name for host in self.databases if host.has(vip)]

    def watch(self, vip: str) -> Client:
        """Start a client that reports ``served`` or ``nothing`` for new connections to the VIP."""
        return self.client(WATCHER, vip)

    def buy(self, host: Host, port: int = 3306) -> Client:
        """Start a client that writes to that server's own address."""
        self.bought += 100_000
        return self.client(BUYER, host.address, str(self.bought), str(port))

    def client(self, program: str, *arguments: str) -> Client:
        """Start another program on the application host; it ends with the test."""
        client = Client(self.app, program, *arguments)
        self._clients.append(client)
        return client

    def end_clients(self) -> None:
        while self._clients:
            self._clients.pop().end()

    def close(self) -> None:
        for name in (*DATABASES, "app1", "thief"):
            docker("rm", "-f", "-v", f"{NAME}-{name}", check=False)
        docker("network", "rm", NAME, check=False)
        for host in self.hosts.values():
            host.commands.close()
