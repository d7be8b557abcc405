# SPDX-License-Identifier: BSD-2-Clause
"""Renew this host's certificates from the CA host, when they are due. A timer runs this.

mysqld loads the new one without closing a connection, and a witness does so by itself.
"""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import functools
import json
import socket
import subprocess
import time
from pathlib import Path
from typing import Optional, Sequence

from ..errors import HaError
from ..files import durable_file
from ..housekeeping import facts
from ..programs import openssl
from ..server.session import Login, Session
from ..server.tls_reload import reload_tls
from ..services.service_log import ERROR, INFO, log
from .authority import refused

SETTINGS = "renewal.json"
_WITHIN, _LONGEST_RESPONSE, _DAY = 30.0, 1 << 20, 86400


@dataclasses.dataclass(frozen=True)
class Settings:
    """The settings for renewing this host's certificates.

    :param host: the CA host, which listens on ``port``.
    :param socket: the Unix socket of the mysqld that uses the certificate.
    """

    cluster: str
    name: str
    host: str
    port: int
    days: float
    renew_before_days: float
    socket: str = ""

    def is_due(self, seconds_left: float) -> bool:
        """Return whether a certificate must be replaced: it expires soon, or outlasts the configured lifetime.

        The second case arises after the lifetime was shortened.
        """
        return not self.renew_before_days <= seconds_left / _DAY <= self.days


def _fetch(settings: Settings) -> str:
    try:
        with socket.create_connection((settings.host, settings.port), _WITHIN) as connection:
            connection.sendall(json.dumps({"cluster": settings.cluster, "name": settings.name}).encode() + b"\n")
            with connection.makefile("rb") as stream:
                response = dict(json.loads(stream.readline(_LONGEST_RESPONSE)))
    except (OSError, TypeError, ValueError) as error:
        raise refused(f"no answer from the CA on {settings.host}, port {settings.port}: {error}") from error
    if "certificate" not in response:
        raise refused(f"the CA refuses: {response.get('error')!r}")
    return str(response["certificate"])


def renew(directory: Path, settings: Settings) -> None:
    """Replace the certificate if it is due. The response is not trusted before it is verified."""
    path = directory / "cert.pem"
    old = path.read_text(encoding="ascii")
    expires = openssl.expiry(old)
    if not settings.is_due(expires - time.time()):
        return
    new = openssl.run("x509", stdin=_fetch(settings))
    openssl.run("verify", "-CAfile", directory / "ca.pem", stdin=new)
    if openssl.identity(new) != openssl.identity(old):
        raise refused("the CA has sent a certificate with another key, issuer or name")
    if openssl.expiry(new) < min(expires, time.time() + settings.renew_before_days * _DAY):
        raise refused("the CA has sent a certificate that expires sooner")
    durable_file.replace(str(path), new, mode=0o644).close()
    log(INFO, f"renewed {path} until {time.asctime(time.gmtime(openssl.expiry(new)))} UTC")


def _load(directory: Path, unix_socket: str) -> None:
    """Let mysqld load the file, also if an earlier run failed to."""
    login = Login("root", unix_socket=unix_socket)
    connect = functools.partial(Session.connect, "this server", "localhost", 0, login, within=_WITHIN)
    with contextlib.closing(connect()) as session:
        if facts.certificates(session).get("server") != openssl.expiry((directory / "cert.pem").read_text("ascii")):
            reload_tls(session, connect, within=_WITHIN)


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(description="Renew the certificates in these directories.")
    parser.add_argument("directories", type=Path, nargs="+")
    status = 0
    for directory in (each for each in parser.parse_args(arguments).directories if (each / SETTINGS).exists()):
        try:
            values = json.loads((directory / SETTINGS).read_bytes())
            if values.get("port"):
                settings = Settings(**values)
                renew(directory, settings)
                if settings.socket and Path(settings.socket).exists():
                    _load(directory, settings.socket)
        except (HaError, OSError, TypeError, ValueError, subprocess.SubprocessError) as error:
            log(ERROR, f"cannot renew the certificate in {directory}: {error}")
            status = 1
    return status


if __name__ == "__main__":
    raise SystemExit(main())
