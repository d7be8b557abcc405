# SPDX-License-Identifier: BSD-2-Clause
"""Client for the manager's HTTP service, over its Unix socket (root needs no token) or a URL."""

from __future__ import annotations

import codecs
import dataclasses
import http.client
import json
import os
import socket
import ssl
import stat
import urllib.parse
from pathlib import Path
from typing import Any, Mapping, Optional

from ...errors import HaError

SOCKET = "/run/lossless-mysql-ha-manager/manager.sock"
ANSWER_LIMIT = 64 << 20


class _SocketConnection(http.client.HTTPConnection):
    """An HTTP connection over a Unix socket."""

    def __init__(self, path: str, timeout: float) -> None:
        super().__init__("localhost", timeout=timeout)
        self._path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self._path)


@dataclasses.dataclass(frozen=True)
class Client:
    """A client for the manager at ``url``, or else at ``socket_path``. ``timeout``: seconds to wait for a response."""

    socket_path: str = SOCKET
    url: str = ""
    token: str = dataclasses.field(default="", repr=False)
    timeout: float = 10.0
    ca_file: str = ""

    def get(self, *parts: str, query: Optional[Mapping[str, str]] = None) -> Any:
        """Send a GET request, such as ``get("api", "clusters", name)``, and return the decoded response.

        :raises HaError: ``manager_unreachable``, or the error that the manager returned.
        """
        tail = "?" + urllib.parse.urlencode(query) if query else ""
        return self._request("GET", _path(parts) + tail, None)

    def post(self, *parts: str, body: Mapping[str, Any]) -> Any:
        """Send a POST request. Otherwise like ``get``."""
        return self._request("POST", _path(parts), json.dumps(body).encode())

    def _request(self, method: str, path: str, body: Optional[bytes]) -> Any:
        headers = {"Accept": "application/json", **({"Authorization": f"Bearer {self.token}"} if self.token else {})}
        if body is not None:
            headers["Content-Type"] = "application/json"
        connection, prefix = self._connection()
        try:
            connection.request(method, prefix + path, body, headers)
            response = connection.getresponse()
            status, text = response.status, response.read(ANSWER_LIMIT)
        except ssl.SSLError as error:
            refused = self._unreachable(_error_text(error))
            refused.next_step = (
                "Use the HTTPS port (manager_https_port), a name from the certificate (manager_tls_names), and"
                " --ca-file with a copy of /etc/lossless-mysql-ha/tls/ca.pem."
            )
            raise refused from error
        except (OSError, http.client.HTTPException) as error:
            raise self._unreachable(_error_text(error)) from error
        finally:
            connection.close()
        return self._decode(status, text)

    def _connection(self) -> tuple[http.client.HTTPConnection, str]:
        if not self.url:
            return _SocketConnection(self.socket_path, self.timeout), ""
        parts = urllib.parse.urlsplit(self.url)
        host, prefix = parts.hostname, parts.path.rstrip("/")
        try:
            if host and parts.scheme == "https":
                context = self._tls_context()
                return http.client.HTTPSConnection(host, parts.port, timeout=self.timeout, context=context), prefix
            if host and parts.scheme == "http":
                if self.ca_file:
                    message = f"--ca-file was given, but {self.url} would not use TLS"
                    raise HaError("url_invalid", message, next_step="Give --url the manager's HTTPS address.")
                return http.client.HTTPConnection(host, parts.port, timeout=self.timeout), prefix
        except ValueError:
            pass  # non-numeric port: reported below
        raise HaError(
            "url_invalid", f"{self.url!r} is not a valid manager URL", next_step="Use --url http(s)://host:port."
        )

    def _tls_context(self) -> ssl.SSLContext:
        try:
            return ssl.create_default_context(cafile=self.ca_file or None)
        except OSError as error:
            raise HaError(
                "ca_unreadable",
                f"cannot read a CA certificate from {self.ca_file}: {_error_text(error)}",
                next_step="Give --ca-file a PEM file, such as /etc/lossless-mysql-ha/tls/ca.pem.",
            ) from error

    def _decode(self, status: int, text: bytes) -> Any:
        try:
            answer = json.loads(text)
        except ValueError as error:
            raise self._unreachable(f"the response (status {status}) is not from a manager") from error
        if status < 400:
            return answer
        if isinstance(answer, dict) and answer.get("healthy") is False:
            raise self._unreachable(f"it is not healthy: {answer.get('reason')}")
        if not isinstance(answer, dict) or not isinstance(answer.get("code"), str):
            raise self._unreachable(f"the response (status {status}) is not from a manager")
        evidence = answer.get("evidence")
        raise HaError(
            answer["code"],
            str(answer.get("message", "")),
            evidence=evidence if isinstance(evidence, dict) else {},
            next_step=str(answer.get("next_step", "")),
        )

    def _unreachable(self, why: str) -> HaError:
        where = self.url or self.socket_path
        return HaError(
            "manager_unreachable",
            f"cannot reach the manager at {where}: {why}",
            evidence={"where": where},
            next_step="Run systemctl status lossless-mysql-ha-manager. The socket requires root on the manager's host.",
        )


def _path(parts: tuple[str, ...]) -> str:
    return "".join("/" + urllib.parse.quote(part, safe="") for part in parts)


def _error_text(error: Exception) -> str:
    if isinstance(error, socket.timeout):
        return "timed out"
    return str(getattr(error, "strerror", None) or "") or str(error) or type(error).__name__


def read_token(path: str) -> str:
    """Read the token from a file that only its owner can read.

    :raises HaError: ``token_unreadable``, ``token_not_private``.
    """
    try:
        mode = stat.S_IMODE(os.stat(path).st_mode)
        token = Path(path).read_bytes().removeprefix(codecs.BOM_UTF8).decode("ascii").strip()
    except (OSError, UnicodeDecodeError) as error:
        why = error.strerror if isinstance(error, OSError) else "not a text file"
        raise HaError(
            "token_unreadable",
            f"cannot read the token from {path}: {why}",
            next_step="Check the path given to --token-file.",
        ) from error
    if mode & 0o077:
        raise HaError(
            "token_not_private",
            f"{path} is accessible to other users (mode {mode:04o})",
            next_step=f"chmod 0600 {path}",
        )
    if not token.isprintable() or not token:
        raise HaError(
            "token_unreadable",
            f"{path} does not contain exactly one token",
            next_step="Put the token on one line, with nothing else in the file.",
        )
    return token
