# SPDX-License-Identifier: BSD-2-Clause
"""Small JSON state files that one run leaves for the next.

A missing file only means that work is repeated, which is always safe. A write failure is an error, because otherwise
every run would silently start over. An empty ``path`` means that nothing is stored.
"""

from __future__ import annotations

import contextlib
import json
import os
from typing import Any, Iterator, Mapping

from ..errors import HaError
from ..files import durable_file


@contextlib.contextmanager
def lock_directory(directory: str, cluster: str) -> Iterator[None]:
    """Hold the cluster's lock in the state directory, so that concurrent runs cannot overwrite each other's files.

    :raises HaError: ``already_running``, ``state_unwritable``.
    """
    if not directory:
        yield
        return
    path = os.path.join(directory, f"{cluster}.lock")
    try:
        durable_file.make_directory(directory)
        # World-readable, because a manual run as root leaves the file behind.
        handle = durable_file.lock_file(path, mode=0o644)
    except BlockingIOError as error:
        raise HaError(
            "already_running",
            f"another consistency check of cluster {cluster} is running with the state directory {directory}",
            evidence={"path": path},
            next_step="Wait until it has finished, or set a different state_directory.",
        ) from error
    except OSError as error:
        raise _unwritable(path, error) from error
    try:
        yield
    finally:
        os.close(handle)


def write(path: str, state: Mapping[str, Any]) -> None:
    """Replace the file atomically.

    :raises HaError: ``state_unwritable``.
    """
    if not path:
        return
    text = json.dumps(state)
    try:
        durable_file.make_directory(os.path.dirname(path))
        durable_file.replace(path, text + "\n").close()
    except OSError as error:
        raise _unwritable(path, error) from error


def remove(path: str) -> None:
    """Delete the file if it exists. Raises ``HaError`` ``state_unwritable``."""
    if not path:
        return
    try:
        os.unlink(path)
    except FileNotFoundError:
        return
    except OSError as error:
        raise _unwritable(path, error) from error


def _unwritable(path: str, error: OSError) -> HaError:
    return HaError(
        "state_unwritable",
        f"cannot write {path}: {error.strerror or error}",
        evidence={"path": path, "errno": error.errno},
        next_step="Free disk space or fix the permissions there, or set a different state_directory.",
    )
