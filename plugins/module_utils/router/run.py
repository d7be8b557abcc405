# SPDX-License-Identifier: BSD-2-Clause
"""Bootstrapping or removing one MySQL Router instance on this host. systemd starts it."""

from __future__ import annotations

import dataclasses
import hashlib
import json
import os
import re
import shutil
import urllib.parse
from typing import Any, Callable, Mapping, Sequence

from ..errors import HaError
from ..files import durable_file
from ..programs import commands, openssl
from ..refusal import Refusal
from ..server.dialect import version_tuple
from ..server.session import Login
from ..server.state import Member
from . import cluster, plan
from .plan import Sidecar

CONFIG, PID = "mysqlrouter.conf", "mysqlrouter.pid"
RECORD = "lossless.json"
"""A private file with the digest of the last bootstrap and the credentials for the health check."""
_WITHIN = 300.0


@dataclasses.dataclass(frozen=True)
class Target:
    """The cluster, and Router's account in it."""

    name: str
    members: Sequence[Member]
    login: Login
    connect_within: float

    def read_cluster(self, sidecar: Sidecar) -> plan.Cluster:
        return cluster.read_cluster(self.members, self.login, sidecar, connect_within=self.connect_within)


def present(sidecar: Sidecar, target: Target, program: str, *, check_only: bool) -> dict[str, Any]:
    """Bootstrap the instance if it needs it.

    :raises HaError: a refusal, or ``router_failed``, which leaves an existing instance unchanged.
    """
    program, login = shutil.which(program) or program, target.login
    release = _release(program)
    seen = target.read_cluster(sidecar)
    reasons = tuple(plan.objections(sidecar, release, seen, target.name))
    if reasons:
        raise Refusal(reasons).as_error()
    arguments = plan.arguments(sidecar, release, login.user, login.ca)
    digest = hashlib.sha256(json.dumps([seen.identity, arguments, login.password, release[:2]]).encode()).hexdigest()
    config, record = (os.path.join(sidecar.directory, name) for name in (CONFIG, RECORD))
    state = durable_file.read_json_or_empty(os.path.join(sidecar.directory, "data", "state.json"))
    servers = state.get("metadata-cache", {}).get("cluster-metadata-servers", ())
    remembered = [each.removeprefix("mysql://") for each in servers]
    current_digest = durable_file.read_json_or_empty(record).get("digest", "") if os.path.exists(config) else ""
    why, endpoints = plan.why_bootstrap(digest, current_digest, seen, remembered), plan.endpoints(sidecar, release)
    if why and not check_only:
        server = f"--bootstrap=mysql://{urllib.parse.quote(login.user, safe='')}@{seen.primary}"
        # mysqlrouter prompts for the bootstrap user's password, then for that of its own account.
        _run_router(program, [server, *arguments], f"{login.password}\n" * 2)
        values = {"digest": digest, "endpoints": endpoints, "user": login.user, "password": login.password}
        durable_file.replace(record, json.dumps({**values, "ca": login.ca if sidecar.tls_cert else ""})).close()
    restart = bool(why) or _is_outdated(sidecar, program, login.ca)
    if restart and sidecar.tls_cert and not check_only:
        with open(sidecar.tls_cert, encoding="utf-8") as file:
            cluster.record_certificate(seen, login, sidecar, openssl.expiry(file.read()))
    return {"bootstrapped": why, "restart": restart, "endpoints": endpoints, "version": ".".join(map(str, release))}


def present_static(
    sidecar: Sidecar, destinations: Mapping[str, str], ca: str, program: str, *, check_only: bool
) -> dict[str, Any]:
    """Configure an instance in front of a load balancer. It needs no account and no metadata.

    :raises HaError: a refusal, or ``router_failed``.
    """
    program = shutil.which(program) or program
    release = _release(program)
    if reasons := tuple(plan.local_objections(sidecar, release)):
        raise Refusal(reasons).as_error()
    text, endpoints = plan.static_config(sidecar, destinations, ca), plan.endpoints(sidecar, ())
    config, record = (os.path.join(sidecar.directory, name) for name in (CONFIG, RECORD))
    values = {"digest": hashlib.sha256(text.encode()).hexdigest(), "endpoints": endpoints, "ca": ca}
    changed = "its options have changed" if durable_file.read_json_or_empty(record) != values else ""
    why = changed if os.path.exists(config) else "it is new"
    if why and not check_only:
        os.makedirs(sidecar.directory, mode=0o700, exist_ok=True)
        shutil.chown(sidecar.directory, sidecar.owner)
        durable_file.replace(config, text).close()
        os.lchown(config, os.stat(sidecar.directory).st_uid, -1)
        durable_file.replace(record, json.dumps(values)).close()
    restart = bool(why) or _is_outdated(sidecar, program, ca)
    return {"bootstrapped": why, "restart": restart, "endpoints": endpoints, "version": ".".join(map(str, release))}


def _release(program: str) -> tuple[int, ...]:
    return version_tuple("".join(re.findall(r"Ver (\S+)", _run_router(program, ["--version"]))))


def _is_outdated(sidecar: Sidecar, program: str, ca: str) -> bool:
    """Return whether a file has changed since the instance started."""
    newest = max(map(_changed_at, (os.path.join(sidecar.directory, CONFIG), program, ca, sidecar.tls_cert)))
    return newest > _changed_at(os.path.join(sidecar.directory, PID))


def absent(sidecar: Sidecar, target: Target, warn: Callable[[str], None], *, check_only: bool) -> bool:
    """Remove the instance, and return whether it existed. A directory that is not a Router's is kept."""
    registered = False
    try:
        seen = target.read_cluster(sidecar)
        registered = seen.registered
        if registered and not check_only:
            cluster.unregister(seen, target.login, sidecar)
    except HaError as error:
        warn(
            f"cannot unregister this Router; if the cluster still exists, its metadata still lists it: {error.message}"
        )
    return remove_files(sidecar, check_only=check_only) or registered


def remove_files(sidecar: Sidecar, *, check_only: bool) -> bool:
    exists = os.path.exists(os.path.join(sidecar.directory, CONFIG))
    if exists and not check_only:
        shutil.rmtree(sidecar.directory)
    return exists


def _run_router(program: str, arguments: Sequence[str], stdin: str = "") -> str:
    # Run it without a terminal, from which it would otherwise read the passwords.
    done = commands.run([program, *arguments], stdin=stdin, timeout=_WITHIN, start_new_session=True)
    if done.rc:
        next_step = "Check that MySQL Router is installed." if done.error else "Fix the reported error, then run again."
        raise HaError("router_failed", f"{program}: {done.cause[-600:]}", next_step=next_step)
    return done.stdout


def _changed_at(path: str) -> float:
    """Return when the file changed on this host (ctime). A package installs files with their build time as mtime."""
    return os.stat(path).st_ctime if os.path.exists(path) else 0.0
