# SPDX-License-Identifier: BSD-2-Clause
"""The MySQL client programs on this host: find them, pass them a login, and use ``mysql`` as a session."""

from __future__ import annotations

import contextlib
import os
import re
import secrets
import select
import subprocess
import time
from typing import Any, Mapping, Optional, Sequence

from ...errors import HaError
from ...mysql_errors import ER
from ...programs import commands
from ...server import dialect
from ...server.session import ConnectFailed, Login, Row, StatementFailed
from ...server.state import FAILED, LOGIN_FAILED, NEXT_STEP, NOT_SUPPORTED, TLS_FAILED, Member
from ...sql_text import string_literal
from ...version import VERSION
from ..programs import environment, find, option_file, version_in

_INSTALL_HINT = "The package is mysql-server-core on Debian and Ubuntu, mysql on RHEL; its service is not needed."
_VERSION_WITHIN = 20.0
_CLIENT_ERRORS = range(2000, 3000)
"""Error numbers of the client, which no server sends."""


def programs(given: str = "") -> tuple[str, str]:
    """Return the paths of ``mysqlbinlog`` and of the ``mysql`` next to it.

    :param given: the path of mysqlbinlog, if it is not found by name.
    :raises HaError: ``backup_program_missing``, ``backup_program_unfit``.
    """
    binlog = find(given or "mysqlbinlog")
    if not binlog:
        raise _missing(given or "mysqlbinlog")
    done = commands.run([binlog, "--no-defaults", "--version"], timeout=_VERSION_WITHIN)
    if done.error:
        raise done.error
    output = (done.stdout + done.stderr).strip()
    is_mariadb = "mariadb" in (output + os.path.realpath(binlog)).lower()
    problem = "from MariaDB" if is_mariadb else "too old"
    if is_mariadb or dialect.version_tuple(version_in(output)) < dialect.OLDEST:
        raise HaError(
            "backup_program_unfit",
            f"{binlog} is {problem} ({output}): mysqlbinlog of MySQL 8.0.26 or later is required",
            evidence={"program": binlog, "said": output},
            next_step=f"Install the mysqlbinlog of the server's release. {_INSTALL_HINT}",
        )
    sibling = os.path.join(os.path.dirname(os.path.realpath(binlog)), "mysql")
    mysql = find(sibling) or find("mysql")
    if not mysql:
        raise _missing("mysql")
    return binlog, mysql


def _missing(name: str) -> HaError:
    return HaError(
        "backup_program_missing",
        f"the engine mysqlbinlog needs {name}, which is not installed on this host",
        evidence={"program": name},
        next_step=f"Install it, or set backup_stream_engine to native. {_INSTALL_HINT}",
    )


def start(
    program: str, arguments: Sequence[str], login: Login, member: Member, **popen_options: Any
) -> subprocess.Popen[bytes]:
    """Start a client with a login that appears in no argument, no environment variable and no file on disk.

    :param popen_options: as for ``Popen``.
    :raises HaError: ``backup_program_missing``.
    """
    options = os.memfd_create("options")
    try:
        # The clients ignore a world-writable option file.
        os.fchmod(options, 0o600)
        os.write(options, option_file(login, member.host, member.port).encode())
        tls = f"--ssl-mode={'VERIFY_IDENTITY' if login.ca else 'REQUIRED'}"
        command = [program, f"--defaults-file=/proc/self/fd/{options}", "--protocol=TCP", tls, *arguments]
        # pylint: disable-next=ansible-bad-function
        return subprocess.Popen(command, pass_fds=(options,), env=environment(), **popen_options)
    except OSError as error:
        raise _missing(program) from error
    finally:
        os.close(options)


class MysqlCliSession:
    """A session with one server through ``mysql``, with the methods that the archiver needs. Not thread-safe."""

    def __init__(self, program: str, login: Login, member: Member, *, within: float) -> None:
        """Start the ``mysql`` client, connect to the member, and check that its version is supported.

        :raises ConnectFailed: the connection or the login failed, or the version is not supported.
        """
        self._name = member.name
        self._end = f"end_{secrets.token_hex(8)}".encode()
        self._process = start(
            program,
            ["--batch", "--unbuffered", "--no-auto-rehash", "--skip-reconnect", "--default-character-set=utf8mb4"],
            login,
            member,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
        )
        try:
            self.version = str(self.one("SELECT VERSION() AS version", within=within)["version"])
        except StatementFailed as error:
            self.close()
            kind = FAILED
            if error.errno:
                kind = TLS_FAILED if error.errno == ER.SSL_CONNECTION else LOGIN_FAILED
            if error.errno != ER.SSL_CONNECTION and error.errno in _CLIENT_ERRORS:
                kind = FAILED
            raise _not_connected(member, kind, error.message, error.errno) from error
        why = dialect.unsupported(self.version, "")
        if why:
            self.close()
            raise _not_connected(member, NOT_SUPPORTED, why, 0)

    def one(self, sql: str, values: Sequence[Any] = (), *, within: float) -> Row:
        """Return the first row, or an empty dict."""
        rows = self.query(sql, values, within=within)
        return rows[0] if rows else {}

    def query(self, sql: str, values: Sequence[Any] = (), *, within: float) -> list[Row]:
        """Return the rows, with every value as text.

        :raises StatementFailed: ``sql_error`` with ``errno``, ``deadline_exceeded``; the session is closed afterwards.
        """
        if values:
            sql %= tuple(map(string_literal, values))
        # mysql cannot send our connection attributes, so service_versions reads the version from this end marker.
        lines = self._answer(f"{sql};\nSELECT '{VERSION}' AS {self._end.decode()};\n".encode(), within)
        if not lines:
            return []
        names = lines[0].decode().split("\t")
        return [dict(zip(names, map(_value, line.decode("utf-8", "replace").split("\t")))) for line in lines[1:]]

    def _answer(self, statements: bytes, within: float) -> Sequence[bytes]:
        """Send statements and return the output lines before those of the end marker."""
        stdin_pipe, stdout_pipe = self._process.stdin, self._process.stdout
        if stdin_pipe is None or stdout_pipe is None:
            raise AssertionError("stdin and stdout are pipes")
        with contextlib.suppress(OSError):
            stdin_pipe.write(statements)
            stdin_pipe.flush()
        poll, deadline, output = select.poll(), time.monotonic() + within, b""
        poll.register(stdout_pipe, select.POLLIN)
        marked = self._end + f"\n{VERSION}\n".encode()
        while not output.endswith(marked):
            left = deadline - time.monotonic()
            if left <= 0 or not poll.poll(left * 1000):
                self.close()
                raise StatementFailed("deadline_exceeded", f"{self._name}: no response within {within:g} s")
            chunk = os.read(stdout_pipe.fileno(), 1 << 16)
            if not chunk:
                raise self._failed()
            output += chunk
        return output[: -len(marked)].splitlines()

    def _failed(self) -> StatementFailed:
        """Return the error with which ``mysql`` exited; it exits at the first one."""
        _out, output = self._process.communicate()
        text = " ".join(line for line in output.decode("utf-8", "replace").splitlines() if "[Warning]" not in line)
        number = re.search(r"ERROR (\d+)", text)
        return StatementFailed(
            "sql_error", f"{self._name}: {text or 'mysql exited'}", errno=int(number[1]) if number else 0
        )

    def close(self) -> None:
        self._process.kill()
        self._process.communicate()


def _not_connected(member: Member, kind: str, why: str, number: int) -> ConnectFailed:
    evidence: Mapping[str, Any] = {"member": member.name, "host": member.host, "port": member.port, "errno": number}
    return ConnectFailed(kind, why, errno=number, evidence=evidence, next_step=NEXT_STEP[kind])


_ESCAPES = {"\\n": "\n", "\\t": "\t", "\\0": "\0", "\\\\": "\\"}


def _value(text: str) -> Optional[str]:
    """Undo the escaping of ``mysql --batch``."""
    return None if text == "NULL" else re.sub(r"\\.", lambda found: _ESCAPES.get(found[0], found[0]), text)
