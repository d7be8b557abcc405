# SPDX-License-Identifier: BSD-2-Clause
"""Install and rotate the encryption keys, and make them readable for the user who writes the backups.

The key file is replaced only after its key is on disk among the old keys, and no key is ever deleted. So an interrupted
run loses nothing, and the next one completes it.
"""

from __future__ import annotations

import base64
import contextlib
import dataclasses
import fcntl
import os
import pwd
import shlex
import stat
import subprocess
from pathlib import Path
from typing import Any, Iterator, Mapping, Optional, Sequence

from ..errors import HaError
from ..files import durable_file
from ..services.fault_points import reach
from . import key_usage, keyring, signature
from .file_codec import HAS_CRYPTOGRAPHY
from .key_plan import KeyFacts, objection
from .key_usage import Usage
from .keyring import key_id
from .repository import OFFSITE


@dataclasses.dataclass(frozen=True)
class Request:
    """The encryption keys to install, and where to install them.

    :param owner: the user who must be able to read the keys.
    :param key: the current key, in base64. If it is empty, the key file must already exist.
    :param old_keys: the earlier keys, in base64.
    """

    directory: str
    key_file: str
    owner: str
    key: str = dataclasses.field(default="", repr=False)
    old_keys: Sequence[str] = dataclasses.field(default=(), repr=False)


@dataclasses.dataclass(frozen=True)
class Report:
    """The result of installing the keys.

    :param changes: what was done, or in check mode would be done.
    :param values: the module's return values.
    """

    changes: Sequence[str]
    values: Mapping[str, Any]
    warnings: Sequence[str]


def install(request: Request, *, check_only: bool) -> Report:
    """Bring the key file and the old keys into the requested state, and report which keys the repository needs.

    :raises HaError: ``stored_key_invalid``, ``stored_key_missing``, ``stored_key_wrong``, ``stored_key_differs``,
        ``stored_key_inaccessible``, ``stored_unreadable``, ``config_unreadable``.
    """
    given = _parse(request.key, "mysql_ha_backup_key") if request.key else None
    old = [
        _parse(text, f"item {number} of mysql_ha_backup_old_keys") for number, text in enumerate(request.old_keys, 1)
    ]
    usage = key_usage.scan(request.directory)
    try:
        with _locked(request.key_file) if request.key_file else contextlib.nullcontext():
            installed = keyring.read_key_if_exists(request.key_file, private=False) if request.key_file else None
            retained = list(_retained(request.key_file))
            facts = KeyFacts(
                request.key_file,
                request.directory,
                installed=key_id(installed) if installed else "",
                retained=frozenset(map(key_id, retained)),
                given=key_id(given) if given else "",
                given_old=frozenset(map(key_id, old)),
                needed=frozenset(filter(None, usage)),
                needed_by_archiver=frozenset(each for each in usage if each and usage[each].open_file),
            )
            refusal = objection(facts)
            if refusal is not None:
                raise refusal
            changes: list[str] = []
            if request.key_file:
                changes = _Installer(request, check_only).run(facts, given, [*old, *filter(None, [installed])])
    except OSError as error:
        raise HaError(
            "stored_key_inaccessible",
            f"cannot install the key: {error.filename or request.key_file}: {error.strerror}; no key was lost",
            evidence={"path": request.key_file, "errno": error.errno},
            next_step="Check that the file system is writable and has free space, and run this again as root.",
        ) from error
    report = _report(facts, usage, changes)
    # In check mode, the role has yet to install that package.
    keys = filter(None, (given, installed, *old, *retained)) if HAS_CRYPTOGRAPHY else ()
    public_keys = {key_id(key): signature.public_key(key) for key in sorted(keys, key=key_id)}
    return dataclasses.replace(report, values={**report.values, "public_keys": public_keys})


def _parse(text: str, name: str) -> bytes:
    key = keyring.parse_key(text)
    if key is None:
        raise HaError(
            "stored_key_invalid",
            f"{name} is not {keyring.KEY_SIZE} bytes in base64; no key was changed",
            next_step="Compare the value in the vault with your copy of the key: 44 characters, the last one is '='.",
        )
    return key


@contextlib.contextmanager
def _locked(key_file: str) -> Iterator[None]:
    """Exclude concurrent runs by locking the key file's directory, or its nearest ancestor that exists."""
    directory = next((each for each in Path(key_file).absolute().parents if each.exists()), Path("/"))
    handle = os.open(directory, os.O_RDONLY | os.O_CLOEXEC)
    try:
        fcntl.flock(handle, fcntl.LOCK_EX)
        yield
    finally:
        os.close(handle)


def _retained(key_file: str) -> Iterator[bytes]:
    """Yield the old keys on the host."""
    if not key_file:
        return
    for path in Path(keyring.old_keys_directory(key_file)).glob("?" * 16 + keyring.ENDING):
        key = keyring.read_key(str(path), private=False)
        identifier = key_id(key)
        if identifier != path.stem:
            right = keyring.old_key_path(key_file, identifier)
            raise HaError(
                "stored_key_invalid",
                f"{path} holds key {identifier}, which does not match its name",
                evidence={"path": str(path)},
                next_step=f"Rename it: mv --backup=numbered {shlex.quote(str(path))} {shlex.quote(right)}",
            )
        yield key


class _Installer:
    """Changes the key files, or in check mode only lists the changes. Any method may raise ``OSError``."""

    def __init__(self, request: Request, check_only: bool) -> None:
        self._key_file = request.key_file
        self._old_directory = keyring.old_keys_directory(request.key_file)
        self._check_only = check_only
        self._changes: list[str] = []
        try:
            self._user = pwd.getpwnam(request.owner)
        except KeyError:
            raise HaError(
                "stored_key_inaccessible",
                f"the user {request.owner}, who must read the key, does not exist",
                evidence={"owner": request.owner},
                next_step=f"Correct the option owner, or {keyring.RUN_PLAYBOOK}, which creates the backup users.",
            ) from None

    def run(self, facts: KeyFacts, given: Optional[bytes], others: Sequence[bytes]) -> list[str]:
        """Keep ``others`` as old keys, then make ``given`` the current key. Return the changes."""
        # A symlink stays one: its target is the key file.
        target = os.path.realpath(self._key_file)
        for parent in dict.fromkeys((Path(self._key_file).absolute().parent, Path(target).parent)):
            self._open_directories(parent, target)
        to_keep = {key_id(key): key for key in others if key_id(key) not in {facts.current, *facts.retained}}
        if to_keep or facts.retained:
            # The owner of the keys cannot delete them from a directory that belongs to root.
            self._make_directory(self._old_directory, 0o750, self._user.pw_gid)
        for identifier in sorted(facts.retained):
            self._restrict(keyring.old_key_path(self._key_file, identifier))
        for identifier, key in to_keep.items():
            self._write(keyring.old_key_path(self._key_file, identifier), key)
        reach("backup_key:retained")
        if given is not None and facts.given != facts.installed:
            self._write(target, given)
        else:
            self._restrict(target)
        return self._changes

    def _change(self, what: str) -> bool:
        """Record a change, and return whether to make it."""
        self._changes.append(what)
        return not self._check_only

    def _open_directories(self, parent: Path, target: str) -> None:
        """Let the owner reach ``parent``. Of the existing directories, only one that holds nothing else is changed."""
        ours = {os.path.abspath(self._key_file), os.path.abspath(self._old_directory), target}
        for directory in (*reversed(parent.parents), parent):
            if not directory.exists():
                self._make_directory(str(directory), 0o755, os.getegid())
            elif not self._can_enter(directory):
                if directory != parent or not set(map(str, directory.iterdir())) <= ours:
                    raise self._closed_directory(directory)
                self._make_directory(str(directory), 0o750, self._user.pw_gid)

    def _closed_directory(self, directory: Path) -> HaError:
        name = self._user.pw_name
        return HaError(
            "stored_key_inaccessible",
            f"{name} cannot enter {directory} to read {self._key_file}, and that directory has other contents, so its"
            " permissions were not changed",
            evidence={"path": str(directory), "owner": name},
            next_step=f"Allow it with: setfacl -m u:{name}:x {shlex.quote(str(directory))}. Or keep the key in another"
            " directory, and set backup_key_file accordingly.",
        )

    def _can_enter(self, directory: Path) -> bool:
        """Ask the kernel as the owner, so that ACLs count."""
        user = self._user
        if user.pw_uid == os.geteuid():
            return os.access(directory, os.X_OK)
        groups = os.getgrouplist(user.pw_name, user.pw_gid)
        test = ["test", "-x", str(directory)]
        # pylint: disable-next=ansible-bad-function
        return not subprocess.call(test, user=user.pw_uid, group=user.pw_gid, extra_groups=groups)

    def _make_directory(self, path: str, mode: int, group: int) -> None:
        info = os.stat(path) if os.path.exists(path) else None
        if info is not None and (stat.S_IMODE(info.st_mode), info.st_gid) == (mode, group):
            return
        if self._change(f"directory {path}: mode {mode:04o}, group {group}"):
            umask = os.umask(0o022)
            try:
                durable_file.make_directory(path, mode=mode)
            finally:
                os.umask(umask)
            os.chown(path, -1, group)
            os.chmod(path, mode)

    def _restrict(self, path: str) -> None:
        """Make an existing key readable for its owner only."""
        info = os.stat(path)
        if info.st_uid == self._user.pw_uid and stat.S_IMODE(info.st_mode) in (0o400, 0o600):
            return
        if self._change(f"{path}: owner {self._user.pw_name}, mode 0600"):
            os.chmod(path, 0o600)
            os.chown(path, self._user.pw_uid, -1)

    def _write(self, path: str, key: bytes) -> None:
        if not self._change(f"{path}: key {key_id(key)}"):
            return
        # Not NAME.new, which may be where an operator keeps the next key.
        directory, name = os.path.split(path)
        temporary = os.path.join(directory, f".{name}.installing")
        with contextlib.suppress(FileNotFoundError):
            os.unlink(temporary)
        with contextlib.closing(durable_file.DurableFile.open(temporary)) as file:
            os.fchown(file.fileno(), self._user.pw_uid, -1)
            file.append(base64.b64encode(key).decode() + "\n")
        reach("backup_key:written")
        os.rename(temporary, path)
        durable_file.sync_directory(directory)


def _report(facts: KeyFacts, usage: Mapping[str, Usage], changes: Sequence[str]) -> Report:
    has_offsite = os.path.isdir(os.path.join(facts.directory, OFFSITE))
    identifiers = sorted(facts.available | facts.needed, key=lambda each: (each != facts.current, each))
    keys = [_describe(each, facts, usage.get(each, Usage()), has_offsite) for each in identifiers]
    warnings = [
        f"{each['line']}. These cannot be restored until the key is installed (mysql_ha_backup_old_keys)."
        for each in keys
        if each["state"] == "missing"
    ]
    not_in_vault = (facts.needed & facts.available) - facts.given_old - {facts.given}
    if facts.given and not_in_vault:
        warnings.append(
            f"the backups need key {', '.join(sorted(not_in_vault))}, which is on this host but not in the vault. Add"
            f" it from {keyring.old_keys_directory(facts.key_file)} to mysql_ha_backup_old_keys."
        )
    outdated = facts.current != facts.installed or any(
        each.open_file and identifier != facts.current for identifier, each in usage.items()
    )
    plain = usage.get("", Usage())
    # The archiver encrypts the open file when it gets a key.
    unencrypted = {"binlog_files": plain.binlog_files - bool(plain.open_file), "full_backups": plain.full_backups}
    values = {
        "key_id": facts.current,
        "encryption_keys": keys,
        "unencrypted": unencrypted,
        "restart_archiver": outdated,
    }
    return Report(changes, values, warnings)


def _describe(identifier: str, facts: KeyFacts, usage: Usage, has_offsite: bool) -> dict[str, Any]:
    state = "current" if identifier == facts.current else "old" if identifier in facts.available else "missing"
    line = f"key {identifier} ({state}): "
    if identifier in facts.needed or state == "current":
        line += f"binlog files: {usage.binlog_files}, full backups: {len(usage.full_backups)}"
        line += f" (newest: {usage.full_backups[-1]})" if usage.full_backups else ""
    else:
        line += "not needed by this repository"
        line += "; keep it until the off-site copy's files from its time have expired" if has_offsite else ""
    return {
        "id": identifier,
        "state": state,
        "binlog_files": usage.binlog_files,
        "full_backups": usage.full_backups,
        "line": line,
    }
