"""Times one full backup on a backup host, with our code or the plain tool. Started there by ``backup_full.py``.

    python3 full_copy.py CONFIG

CONFIG is a private JSON file with method, which, member, user, password, ca and place (the working directory).
``which`` is ours, unchecked (ours without the page check) or bare. Prints seconds, bytes and this process's memory as
JSON. Each variant ends when the backup is on disk.
"""

from __future__ import annotations

import contextlib
import json
import os
import resource
import shutil
import subprocess
import sys
import time
from typing import Any
from unittest import mock

from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full import run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.mydumper_release import (
    SUPPORTED,
    release_of,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.page_check import PageCheck
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.plan import BackupOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.programs import find, option_file, program_of
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.scratch_mysqld import RESTART, ScratchMysqld
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login, Session, get_dialect
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member

WITHIN = 3600.0
THREADS = 2


def ours(method: str, member: Member, login: Login, directory: str) -> None:
    request = run.Request(directory, "ledger", BackupOptions(method, member.name), checksums=False, threads=THREADS)
    run.back_up([member], login, request, lambda _line: None)


def clone(member: Member, login: Login, directory: str) -> None:
    """Clone as an operator would by hand: start an empty server, run the statement, wait for it to finish."""
    with ScratchMysqld(find("mysqld"), os.path.join(directory, "data"), {}) as server:
        server.initialise()
        server.start("--plugin-load-add=mysql_clone.so", "--super-read-only=OFF")
        session = server.session(start_within=WITHIN)
        port = member.replication_port
        session.execute(f"SET GLOBAL clone_valid_donor_list = '{member.host}:{port}'", within=WITHIN)
        session.execute("SET GLOBAL clone_ssl_ca = %s", (login.ca,), within=WITHIN)
        try:
            session.execute(
                "CLONE INSTANCE FROM %s@%s:%s IDENTIFIED BY %s REQUIRE SSL",
                (login.user, member.host, port, login.password),
                within=WITHIN,
                secret=True,
            )
        except HaError:
            """The server shuts down after the clone, expecting a restart."""
        server.wait(WITHIN)
        if server.ended != RESTART:
            raise SystemExit(f"the plain clone failed ({server.ended})")


def mydumper(member: Member, login: Login, directory: str) -> None:
    release = release_of(program_of("mydumper", "").version)
    if release is None:
        raise SystemExit(f"this benchmark needs mydumper {SUPPORTED}")
    with contextlib.closing(Session.connect(member.name, member.host, member.port, login, within=WITHIN)) as session:
        server_version = get_dialect(session, within=WITHIN).version
    options = os.path.join(directory, "login.cnf")
    with open(os.open(options, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="utf-8") as file:
        file.write(option_file(login, member.host, member.port, release.options))
    command = ["mydumper", f"--defaults-file={options}", f"--host={member.host}", f"--port={member.port}"]
    command += [f"--outputdir={directory}/dump", f"--threads={THREADS}", "--rows=1000000", "--ssl", f"--ca={login.ca}"]
    command += [
        "--regex=^(?!(mysql|sys|information_schema|performance_schema)\\.)",
        *release.arguments_for(server_version),
    ]
    subprocess.run(command, check=True, stdin=subprocess.DEVNULL, timeout=WITHIN)


def main(config: dict[str, Any]) -> dict[str, float]:
    member = Member(**config["member"])
    login, directory = Login(config["user"], config["password"], ca=config["ca"]), config["place"]
    os.makedirs(directory, mode=0o700)
    try:
        began = time.monotonic()
        if config["which"] == "ours":
            ours(config["method"], member, login, os.path.join(directory, "repository"))
        elif config["which"] == "unchecked":
            with mock.patch.object(PageCheck, "read", lambda *_chunk: None):
                ours(config["method"], member, login, os.path.join(directory, "repository"))
        else:
            {"clone": clone, "mydumper": mydumper}[config["method"]](member, login, directory)
            subprocess.run(["sync", "--file-system", directory], check=True)
        seconds = time.monotonic() - began
        size = sum(
            os.path.getsize(os.path.join(parent, name))
            for parent, _names, files in os.walk(directory)
            for name in files
        )
        return {"seconds": seconds, "bytes": size, "memory": resource.getrusage(resource.RUSAGE_SELF).ru_maxrss}
    finally:
        shutil.rmtree(directory)


if __name__ == "__main__":
    with open(sys.argv[1], encoding="utf-8") as _file:
        _config = json.load(_file)
    print(json.dumps(main(_config)))
