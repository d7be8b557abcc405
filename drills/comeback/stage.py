"""The steps of one round: the primary's commits wait, it dies, another server is promoted, and it rejoins."""

from __future__ import annotations

import json
import re
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.plan import EMERGENCY, Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.run import fail_over
from ansible_collections.lossless.mysql_ha.plugins.module_utils.services.fault_points import VARIABLE
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.diagnose import LOSSLESS

from drills.comeback import clients, workload
from drills.comeback.clients import Clients, Statements
from drills.errors import DrillError
from drills.recovery import LIBRARY
from drills.two_phase import contents
from drills.two_phase.contents import Contents
from harness import access
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.hosts import KILLED
from harness.paths import WORK
from lab import ansible_core, faults
from lab.config import CHECKOUT

CUT = "replication_cut"
GATE = "ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin.gate"
CONFIG = "/etc/lossless-mysql-ha/rejoin.json"
RECORDS = "/var/lib/lossless-mysql-ha/rejoin"
REJOIN_UNIT = "lossless-mysql-ha-rejoin"
_DROP_IN = f"/run/systemd/system/{REJOIN_UNIT}.service.d"
WAITING_WITHIN = 240.0
DECIDED_WITHIN = 300.0
LOSSLESS_WITHIN = 240.0
_PLAYBOOK_WITHIN = 900
_POLL_INTERVAL = 0.1
_OURS = frozenset({"mysql", "sys", "performance_schema", "information_schema", "lossless_ha"})

_UNCOMMITTED_IN_BINLOG = """
import json, sys
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import tail
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.files import membership
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.index import read_index
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
has = GtidSet.parse(sys.argv[1])
found = tail.read_tail(read_index("/var/lib/mysql/binlog.index", "/var/lib/mysql")[-1], membership(has))
lacking = [each for each in found.transactions if each.gtid and not each.gtid.as_set() <= has
           and not any(table.schema == "lossless_ha" for table in each.tables)]
print(json.dumps({"number": len(lacking), "largest": max((each.end - each.start for each in lacking), default=0)}))
"""


@dataclass(frozen=True)
class Waiting:
    """Unacknowledged transactions in the binlog: their ``number`` and the ``largest`` in bytes; how many clients
    ``succeeded`` (received OK), and the errors that others received.
    """

    asked: int
    number: int
    largest: int
    succeeded: int
    errors: tuple[str, ...]


@dataclass(frozen=True)
class Gtids:
    """A replica's gtid_executed (``server``), read between two reads of the primary's."""

    before: str
    server: str
    after: str


class Stage:
    """One round. ``old`` is the primary at the start, ``new`` the one after the failover."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.hosts = cluster.hosts
        self.old = cluster.primary()
        self.new = ""
        self.term = 0
        self.began = time.time()
        self.started = 0.0

    # --- before ------------------------------------------------------------------------------------------------------
    def socket(self, name: str) -> str:
        return f"/proc/{self.hosts.pid(name)}/root/run/mysqld/mysqld.sock"

    def prepare(self, filled: int = 0) -> Contents:
        """Write the application's acknowledged rows and return the primary's contents.

        :param filled: additional data, in multiples of 50 MiB.
        """
        self.rows(filled)
        return self.contents(self.old.name)

    def rows(self, filled: int = 0) -> None:
        with clients.cursor(self.socket(self.old.name)) as cursor:
            for statement in [*workload.prepare(), *(each for _one in range(filled) for each in workload.large()[0])]:
                cursor.execute(statement)
            cursor.execute("COMMIT")
            cursor.execute("FLUSH BINARY LOGS")

    def write(self, name: str, statements: Sequence[str]) -> None:
        """Run statements on a primary, each committed and acknowledged."""
        with clients.cursor(self.socket(name)) as cursor:
            for statement in statements:
                cursor.execute(statement)

    @contextmanager
    def clients(self, wanted: Sequence[Statements]) -> Iterator[Clients]:
        socket = self.socket(self.old.name)
        with clients.cursor(socket) as cursor:
            cursor.execute("SELECT GREATEST(@@GLOBAL.max_connections, %s) AS wanted", (len(wanted) + 200,))
            # Lasts until the next restart, which follows shortly.
            cursor.execute(f"SET GLOBAL max_connections = {int(cursor.fetchone()['wanted'])}")
        with clients.connected(socket, wanted) as found:
            yield found

    def cut(self) -> None:
        self.hosts.inject(self.old.name, CUT)

    def until_all_wait(self, asked: int) -> tuple[int, int]:
        """Wait until ``asked`` uncommitted transactions are in the binlog. Return their number and the largest size."""
        with clients.cursor(self.socket(self.old.name)) as cursor:
            cursor.execute("SELECT REPLACE(@@GLOBAL.gtid_executed, '\\n', '') AS gtids")
            executed = str(cursor.fetchone()["gtids"])
        ends = time.monotonic() + WAITING_WITHIN
        found = {"number": 0, "largest": 0}
        while found["number"] < asked and time.monotonic() < ends:
            time.sleep(_POLL_INTERVAL)
            found = self.uncommitted_in_binlog(self.old.name, executed)
        return found["number"], found["largest"]

    def uncommitted_in_binlog(self, name: str, executed: str) -> dict[str, int]:
        """Return the number and largest size of the complete application transactions in the last binlog that are not
        in ``executed``.
        """
        output = self.python(name, "-c", _UNCOMMITTED_IN_BINLOG, executed)
        try:
            return dict(json.loads(output.splitlines()[-1]))
        except (ValueError, IndexError) as error:
            raise DrillError(f"{name}: cannot read the binlog: {output[-300:]}") from error

    def python(self, name: str, *arguments: str, **environment: str) -> str:
        given = [f"{key}={value}" for key, value in environment.items()]
        return self.hosts.run(name, "env", f"PYTHONPATH={LIBRARY}", *given, "python3", *arguments)

    def kill(self) -> None:
        self.hosts.kill(self.old.name)

    # --- the failover ------------------------------------------------------------------------------------------------
    def fail_over(self, accept: str = "", within: float = 60.0) -> dict[str, Any]:
        """Fail over, and retry a refusal for ``within`` seconds.

        :returns: ``Report.as_result``.
        :raises HaError: every attempt was refused.
        """
        reach = self.cluster.access
        ends = time.monotonic() + within
        while True:
            try:
                report: dict[str, Any] = fail_over(
                    reach.members,
                    reach.admin,
                    reach.replication,
                    Request(EMERGENCY, accept_data_loss=accept, deadline=10.0),
                    cluster=reach.cluster,
                    journal_directory=str(WORK / "journal"),
                    acknowledgement=reach.acknowledgement,
                ).as_result()
            except HaError:
                if time.monotonic() > ends:
                    raise
                time.sleep(1.0)
                continue
            self.new, self.term = str(report["new_primary"]), int(report["term"])
            return report

    def refusal(self) -> tuple[str, ...]:
        """Return the codes with which the failover is refused; empty if it promoted a server."""
        try:
            self.fail_over(within=5.0)
        except HaError as error:
            reasons = error.evidence.get("reasons") or [{"code": error.code}]
            return tuple(str(reason["code"]) for reason in reasons)
        return ()

    # --- rejoin ------------------------------------------------------------------------------------------------------
    def heal(self) -> None:
        self.hosts.heal(self.old.name, CUT)

    def start(self) -> None:
        """Start mysqld; the pre-start check runs first."""
        self.started = time.time()
        self.hosts.heal(self.old.name, KILLED)

    def restart(self) -> None:
        """Restart mysqld like an operator, and wait until the rejoin service has ended."""
        self.hosts.run(self.old.name, "systemctl", "restart", faults.UNIT)
        # The service is already started: this joins its job and returns when it has ended.
        self.hosts.run(self.old.name, "systemctl", "start", REJOIN_UNIT, check=False)

    def kill_pre_start_check_at(self, point: str) -> int:
        """Run the pre-start check as its unit does, with a fault point. Return the exit status."""
        script = f"env PYTHONPATH={LIBRARY} {VARIABLE}={point} python3 -m {GATE} --config {CONFIG}; echo status $?"
        # The shell also prints "Killed", before or after the status.
        output = self.hosts.run(self.old.name, "sh", "-c", script)
        found = re.search(r"^status (\d+)$", output, re.MULTILINE)
        if found is None:
            raise DrillError(f"cannot determine the exit status of the pre-start check: {output[-300:]}")
        return int(found[1])

    @contextmanager
    def without_pre_start_check(self) -> Iterator[None]:
        """Bypass the pre-start check by moving its configuration away."""
        self.hosts.run(self.old.name, "mv", CONFIG, f"{CONFIG}.aside")
        try:
            yield
        finally:
            self.hosts.run(self.old.name, "sh", "-c", f"test ! -e {CONFIG}.aside || mv {CONFIG}.aside {CONFIG}")

    @contextmanager
    def kill_rejoin_service_at(self, point: str) -> Iterator[None]:
        """Make the rejoin service die at that fault point on every start."""
        text = f"[Service]\\nEnvironment={VARIABLE}={point}\\n"
        script = f"mkdir -p {_DROP_IN} && printf '{text}' >{_DROP_IN}/drill.conf && systemctl daemon-reload"
        self.hosts.run(self.old.name, "sh", "-c", script)
        try:
            yield
        finally:
            self.hosts.run(self.old.name, "sh", "-c", f"rm -f {_DROP_IN}/drill.conf && systemctl daemon-reload")

    def rejoin_service_restarts(self) -> int:
        """Return how often systemd has restarted the rejoin service."""
        return int(self.hosts.run(self.old.name, "systemctl", "show", "-P", "NRestarts", REJOIN_UNIT) or 0)

    def row(self) -> dict[str, str]:
        """Return the old primary's row in the new primary's rejoin table; empty if there is none yet."""
        ask = (
            "SELECT state, gtids, archive, detail, UNIX_TIMESTAMP(written_at) AS at FROM lossless_ha.rejoin"
            " WHERE server_uuid = %s AND term = %s"
        )
        with clients.cursor(self.socket(self.new)) as cursor:
            cursor.execute(ask, (self.old.server_uuid, self.term))
            found = cursor.fetchone() or {}
        return {key: str(value) for key, value in found.items()}

    def until_decided(self, *, past: Sequence[str] = ("", "pending"), within: float = DECIDED_WITHIN) -> dict[str, str]:
        """Return the rejoin row once its state is not in ``past``, or after the timeout."""
        ends = time.monotonic() + within
        while True:
            found = self.row()
            if found.get("state", "") not in past or time.monotonic() > ends:
                return found
            time.sleep(_POLL_INTERVAL)

    def until(self, condition: Callable[[], bool], within: float, what: str) -> None:
        """Wait for the condition, or raise DrillError after the timeout."""
        ends = time.monotonic() + within
        while not condition():
            if time.monotonic() > ends:
                raise DrillError(f"{what}: not within {within:g} s")
            time.sleep(_POLL_INTERVAL)

    def answers(self, name: str) -> bool:
        try:
            with clients.cursor(self.socket(name)) as cursor:
                return bool(cursor.execute("SELECT 1"))
        except DrillError:
            return False

    def until_lossless(self, within: float = LOSSLESS_WITHIN) -> str:
        """Wait, without cloning, until every replica is registered and acknowledges. Return the reason if not, or "".

        The verdict lossless alone is not enough: it does not require every replica to acknowledge.
        """
        ends = time.monotonic() + within
        why = ""
        while time.monotonic() < ends:
            try:
                observation, diagnosis = self.cluster.observe()
                missing = self.cluster.not_acknowledging(observation)
                if diagnosis.verdict == LOSSLESS and not missing:
                    return ""
                why = f"{', '.join(missing)} not registered; " if missing else ""
                why += f"{diagnosis.verdict}: {'; '.join(diagnosis.reasons)}"
                if diagnosis.errant:
                    return why
                self.cluster.converge(frozenset())
            except (HaError, HarnessError) as error:
                why = str(error)
            time.sleep(_POLL_INTERVAL)
        return why or "no server responded"

    def acknowledges(self) -> bool:
        """Return whether the old primary is registered or sends acknowledgements."""
        observation, _diagnosis = self.cluster.observe()
        state = observation.states.get(self.old.name)
        registered = observation.term.acknowledgers if observation.term else ()
        return any(one.server_uuid == self.old.server_uuid for one in registered) or bool(
            state and state.semi_sync.replica_enabled
        )

    def rejoin(self, given_up: str = "") -> tuple[int, str, dict[str, Any]]:
        """Run the playbook rejoin. Return its exit status, its output, and the failed module's result."""
        command = [ansible_core.program("ansible-playbook"), "lossless.mysql_ha.rejoin"]
        command += ["-e", f"mysql_ha_returning={self.old.name}"]
        command += ["-e", f"mysql_ha_given_up={given_up}"] if given_up else []
        done = subprocess.run(
            command,
            check=False,
            capture_output=True,
            text=True,
            timeout=_PLAYBOOK_WITHIN,
            cwd=CHECKOUT,
            env=access.environment(),
        )
        return done.returncode, done.stdout + done.stderr, failed_result(done.stdout)

    # --- evidence ----------------------------------------------------------------------------------------------------
    def rejoin_log(self) -> list[str]:
        """Return what the pre-start check and the rejoin service logged to the systemd journal during this round."""
        command = ("journalctl", "-u", "mysql", "-u", REJOIN_UNIT, "--since", f"@{int(self.began)}", "-o", "cat")
        lines = self.hosts.run(self.old.name, *command).splitlines()
        return [
            line for line in lines if line.startswith(("lossless-mysql-ha restart gate:", "lossless-mysql-ha rejoin:"))
        ]

    def manifest(self, path: str) -> dict[str, Any]:
        """Return a summary of a rejoin archive's manifest on the old primary's host; empty if there is none."""
        text = self.hosts.run(self.old.name, "sh", "-c", f"cat '{path}/manifest.json' 2>/dev/null || echo '{{}}'")
        found: dict[str, Any] = json.loads(text)
        return {"found": found.get("found", ""), "transactions": len(found.get("transactions") or [])}

    def kept(self) -> list[str]:
        """Return the files written during this round that preserve the truncated part or the tail of the binlog."""
        since = f"@{int(self.began)}"
        # The directory does not exist until a file has been preserved.
        find = f"test ! -e {RECORDS} || find {RECORDS} -name '{self.old.server_uuid}-*' -newermt {since} -size +0"
        return self.hosts.run(self.old.name, "sh", "-c", find).splitlines()

    def contents(self, name: str) -> Contents:
        """Return every application table on one server, by schema-qualified name."""
        tables: dict[str, contents.Table] = {}
        gtids = ""
        with clients.cursor(self.socket(name)) as cursor:
            cursor.execute("SELECT SCHEMA_NAME AS name FROM information_schema.SCHEMATA")
            for schema in sorted({str(row["name"]) for row in cursor.fetchall()} - _OURS):
                found = contents.read(cursor, schema)
                gtids = found.gtids
                tables.update({f"{schema}.{table}": one for table, one in found.tables.items()})
        return Contents(gtids, tables)

    def all_contents(self) -> dict[str, tuple[Contents, Gtids | None]]:
        """Return the contents of the primary, and of every other server once it has caught up."""
        primary = self.new or self.old.name
        found: dict[str, tuple[Contents, Gtids | None]] = {primary: (self.contents(primary), None)}
        for member in self.cluster.access.members:
            if member.name == primary:
                continue
            before = self._executed(primary)
            with clients.cursor(self.socket(member.name)) as cursor:
                cursor.execute("SELECT WAIT_FOR_EXECUTED_GTID_SET(%s, 60) AS late", (before,))
                cursor.fetchall()
            own = self._executed(member.name)
            found[member.name] = (self.contents(member.name), Gtids(before, own, self._executed(primary)))
        return found

    def _executed(self, name: str) -> str:
        with clients.cursor(self.socket(name)) as cursor:
            cursor.execute("SELECT REPLACE(@@GLOBAL.gtid_executed, '\\n', '') AS gtids")
            return str(cursor.fetchone()["gtids"])

    def clean(self) -> None:
        """Heal all faults and drop the application's schema, whatever happened."""
        self.hosts.run(self.old.name, "sh", "-c", f"test ! -e {CONFIG}.aside || mv {CONFIG}.aside {CONFIG}")
        # Heal the network first: a starting server polls its peers.
        self.heal()
        self.hosts.heal()
        self.cluster.repair()
        with clients.cursor(self.socket(self.cluster.primary().name)) as cursor:
            cursor.execute(f"DROP DATABASE IF EXISTS {workload.SCHEMA}")


def failed_result(output: str) -> dict[str, Any]:
    """Return the failed task's result from the output of ansible-playbook; empty if no task failed. Pure."""
    for line in output.splitlines():
        if line.startswith("fatal: ") and "=> {" in line:
            try:
                return dict(json.loads(line[line.index("=> {") + 3 :]))
            except ValueError:
                continue
    return {}
