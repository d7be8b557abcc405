# SPDX-License-Identifier: GPL-3.0-or-later
"""A local S3 store served by rclone, behind a write-once account.

The account may read, list and create objects. Deletes and overwrites are refused and recorded.
"""

from __future__ import annotations

import contextlib
import http.client
import http.server
import os
import shutil
import subprocess
import threading
import urllib.parse
from collections.abc import Iterator
from pathlib import Path

from waiting import eventually

from lab import conda_forge

KEY, SECRET = "copies", "canary-of-the-store"


def client() -> str:
    """Return the distribution's rclone."""
    if not shutil.which("rclone"):
        install = ["apt-get", "install", "-y", "-q", "--no-install-recommends", "rclone"]
        subprocess.run(["apt-get", "update", "-q"], capture_output=True, check=True)
        environment = {**os.environ, "DEBIAN_FRONTEND": "noninteractive"}
        subprocess.run(install, capture_output=True, check=True, env=environment)
    return str(shutil.which("rclone"))


def _serves(program: str) -> bool:
    told = subprocess.run([program, "serve", "s3", "--help"], capture_output=True, text=True, check=False).stdout
    return "`serve s3` implements" in told


def server() -> str:
    """Return an rclone that can serve S3: 1.65 or later, which few distributions have."""
    return client() if _serves(client()) else str(conda_forge.ensure("rclone", "rclone") / "bin" / "rclone")


_MAKES = {("PUT", False, False), ("POST", False, True)}


class Account(http.server.ThreadingHTTPServer):
    """The write-once proxy. ``cut``: the number of further bytes after which all requests fail."""

    daemon_threads = True

    def __init__(self, port: int) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.store = port
        self.refused: list[str] = []
        self.written: list[str] = []
        self.cut = 1 << 60
        self.guard = threading.Lock()


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Account

    def _pass(self) -> None:
        path, _question, asked = self.path.partition("?")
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
    command = [server(), "serve", "s3", str(place), "--addr=127.0.0.1:0", "--log-level=NOTICE", "--vfs-cache-mode=off"]
    environment = {**os.environ, "RCLONE_AUTH_KEY": f'"{KEY},{SECRET}"', "RCLONE_CONFIG": os.devnull}
    with (place / "said").open("wb") as said:
        served = subprocess.Popen(command, stdout=said, stderr=said, env=environment)
    try:
        eventually(lambda: b"127.0.0.1:" in (place / "said").read_bytes())
        port = int((place / "said").read_text().partition("127.0.0.1:")[2].partition("/")[0])
        account = Account(port)
        threading.Thread(target=account.serve_forever, daemon=True).start()
        try:
            yield account
        finally:
            account.shutdown()
            account.server_close()
    finally:
        served.terminate()
        served.wait(20)


def configuration(account: Account, path: Path) -> Path:
    """Write an rclone configuration for the account."""
    path.write_text(
        f"[offsite]\ntype = s3\nprovider = Other\naccess_key_id = {KEY}\nsecret_access_key = {SECRET}\n"
        f"endpoint = http://127.0.0.1:{account.server_port}\nregion = us-east-1\nforce_path_style = true\n"
        "no_check_bucket = true\n"
    )
    path.chmod(0o600)
    return path
