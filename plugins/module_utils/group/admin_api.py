# SPDX-License-Identifier: BSD-2-Clause
"""Writing the metadata of a running group with the AdminAPI of MySQL Shell, where that is installed.

Everything else is left to the planners, which verify what Shell does not check. The password is passed on standard
input, and Shell stores nothing: its home is a temporary directory. It logs in as an administrator, because none of the
collection's accounts has GRANT OPTION.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import shutil
import tempfile
from typing import Iterator, Sequence

from ..errors import HaError
from ..programs import commands
from ..server import accounts
from ..server.dialect import version_tuple
from ..server.session import Login, Session
from ..server.state import Member

_WITHIN = 600.0
_NEEDED = "CREATE USER, REPLICATION SLAVE, GRANT OPTION"
_NAME = re.compile(r"\w[\w.-]{0,62}", re.ASCII)


def objection(program: str, cluster: str, primary: Member, login: Login, *, within: float) -> str:
    """Return why MySQL Shell cannot be used, or "" if it can."""
    if not shutil.which(program):
        return f"{program} is not installed"
    session = Session.connect(primary.name, primary.host, primary.replication_port, login, within=within)
    with contextlib.closing(session):
        shown = [str(line) for row in session.query("SHOW GRANTS", within=within) for line in row.values()]
    return unfit(_run(program, ["--version"]), session.version, cluster, shown)


def unfit(shell: str, server: str, cluster: str, grants: Sequence[str]) -> str:
    """Return why this MySQL Shell, cluster name or account is unsuitable, or "" if all are suitable.

    :param shell: the output of ``mysqlsh --version``.
    """
    found = re.search(r"Ver (\d+\.\d+\.\d+)", shell)
    # An older Shell refuses the server. A newer one writes metadata that the Router of the servers' series may not
    # read.
    if not found or version_tuple(found[1])[:2] != version_tuple(server)[:2]:
        return f"its version is {found[1] if found else 'unknown'}, but the servers run {server}"
    if not _NAME.fullmatch(cluster):
        return f"it does not accept the cluster name {cluster}"
    # Shell would drop the recovery accounts, and only then find that it cannot create them again.
    if accounts.difference([(_NEEDED, "*.*")], grants).lacking:
        return f"its account needs {_NEEDED}"
    return ""


def adopt(program: str, cluster: str, primary: Member, login: Login, recovery_host: str, manual_start: bool) -> None:
    """Adopt the running group with MySQL Shell, which gives the recovery accounts new passwords.

    :raises HaError: ``mysqlsh_failed``.
    """
    given = {
        "host": primary.host,
        "port": primary.replication_port,
        "user": login.user,
        "ssl-mode": "VERIFY_IDENTITY" if login.ca else "REQUIRED",
        "ssl-ca": login.ca,
        "ssl-cert": login.cert,
        "ssl-key": login.key,
    }
    options = [f"--{name}={value}" for name, value in given.items() if value]
    options += ["--mysql", "--json=raw", "--passwords-from-stdin", "--save-passwords=never"]
    call = ["dba", "create-cluster", cluster, "--adoptFromGR=true", f"--replicationAllowedHost={recovery_host}"]
    _run(program, [*options, "--", *call, f"--manualStartOnBoot={json.dumps(manual_start)}"], login.password)


def _run(program: str, arguments: Sequence[str], password: str = "") -> str:
    with tempfile.TemporaryDirectory() as home:
        environment = {**os.environ, "HOME": home, "MYSQLSH_USER_CONFIG_HOME": home}
        done = commands.run([program, *arguments], stdin=f"{password}\n", env=environment, timeout=_WITHIN)
    if done.rc:
        message = "; ".join(_errors(f"{done.stdout}\n{done.stderr}")) or done.stderr.strip()[-500:]
        raise _failed(f"{message} (status {done.rc})")
    return done.stdout


def _errors(output: str) -> Iterator[str]:
    for line in output.splitlines():
        try:
            error = json.loads(line)["error"]
        except (ValueError, KeyError, TypeError):
            continue
        yield str(error.get("message") if isinstance(error, dict) else error).strip()


def _failed(message: str) -> HaError:
    return HaError(
        "mysqlsh_failed",
        f"MySQL Shell could not write the metadata: {message}",
        next_step="Run the playbook again. If it still fails, omit mysqlsh_user to write the metadata without Shell.",
    )
