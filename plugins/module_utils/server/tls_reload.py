# SPDX-License-Identifier: BSD-2-Clause
"""Let mysqld load its certificate files. Established connections are not affected.

ALTER INSTANCE RELOAD TLS takes effect at once, but returns only when no client is in its TLS handshake. That can be
never: mysqld does not time out a handshake whose client has vanished, and those of a busy server overlap.
"""

from __future__ import annotations

import contextlib
import os
from typing import Callable

from ..programs import openssl
from . import client_sessions
from .deadline import Deadline
from .session import Session, StatementFailed

_SETTINGS = """SELECT @@GLOBAL.admin_ssl_cert AS mysql_admin, @@GLOBAL.ssl_cert AS mysql_main,
    @@GLOBAL.datadir AS datadir, @@GLOBAL.connect_timeout AS timeout"""
_LOADED = """SELECT CONCAT('notAfter=', VALUE) AS expiry FROM performance_schema.tls_channel_status
    WHERE CHANNEL = %s AND PROPERTY = 'Ssl_server_not_after'"""
_HANDSHAKES = """SELECT PROCESSLIST_ID AS id FROM performance_schema.threads
    WHERE NAME = 'thread/sql/one_connection' AND PROCESSLIST_USER IS NULL AND PROCESSLIST_ID IS NOT NULL"""


def reload_tls(session: Session, connect: Callable[[], Session], *, within: float) -> None:
    """Reload each channel on a connection of its own, because a timeout closes it."""

    def handshakes() -> set[int]:
        return {int(row["id"]) for row in session.query(_HANDSHAKES, within=within)}

    def is_loaded(channel: str) -> bool:
        expiry = openssl.run("x509", "-noout", "-enddate", "-in", os.path.join(settings["datadir"], settings[channel]))
        return {"expiry": expiry.strip()} in session.query(_LOADED, (channel,), within=within)

    settings, begun = session.one(_SETTINGS, within=within), handshakes()
    deadline = Deadline(min(float(settings["timeout"]), within))
    stalled = deadline.wait_until(lambda: begun & handshakes(), 0.1, lambda left: not left)
    for thread in stalled:
        client_sessions.end(session, thread, within=within)
    # KILL closes the socket, but until its thread ends, that still reads and writes the file descriptor. A new
    # connection would get the same descriptor, and lose its data or receive the other handshake's TLS alert.
    Deadline(within).wait_until(lambda: not stalled & handshakes(), 0.02)
    # An adopted server has no certificate for the admin interface before its first restart, and would raise error 3888.
    for channel in ("mysql_main", "mysql_admin") if settings["mysql_admin"] else ("mysql_main",):
        with contextlib.closing(connect()) as reloading:
            try:
                reloading.execute(f"ALTER INSTANCE RELOAD TLS FOR CHANNEL {channel}", within=within)
            except StatementFailed as error:
                if error.code != "deadline_exceeded" or not handshakes() or not is_loaded(channel):
                    raise
