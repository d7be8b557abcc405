"""One measurement of ``large_files.py``, with the release on PYTHONPATH. It prints its seconds as JSON."""

from __future__ import annotations

import inspect
import json
import statistics
import sys
import time
from collections.abc import Callable
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import removal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.answers import CatalogueHandler
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.file_codec import FileCodec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.finalize import finalize_files
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite.local_inventory import LocalInventory
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.retention import Policy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.backup_files import BackupFiles

_SPLITS = "split" in inspect.signature(finalize_files).parameters


def _median_seconds(work: Callable[[], object]) -> float:
    samples: list[float] = []
    while sum(samples) < 0.2:
        began = time.monotonic()
        work()
        samples.append(time.monotonic() - began)
    return statistics.median(samples)


def read(directory: str) -> dict[str, float]:
    """Each catalogue is the first of a new server. The earlier release does the same work for all three."""
    repository, found = Repository.open(directory), {}
    if _SPLITS:
        inventory = LocalInventory(repository)
        inventory.refresh()
        found["offsite_round"] = _median_seconds(inventory.refresh)
        found["retention"] = _median_seconds(lambda: removal.remove(repository, Policy(fulls=16), time.time()))
    return {**found, "catalogue": _median_seconds(lambda: CatalogueHandler(repository, "token", 15).catalogue())}


def start_clock() -> float:
    """Use and free memory first. A virtual machine returns idle pages to its host, and their next use is slow."""
    bytearray(2 << 30)
    return time.monotonic()


def pack(directory: str, target: str, cores: str) -> dict[str, float]:
    """Compress and encrypt the files of a directory, and unpack them."""
    key, began = bytes(32), start_clock()
    options: dict[str, Any] = {"split": True} if _SPLITS else {}
    files = finalize_files(directory, FileCodec(key, True), threads=int(cores), **options)[0]
    packing, began = time.monotonic() - began, start_clock()
    backup = BackupFiles(directory, key, max(int(cores), 4), lambda _line: None)
    if not _SPLITS:
        backup.check(files)
    backup.unpack(files, target)
    return {"pack": packing, "unpack": time.monotonic() - began}


if __name__ == "__main__":
    print(json.dumps(read(sys.argv[2]) if sys.argv[1] == "read" else pack(*sys.argv[2:])))
