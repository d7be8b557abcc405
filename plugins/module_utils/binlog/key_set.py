# SPDX-License-Identifier: BSD-2-Clause
"""Sets of keys (bytes) for many tables in bounded memory, spilling to sorted files.

A set consists of keys in memory and *runs* (files of sorted keys); a key may be in several of them. Reading merges them
and yields each key once, in byte order. The files are in a private directory, because keys are customer data.
``KeyStore.close`` removes them, and nothing needs them after a crash.

If the disk is full, a set *fails*: it becomes empty and records the reason, and the caller must check the whole table.
"""

from __future__ import annotations

import heapq
import os
import tempfile
from typing import BinaryIO, Iterable, Iterator, Optional

from ..errors import HaError

_OVERHEAD = 130
"""Memory overhead per key in bytes: the object, and its slot in a set that has just been resized."""
_LENGTH = 4
_CHUNK = 1 << 18
_MAX_RUNS = 16
"""Maximum number of runs per set. Beyond that they are merged, to limit the number of open files."""


class KeyStore:
    """The memory limit and spill directory shared by key sets.

    :param directory: the parent of the spill directory. Both are created when first needed.
    :param most_bytes: the approximate memory limit for all sets together.
    """

    def __init__(self, directory: str, max_bytes: int) -> None:
        self._directory = directory
        self._max_bytes = max_bytes
        self._sets: dict[KeySet, None] = {}
        self._weight = 0
        self._spill_directory = ""
        self._files = 0

    def __enter__(self) -> KeyStore:
        return self

    def __exit__(self, *_exception: object) -> None:
        self.close()

    def new(self) -> KeySet:
        key_set = KeySet(self)
        self._sets[key_set] = None
        return key_set

    def weigh(self, more: int) -> None:
        """Account for a change in a set's memory use, which may be negative."""
        self._weight += more
        if more > 0 and self._weight > self._max_bytes:
            self._spill_largest()

    def _spill_largest(self) -> None:
        """Spill the largest sets until half of the memory limit is free."""
        for each in self._sets:
            each.weigh()
        if self._weight <= self._max_bytes:
            return
        for each in sorted(self._sets, key=lambda one: -one.weight):
            if self._weight <= self._max_bytes // 2:
                return
            each.spill()

    def path(self) -> str:
        """Return the path for a new run.

        :raises OSError: the directory cannot be created.
        """
        if not self._spill_directory:
            os.makedirs(self._directory, mode=0o700, exist_ok=True)
            self._spill_directory = tempfile.mkdtemp(prefix="touched-keys-", dir=self._directory)
        self._files += 1
        return os.path.join(self._spill_directory, f"{self._files}.run")

    def forget(self, key_set: KeySet) -> None:
        """Discard a set that is no longer needed."""
        if key_set in self._sets:
            key_set.drop()
            del self._sets[key_set]

    def close(self) -> None:
        """Remove the files and empty the sets."""
        for each in self._sets:
            each.drop()
        self._sets = {}
        if self._spill_directory:
            _remove(os.path.join(self._spill_directory, name) for name in os.listdir(self._spill_directory))
            os.rmdir(self._spill_directory)
            self._spill_directory = ""


class KeySet:
    """The keys of one table. Created by ``KeyStore.new``.

    ``failed`` is the reason why the set is unusable; empty while it is usable.
    """

    def __init__(self, store: KeyStore) -> None:
        self._store = store
        self._keys: set[bytes] = set()
        self._runs: list[tuple[str, int]] = []
        self.weight = 0
        self.failed = ""

    def add(self, keys: list[bytes]) -> None:
        """Add keys. Pass at most a few thousand at a time, to keep memory bounded."""
        if self.failed:
            return
        in_memory = self._keys
        before = len(in_memory)
        in_memory.update(keys)
        more = len(in_memory) - before
        if more:
            # An overestimate if keys repeat. It is recomputed before any decision depends on it.
            self._set_weight(self.weight + more * _OVERHEAD + sum(map(len, keys)))

    def weigh(self) -> None:
        """Recompute the memory estimate from the keys in the set."""
        self._set_weight(len(self._keys) * _OVERHEAD + sum(map(len, self._keys)))

    def _set_weight(self, weight: int) -> None:
        more, self.weight = weight - self.weight, weight
        self._store.weigh(more)

    @property
    def at_most(self) -> int:
        """Return an upper bound on the number of keys: a key stored in two places counts twice."""
        return len(self._keys) + sum(count for _path, count in self._runs)

    def spill(self) -> None:
        """Write the keys in memory to a new run."""
        if not self._keys:
            return
        keys = self._pop_all()
        keys.sort()
        self._write(keys)
        if len(self._runs) > _MAX_RUNS:
            self.settle()

    def settle(self) -> int:
        """Merge all runs into one and return the exact number of keys."""
        if self.failed or not self._runs:
            return len(self._keys)
        if self._keys or len(self._runs) > 1:
            runs, self._runs = self._runs, []
            self._write(_distinct(runs, sorted(self._pop_all())))
            _remove(path for path, _count in runs)
        return self.at_most

    def _pop_all(self) -> list[bytes]:
        """Remove the keys from memory and return them."""
        keys, self._keys = list(self._keys), set()
        self._set_weight(0)
        return keys

    def _write(self, keys: Iterable[bytes]) -> None:
        path = ""
        try:
            path = self._store.path()
            descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
            with os.fdopen(descriptor, "wb", buffering=_CHUNK) as stream:
                self._runs.append((path, _put(stream, keys)))
        except OSError as error:
            self._fail(error.strerror or str(error), path)
        except HaError as error:
            self._fail(error.message, path)

    def _fail(self, why: str, path: str) -> None:
        """Mark the set as failed. ``path``: the incomplete run."""
        _remove([path] if path else [])
        self.drop()
        self.failed = why

    def __iter__(self) -> Iterator[bytes]:
        """Yield each key once, in byte order.

        :raises HaError: ``keys_unreadable``.
        """
        return _distinct(list(self._runs), sorted(self._keys))

    def drop(self) -> None:
        """Remove all keys, from memory and from disk."""
        _remove(path for path, _count in self._runs)
        self._runs = []
        self._pop_all()


def _remove(paths: Iterable[str]) -> None:
    for path in paths:
        try:
            os.unlink(path)
        except FileNotFoundError:
            continue


def _put(stream: BinaryIO, keys: Iterable[bytes]) -> int:
    count = 0
    for key in keys:
        stream.write(len(key).to_bytes(_LENGTH, "little") + key)
        count += 1
    return count


def _distinct(runs: list[tuple[str, int]], keys: list[bytes]) -> Iterator[bytes]:
    if not runs:
        yield from keys
        return
    last: Optional[bytes] = None
    for key in heapq.merge(keys, *(_read(path, count) for path, count in runs)):
        if key != last:
            yield key
            last = key


def _read(path: str, count: int) -> Iterator[bytes]:
    try:
        with open(path, "rb", buffering=_CHUNK) as stream:
            for number in range(count):
                length = int.from_bytes(stream.read(_LENGTH), "little")
                key = stream.read(length)
                if not length or len(key) < length:
                    raise _unreadable(path, f"it ends at key {number} of {count}")
                yield key
    except OSError as error:
        raise _unreadable(path, error.strerror or str(error)) from error


def _unreadable(path: str, why: str) -> HaError:
    return HaError(
        "keys_unreadable",
        f"cannot read the keys spilled to {path}: {why}",
        evidence={"path": path, "why": why},
        next_step="Check the disk, then run again.",
    )
