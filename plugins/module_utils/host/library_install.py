# SPDX-License-Identifier: BSD-2-Clause
"""Installs the services' library from its archive. It needs no ``tar``, which minimal installations may lack."""

from __future__ import annotations

import base64
import io
import os
import pwd
import tarfile
import zlib
from concurrent.futures import ThreadPoolExecutor
from typing import Iterator

from ..errors import HaError
from . import files, library

_WRITERS = 16


def install(archive: str, directory: str, *, dry: bool) -> list[str]:
    """Install the files that differ, and return the changed paths.

    :param archive: a compressed tar archive in base64.
    :raises HaError: ``invalid_archive`` before any change; ``file_error``.
    """
    try:
        entries = list(_entries(zlib.decompress(base64.b64decode(archive)), directory))
    except (ValueError, zlib.error, tarfile.TarError) as error:
        raise HaError(
            "invalid_archive",
            f"cannot read the library's archive: {error}",
            next_step="Pass the result of lookup('lossless.mysql_ha.library_archive', inline=true).",
        ) from None
    changes = files.converge([each for each in entries if each.state == files.DIRECTORY], dry=dry)
    # Concurrent syncs share their commits of the file system's journal.
    with ThreadPoolExecutor(_WRITERS) as pool:
        regular = (each for each in entries if each.state == files.FILE)
        for changed in pool.map(lambda entry: files.converge([entry], dry=dry), regular):
            changes += changed
    return [change.path for change in changes]


def _entries(archive: bytes, directory: str) -> Iterator[files.Entry]:
    owner = pwd.getpwuid(os.geteuid()).pw_name
    yield files.Entry(directory, "0755", files.DIRECTORY, owner)
    with tarfile.open(fileobj=io.BytesIO(archive), mode="r:") as tar:
        for member in tar:
            if os.path.isabs(member.name) or os.pardir in member.name.split("/"):
                raise ValueError(f"{member.name} is outside the library")
            path = os.path.join(directory, member.name)
            if member.isdir():
                yield files.Entry(path, "0755", files.DIRECTORY, owner)
            elif member.isfile():
                content = archive[member.offset_data : member.offset_data + member.size].decode()
                yield files.Entry(path, f"0{library.FILE_MODE:o}", owner=owner, content=content)
            else:
                raise ValueError(f"{member.name} is neither a file nor a directory")
