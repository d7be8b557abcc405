"""Client faults: connection exhaustion, local writers, a long transaction and a cold authentication cache."""

from __future__ import annotations

from lab.faults.mysqld import running_pid
from lab.faults.target import EFFECT_SECONDS, Target
from lab.process import wait_until

CONNECTIONS_UNIT = "lab-connections.service"
CLIENTS_UNIT = "lab-local-clients.service"
CLIENTS_NOTES = "/run/lab-local-clients"
CLIENTS_TABLE = "lab_local.entry"
LOCAL_CLIENTS = 4
TRANSACTION_UNIT = "lab-long-transaction.service"
SOCKET = "/run/mysqld/mysqld.sock"
ROOT_LOGIN = "user='root', read_default_file='~/.my.cnf'"


def connections_exhausted(target: Target) -> None:
    """Use up max_connections, including the connection reserved for administrators."""
    running_pid(target)
    program = (
        "import pymysql, time; held = []\n"
        "while True:\n"
        "    try:\n"
        f"        held.append(pymysql.connect(unix_socket='{SOCKET}', {ROOT_LOGIN}))\n"
        "    except pymysql.err.OperationalError as error:\n"
        "        if error.args[0] != 1040: raise\n"
        "        time.sleep(0.05)\n"
    )
    target.start_unit(CONNECTIONS_UNIT, "python3", "-c", program)
    command = [*target.lab.config.mysql_command.split(), "-e", "SELECT 1"]
    wait_until(
        lambda: "1040" in target.run(*command, check=False),
        deadline=EFFECT_SECONDS,
        what=f"{target.host} refusing connections",
        hint=f"python -m lab exec {target.host} -- journalctl -u {CONNECTIONS_UNIT}",
        every=0.1,
    )


def heal_connections_exhausted(target: Target) -> None:
    target.stop_unit(CONNECTIONS_UNIT)


_CLIENTS_PROGRAM = f"""\
import itertools, os, threading, time, pymysql
notes = os.open("{CLIENTS_NOTES}", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
first = int(time.time() * 1000) * 1000
ids = itertools.count(first)
def client():
    while True:
        try:
            connection = pymysql.connect(unix_socket="{SOCKET}", {ROOT_LOGIN}, autocommit=None)
            connection.query("SET SESSION autocommit = 1")
            while True:
                identifier = next(ids)
                connection.query(f"INSERT INTO {CLIENTS_TABLE} VALUES ({{identifier}})")
                os.write(notes, f"{{identifier}}\\n".encode())
                time.sleep(0.02)
        except (pymysql.err.Error, OSError):
            time.sleep(0.1)
threads = [threading.Thread(target=client) for _number in range({LOCAL_CLIENTS})]
for thread in threads:
    thread.start()
"""


def local_clients(target: Target) -> None:
    """Start clients on the host that keep writing regardless of the network and log each acknowledged commit."""
    running_pid(target)
    heal_local_clients(target)
    target.run("rm", "-f", CLIENTS_NOTES)
    target.start_unit(CLIENTS_UNIT, "python3", "-c", _CLIENTS_PROGRAM)
    table = CLIENTS_TABLE.partition(".")[2]
    wait_until(
        lambda: (
            target.sql(
                f"SELECT COUNT(*) FROM performance_schema.processlist WHERE INFO LIKE 'INSERT INTO %{table} VALUES%'"
            )
            != "0"
            or target.run("sh", "-c", f"cat {CLIENTS_NOTES}", check=False) != ""
        ),
        deadline=EFFECT_SECONDS,
        what=f"clients on {target.host} writing",
        hint=f"check that {CLIENTS_TABLE} (id BIGINT) exists, then: journalctl -u {CLIENTS_UNIT} on {target.host}",
        every=0.1,
    )


def heal_local_clients(target: Target) -> None:
    target.stop_unit(CLIENTS_UNIT)


def long_transaction(target: Target) -> None:
    """Start a client that opens a transaction, inserts a row and never commits."""
    running_pid(target)
    heal_long_transaction(target)
    statements = f"BEGIN; INSERT IGNORE INTO {target.table} (id) VALUES (-1); DO SLEEP(86400);"
    target.start_unit(
        TRANSACTION_UNIT, "sh", "-c", f'echo "{statements}" | {target.lab.config.mysql_command} --unbuffered'
    )
    wait_until(
        lambda: (
            target.sql("SELECT COUNT(*) FROM performance_schema.processlist WHERE INFO LIKE 'DO SLEEP(86400)%'")
            not in ("", "0")
        ),
        deadline=EFFECT_SECONDS,
        what=f"opening a transaction on {target.host}",
        hint=f"python -m lab exec {target.host} -- journalctl -u {TRANSACTION_UNIT}",
        every=0.1,
    )


def heal_long_transaction(target: Target) -> None:
    target.stop_unit(TRANSACTION_UNIT)


def authentication_cache_cold(target: Target) -> None:
    """Flush the caching_sha2_password cache, so that the next logins need full authentication."""
    running_pid(target)
    target.sql("FLUSH LOCAL PRIVILEGES")
