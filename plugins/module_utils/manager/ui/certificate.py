# SPDX-License-Identifier: BSD-2-Clause
"""The certificate of the manager's HTTPS listener, which is renewed while the manager runs."""

from __future__ import annotations

import os
import socket
import ssl
from pathlib import Path
from typing import Optional

from ...errors import HaError
from ...programs import openssl
from ...services.http_service import LogFunction, listen_error, resolve
from ...services.service_log import ERROR
from ..access import Https


def _load_context(https: Https) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    try:
        # Without a password, OpenSSL would prompt for that of an encrypted key.
        context.load_cert_chain(https.certificate, https.key, password="")
    except OSError as error:
        raise HaError(
            "config_unreadable",
            f"cannot load the certificate {https.certificate} with its key {https.key}: {error.strerror}",
            evidence={"path": https.certificate},
            next_step="Run the playbook lossless.mysql_ha.manager. Your own key must match, and have no passphrase.",
        ) from error
    return context


def check_listener(https: Https) -> None:
    """Check the files and the address, before a running manager is restarted with them.

    :raises HaError: ``config_unreadable``, ``listen_failed``.
    """
    _load_context(https)
    try:
        family, target = resolve(https.address, 0)
        with socket.socket(family) as probe:
            probe.bind(target)
    except OSError as error:
        raise listen_error(https.address, error.strerror or str(error)) from error


class Certificate:
    """Loads the files when they change, and keeps the last valid pair.

    Without one, handshakes fail but the manager runs: a damaged certificate must not prevent a failover.
    """

    def __init__(self, https: Https, log: LogFunction) -> None:
        self._https = https
        self._log = log
        self._context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._seen: list[tuple[int, int]] = []
        self._expiry: Optional[float] = None
        self._refresh()

    def expiry(self) -> Optional[float]:
        """Return when the certificate that the next client would get expires, or None if none has been loaded."""
        self._refresh()
        return self._expiry

    def wrap_socket(self, sock: socket.socket, *, server_side: bool, do_handshake_on_connect: bool) -> ssl.SSLSocket:
        self._refresh()
        return self._context.wrap_socket(sock, server_side, do_handshake_on_connect)

    def _refresh(self) -> None:
        stamps = [_stamp(self._https.certificate), _stamp(self._https.key)]
        if stamps != self._seen:
            self._seen = stamps
            try:
                self._context = _load_context(self._https)
                self._expiry = openssl.expiry(Path(self._https.certificate).read_text("ascii", "ignore"))
            except (HaError, OSError) as error:
                self._log(ERROR, f"HTTPS: {error}")


def _stamp(path: str) -> tuple[int, int]:
    try:
        found = os.stat(path)
    except OSError:
        return 0, 0
    return found.st_ino, found.st_ctime_ns
