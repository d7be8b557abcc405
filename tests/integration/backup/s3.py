# SPDX-License-Identifier: GPL-3.0-or-later
"""A local S3 store served by rclone or SeaweedFS, behind a write-once account.

The account may read, list and create objects. Deletes and overwrites are refused and recorded.
"""

from __future__ import annotations

import base64
import contextlib
import hashlib
import http.client
import http.server
import os
import socket
import subprocess
import threading
import urllib.parse
from collections.abc import Iterator
from pathlib import Path

from waiting import eventually

from harness import seaweedfs
from tests import prerequisites

KEY, SECRET = "copies", "canary-of-the-store"


def client() -> str:
    """Return the distribution's rclone."""
    return prerequisites.program("rclone")


_MAKES = {("PUT", False, False), ("POST", False, True)}


class Account(http.server.ThreadingHTTPServer):
    """The write-once proxy. ``cut``: the number of further bytes after which all requests fail."""

    daemon_threads = True

    def __init__(self, port: int) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.store = port
        self.refused: list[str] = []
        self.written: list[str] = []
        self.requests: list[str] = []
        self.cut = 1 << 60
        self.guard = threading.Lock()


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Account

    def _pass(self) -> None:
        path, _question, asked = self.path.partition("?")
        self.server.requests.append(f"{self.command} {urllib.parse.unquote(self.path)}")
        query = urllib.parse.parse_qs(asked, keep_blank_values=True)
        makes = (self.command == "PUT" and "partNumber" not in query) or (
            self.command == "POST" and "uploadId" in query
        )
        length = int(self.headers.get("Content-Length") or 0)
        self.server.cut -= length
        if self.server.cut < 0:
            self.close_connection = True
            return
        body = self.rfile.read(length)
        with self.server.guard:
            if self.command == "DELETE" or (makes and path in self.server.written):
                self.server.refused.append(f"{self.command} {self.path}")
                self._respond(403, b"<Error><Code>AccessDenied</Code></Error>", {})
                return
            if makes:
                self.server.written.append(path)
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.server.store, timeout=30)) as store:
            store.putrequest(self.command, self.path, skip_host=True, skip_accept_encoding=True)
            for name, value in self.headers.items():
                if name.lower() not in ("expect", "connection"):
                    store.putheader(name, value)
            store.endheaders(body)
            reply = store.getresponse()
            if makes and reply.status >= 300:
                self.server.written.remove(path)  # the store itself failed, so nothing was written
            self._respond(reply.status, reply.read(), dict(reply.getheaders()))

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = _pass

    def _respond(self, status: int, body: bytes, headers: dict[str, str]) -> None:
        self.send_response(status)
        for name, value in headers.items():
            if name.lower() not in ("content-length", "connection", "transfer-encoding", "date", "server"):
                self.send_header(name, value)
        length = headers.get("Content-Length", "0") if self.command == "HEAD" else str(len(body))
        self.send_header("Content-Length", length)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def log_message(self, *_arguments: object) -> None:
        """Log nothing."""


@contextlib.contextmanager
def store(place: Path) -> Iterator[Account]:
    """Serve ``place/bucket`` as a bucket."""
    (place / "bucket").mkdir(parents=True)
    # Read the port from its output, because a free port cannot be reserved.
    command = [
        prerequisites.s3_server(),
        "serve",
        "s3",
        str(place),
        "--addr=127.0.0.1:0",
        "--log-level=NOTICE",
        "--vfs-cache-mode=off",
    ]
    environment = {**os.environ, "RCLONE_AUTH_KEY": f'"{KEY},{SECRET}"', "RCLONE_CONFIG": os.devnull}
    with (place / "said").open("wb") as said:
        served = subprocess.Popen(command, stdout=said, stderr=said, env=environment)
    try:
        eventually(lambda: b"127.0.0.1:" in (place / "said").read_bytes())
        port = int((place / "said").read_text().partition("127.0.0.1:")[2].partition("/")[0])
        with write_once(port) as account:
            yield account
    finally:
        served.terminate()
        served.wait(20)


@contextlib.contextmanager
def write_once(port: int) -> Iterator[Account]:
    account = Account(port)
    threading.Thread(target=account.serve_forever, daemon=True).start()
    try:
        yield account
    finally:
        account.shutdown()
        account.server_close()


class SeaweedFS:
    """A real S3 server. As an account, it may do everything."""

    def __init__(self, place: Path) -> None:
        self._place = place
        (place / "s3.json").write_text(seaweedfs.identities(KEY, SECRET))
        with contextlib.ExitStack() as stack:
            held = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _each in range(seaweedfs.PORTS)]
            self._ports = [each.getsockname()[1] for each in held]
        self.server_port = self._ports[0]

    def start(self) -> None:
        with (self._place / "log").open("ab") as log:
            command = [seaweedfs.program(), *seaweedfs.arguments(str(self._place), "127.0.0.1", self._ports)]
            self.process = subprocess.Popen(command, stdout=log, stderr=log)
        # It answers some seconds before it can store anything.
        eventually(lambda: self.request("PUT", "ready")[0] and self.request("PUT", "ready/x", "x" * 9999)[0] == 200, 90)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def request(self, method: str, path: str, body: str = "", *headers: str) -> tuple[int, str]:
        """Send a signed request that rclone has no command for."""
        md5 = base64.b64encode(hashlib.md5(body.encode()).digest()).decode()
        headers += (f"x-amz-content-sha256: {hashlib.sha256(body.encode()).hexdigest()}", f"Content-MD5: {md5}")
        command = ["curl", "-s", "--noproxy", "*", "-w%{http_code}", "-K-", "--aws-sigv4", "aws:amz:us-east-1:s3"]
        command += [f"-H{each}" for each in (*headers, "Content-Type: application/xml")]
        command += [f"-X{method}", "--data-binary", body, f"http://127.0.0.1:{self.server_port}/{path}"]
        done = subprocess.run(command, input=f"user={KEY}:{SECRET}", capture_output=True, text=True, check=False)
        return int(done.stdout[-3:]), done.stdout[:-3]


def configuration(account: Account | SeaweedFS, path: Path) -> Path:
    """Write an rclone configuration for the account."""
    path.write_text(seaweedfs.rclone_configuration(KEY, SECRET, f"127.0.0.1:{account.server_port}"))
    path.chmod(0o600)
    return path
