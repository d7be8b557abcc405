# SPDX-License-Identifier: BSD-2-Clause
"""The digest that shows whether a host has the controller's copy of the services' library."""

from __future__ import annotations

import hashlib
import os
import stat
from typing import Mapping

MANIFEST = "MANIFEST"
"""Lists the library's files, one relative path per line. Files that an earlier release left behind are ignored."""

FILE_MODE = 0o644


def digest(contents: Mapping[str, bytes]) -> str:
    """Return the digest of files, given by relative path."""
    lines = (f"{hashlib.sha256(content).hexdigest()} {name}\n" for name, content in sorted(contents.items()))
    return hashlib.sha256("".join(lines).encode()).hexdigest()


def installed_digest(directory: str) -> str:
    """Return the digest of the installed library; empty if a file is missing, or has another owner or mode."""
    contents = {}
    try:
        with open(os.path.join(directory, MANIFEST), encoding="utf-8") as manifest:
            names = manifest.read().splitlines()
        for name in names:
            with open(os.path.join(directory, name), "rb") as file:
                info = os.fstat(file.fileno())
                if (info.st_uid, stat.S_IMODE(info.st_mode)) != (os.geteuid(), FILE_MODE):
                    return ""
                contents[name] = file.read()
    except (OSError, ValueError):
        return ""
    return digest(contents)
