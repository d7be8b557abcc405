# SPDX-License-Identifier: BSD-2-Clause
"""Where a cluster's backup catalogue is, and the file in which the playbooks register that with the manager.

Each cluster has its own file next to the manager's configuration, so that registering one needs neither the settings
nor the passwords of the others.
"""

from __future__ import annotations

import dataclasses
import os
import urllib.parse
from typing import Optional

from ..errors import HaError
from ..services.config_file import Document, read_private

REGISTER = "Run the playbook lossless.mysql_ha.backup."


@dataclasses.dataclass(frozen=True)
class BackupHost:
    """The catalogue service of a cluster's backup host.

    :param ca: the CA file for HTTPS; None: the system's CAs.
    :param certificate: the only certificate to accept, in PEM format. It replaces ``ca``.
    :param problem: why its registration cannot be read, or empty.
    """

    url: str
    token: str = dataclasses.field(repr=False)
    ca: Optional[str] = None
    certificate: str = dataclasses.field(default="", repr=False)
    problem: str = ""

    @property
    def name(self) -> str:
        """Return the host and port, for messages."""
        return urllib.parse.urlsplit(self.url).netloc


def registered(directory: str, cluster: str) -> Optional[BackupHost]:
    """Return the cluster's registered backup host, or None.

    A damaged file is not an error: it must not keep the manager from starting, and so from failing over.
    """
    path = os.path.join(directory, f"backup-host.{urllib.parse.quote(cluster, safe='')}.json")
    if not os.path.exists(path):
        return None
    try:
        document = Document(read_private(path, REGISTER), path, REGISTER)
        found = document.fields(
            document.data, (), {"cluster": str}, {"url": (str, ""), "token": (str, ""), "certificate": (str, "")}
        )
    except HaError as error:
        return BackupHost("", "", problem=f"cannot read the backup host's registration: {error.message}")
    return BackupHost(found["url"], found["token"], certificate=found["certificate"]) if found["url"] else None
