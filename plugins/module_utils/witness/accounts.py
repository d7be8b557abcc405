# SPDX-License-Identifier: BSD-2-Clause
"""The accounts that may log in to a witness. Its host stores only salted hashes of their passwords.

Run as a program, it updates the file from a JSON list on stdin, and prints whether that changed it.
"""

from __future__ import annotations

import argparse
import collections
import hashlib
import hmac
import json
import os
import sys
import threading
import time
from typing import Any, Mapping, Optional, Sequence

from ..files import durable_file

CONTROL, KEEPER, MONITOR, REJOIN, REPLICATION = "control", "keeper", "monitor", "rejoin", "replication"
"""The roles. ``rejoin`` reads and locks; from a sidecar's own host it has ``control``, as over mysqld there.

``replication`` stands for all accounts that consist of its user name and a number.
"""
_ITERATIONS = 100_000
_REMEMBERED, _QUEUE_TIMEOUT, _PAUSE_FACTOR = 256, 5.0, 3

Account = Mapping[str, Any]


def _hash(password: bytes, salt: str) -> str:
    return f"{salt}:{hashlib.pbkdf2_hmac('sha256', password, bytes.fromhex(salt), _ITERATIONS).hex()}"


def _matches(password: bytes, hashed: str) -> bool:
    return hmac.compare_digest(_hash(password, hashed.partition(":")[0]), hashed)


def read(path: str) -> list[Account]:
    try:
        with open(path, encoding="utf-8") as file:
            return list(json.load(file))
    except FileNotFoundError:
        return []


def updated(stored: Sequence[Account], wanted: Sequence[Account], *, keep_old: bool) -> list[Account]:
    """Return the accounts with the wanted passwords. Like MySQL, each may also keep its previous password."""
    before = {(account["user"], account["role"]): account["hashes"] for account in stored}
    accounts: list[Account] = []
    for account in wanted:
        password, hashes = account["password"].encode("utf-8"), before.get((account["user"], account["role"]), [])
        if not hashes or not _matches(password, hashes[0]):
            hashes = [_hash(password, os.urandom(16).hex()), *hashes]
        accounts.append({"user": account["user"], "role": account["role"], "hashes": hashes[: 2 if keep_old else 1]})
    return accounts


class Authenticator:
    """Checks logins against the file, which it reads each time.

    Wrong passwords must not take CPU time from mysqld. So the result of a slow hash is remembered, only one runs at a
    time, and a pause follows each that fails. A client whose password is already known waits for none of that.
    """

    def __init__(self, path: str) -> None:
        self._path = path
        self._key = os.urandom(32)
        self._verified: dict[str, bytes] = {}
        self._refused: collections.deque[tuple[str, bytes]] = collections.deque(maxlen=_REMEMBERED)
        self._hashing = threading.Lock()

    def role(self, user: str, password: bytes) -> Optional[str]:
        """Return the account's role, or None if the login is refused.

        :raises OSError, ValueError: the file is unreadable, or too many logins are waiting.
        """
        digest = hmac.digest(self._key, password, "sha256")
        accounts = [account for account in read(self._path) if _is_for(account, user)]
        hashes = [(hashed, str(account["role"])) for account in accounts for hashed in account["hashes"]]
        verified = dict(self._verified)
        for hashed, role in hashes:
            if hmac.compare_digest(verified.get(hashed, b""), digest):
                return role
        # Only one password has a given hash.
        unknown = [(hashed, role) for hashed, role in hashes if hashed not in verified]
        return next((role for hashed, role in unknown if self._verify(password, digest, hashed)), None)

    def _verify(self, password: bytes, digest: bytes, hashed: str) -> bool:
        if not self._hashing.acquire(timeout=_QUEUE_TIMEOUT):
            raise TimeoutError("too many logins are waiting")
        try:
            if hashed not in self._verified and (hashed, digest) not in self._refused:
                began = time.thread_time()
                if _matches(password, hashed):
                    self._verified[hashed] = digest
                else:
                    self._refused.append((hashed, digest))
                    time.sleep((time.thread_time() - began) * _PAUSE_FACTOR)
            return hmac.compare_digest(self._verified.get(hashed, b""), digest)
        finally:
            self._hashing.release()


def _is_for(account: Account, user: str) -> bool:
    if account["role"] == REPLICATION:
        return user.startswith(account["user"]) and user[len(account["user"]) :].isdigit()
    return bool(user == account["user"])


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(description="Update the accounts of a witness from stdin.")
    parser.add_argument("path")
    parser.add_argument("--discard-old", action="store_true", help="keep only the current password of each account")
    parser.add_argument("--check", action="store_true", help="change nothing")
    options = parser.parse_args(arguments)
    stored = read(options.path)
    accounts = updated(stored, json.load(sys.stdin), keep_old=not options.discard_old)
    if accounts != stored and not options.check:
        # The directory keeps other users out.
        durable_file.replace(options.path, json.dumps(accounts) + "\n", mode=0o644).close()
    sys.stdout.write("unchanged\n" if accounts == stored else "changed\n")
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
