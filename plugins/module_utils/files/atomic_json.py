# SPDX-License-Identifier: BSD-2-Clause
"""Atomic replacement of JSON status files, without syncing. Use ``durable_file`` for data that must survive a crash."""

from __future__ import annotations

import json
import os
from typing import Any, Mapping


def write(path: str, values: Mapping[str, Any], *, temporary: str, mode: int, pretty: bool = False) -> None:
    """Replace a file, so that a reader sees either the old content or the new one.

    :param temporary: the path that is written and then renamed. Concurrent writers each need their own.
    :param mode: the file's permissions, before the umask.
    :param pretty: indent, sort the keys and end with a newline, for a file that operators read.
    :raises OSError: the old file is still in place.
    """
    text = json.dumps(values, indent=1, sort_keys=True) + "\n" if pretty else json.dumps(values)
    handle = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_NOFOLLOW | os.O_CLOEXEC, mode)
    with open(handle, "w", encoding="utf-8") as file:
        file.write(text)
    os.replace(temporary, path)
