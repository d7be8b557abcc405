"""The SQL statement SHUTDOWN, which bypasses the unit's stop guard, while commits wait for an acknowledgement."""

from __future__ import annotations

from lab.faults import mysqld, network
from lab.faults.clients import ROOT_LOGIN, SOCKET
from lab.faults.target import Target

# One program on the host does both the partition and the SHUTDOWN. The keeper ends waiting sessions as soon as its
# lease expires, and a busy machine needs longer than that for two separate faults.
_PROGRAM = f"""\
import subprocess, sys, time, pymysql
cursor = pymysql.connect(unix_socket="{SOCKET}", {ROOT_LOGIN}, autocommit=True).cursor()

def committing():
    cursor.execute(
        "SELECT THREAD_ID, EVENT_ID FROM performance_schema.events_statements_current JOIN performance_schema.threads"
        " USING (THREAD_ID) WHERE END_EVENT_ID IS NULL AND EVENT_NAME = 'statement/sql/commit'"
        " AND CONNECTION_TYPE <> 'Socket'"
    )
    return set(cursor.fetchall())

subprocess.run(["nft", sys.argv[1]], check=True)
before = set()
for attempt in range(20):
    now = committing()
    if now & before:
        open("{mysqld.STOPPED_MARK}", "w").close()
        cursor.execute("SHUTDOWN")
        sys.exit()
    before = now
    time.sleep(0.15)
sys.exit("no COMMIT of a remote client is waiting; start a writer first")
"""


def shutdown_while_commits_wait(target: Target) -> None:
    """Partition the host and issue SHUTDOWN. Return once it has begun; mysqld then runs for about 10 more seconds."""
    mysqld.running_pid(target)
    target.run("python3", "-c", _PROGRAM, network.replication_cut_script(target))


def heal_shutdown(target: Target) -> None:
    """Finish the shutdown before restoring the network, so that no waiting commit reaches a replica late."""
    if target.running and target.run("sh", "-c", f"test -e {mysqld.STOPPED_MARK} && echo stopped", check=False):
        target.run("systemctl", "stop", mysqld.UNIT)
    network.heal_replication_cut(target)
    mysqld.heal_mysqld_stop(target)
