# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lookup that packs the collection's module_utils into an archive for the services on the hosts."""

from __future__ import annotations

DOCUMENTATION = r"""
name: library_archive
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
version_added: 0.1.0
short_description: Pack the collection's library into an archive
description:
  - Writes C(plugins/module_utils) of this collection into a tar archive in Ansible's temporary directory on the control
    node, and returns the path of the archive. Files that need Ansible are excluded.
  - The archive is reproducible byte for byte, so a host that already has the library is not changed.
  - Meant for the roles of this collection.
options:
  _terms:
    description: Not used.
    type: list
    elements: str
    default: []
  digest:
    description: Return the library's digest instead, to compare with that of M(lossless.mysql_ha.mysql_host_info).
    type: bool
    default: false
  inline:
    description: Return the compressed archive in base64 instead, for M(lossless.mysql_ha.mysql_host_library).
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Install the library
  ansible.builtin.unarchive:
    src: "{{ lookup('lossless.mysql_ha.library_archive') }}"
    dest: /usr/lib/lossless-mysql-ha
"""

RETURN = r"""
_raw:
  description: The path of the archive, the digest, or the archive itself.
  type: list
  elements: str
"""

import base64
import hashlib
import io
import os
import tarfile
import zlib
from pathlib import Path
from typing import Any

from ansible import constants
from ansible.plugins.lookup import LookupBase

from ..module_utils.host import library
from ..plugin_utils.ansible_versions import keep_text

PREFIX = "ansible_collections/lossless/mysql_ha/plugins/module_utils"
# These need ansible, which the hosts do not have.
EXCLUDED = frozenset({"ansible.py", "ansible_module.py"})


def contents(source: Path) -> dict[str, bytes]:
    """Return the Python files below ``source``, by their path in the archive."""
    files = sorted(path.relative_to(source) for path in source.rglob("*.py"))
    return {f"{PREFIX}/{file}": (source / file).read_bytes() for file in files if str(file) not in EXCLUDED}


def archive(source: Path) -> bytes:
    """Return a reproducible tar archive of the Python files below ``source``, independent of time and user."""
    files = contents(source)
    directories = {parent for name in files for parent in Path(name).parents} - {Path(".")}
    manifest = "".join(f"{name}\n" for name in files).encode()
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for directory in sorted(directories):
            entry = tarfile.TarInfo(str(directory))
            entry.type, entry.mode = tarfile.DIRTYPE, 0o755
            tar.addfile(entry)
        for name, content in {**files, library.MANIFEST: manifest}.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(content), library.FILE_MODE
            # Python validates bytecode caches by mtime and size, so different content must get a different mtime.
            entry.mtime = int(hashlib.sha256(content).hexdigest()[:7], 16)
            tar.addfile(entry, io.BytesIO(content))
    return buffer.getvalue()


def inline(content: bytes) -> str:
    """Return an archive as the text that the module mysql_host_library takes."""
    return base64.b64encode(zlib.compress(content, 1)).decode()


class LookupModule(LookupBase):
    """See DOCUMENTATION."""

    def run(self, terms: Any, variables: Any = None, **kwargs: Any) -> list[str]:
        """Write the archive unless it exists, and return its path; or return what an option asks for."""
        self.set_options(var_options=variables, direct=kwargs)
        source = Path(__file__).resolve().parent.parent / "module_utils"
        if self.get_option("digest"):
            return [library.digest(contents(source))]
        content = archive(source)
        if self.get_option("inline"):
            return [keep_text(inline(content))]
        name = f"lossless-mysql-ha-{hashlib.sha256(content).hexdigest()[:16]}.tar"
        path = Path(constants.DEFAULT_LOCAL_TMP) / name
        if not path.exists():
            temporary = path.with_suffix(f".{os.getpid()}")
            temporary.write_bytes(content)
            temporary.rename(path)
        return [str(path)]
