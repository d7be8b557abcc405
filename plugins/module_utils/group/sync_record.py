# SPDX-License-Identifier: BSD-2-Clause
"""The group service's record that its server does not sync its commits.

A restart undoes ``SET GLOBAL``, so the settings after a power loss do not show how the last commits were written.
"""

from __future__ import annotations

import os

from ..files import durable_file
from .recovery import unsynced_settings
from .state import Node

PATH = "/var/lib/lossless-mysql-ha/group/unsynced"


class SyncRecord:
    """The file that records whether the local member runs with relaxed sync settings.

    ``settings`` names the relaxed settings that the member had when it last had quorum; it is empty if there were none.
    """

    def __init__(self, path: str = PATH) -> None:
        self._path = path
        try:
            with open(path, encoding="utf-8", errors="replace") as file:
                self.settings = file.read().strip()
        except FileNotFoundError:
            self.settings = ""
        except OSError as error:
            self.settings = f"unknown settings ({path}: {error.strerror})"
        self._stored = self.settings

    def update(self, own: Node) -> str:
        """Record the settings of a member that has quorum. Return why they could not be stored, or ""."""
        if own.has_quorum:
            self.settings = unsynced_settings(own)
        try:
            if self.settings != self._stored:
                durable_file.make_directory(os.path.dirname(self._path), mode=0o755)
                durable_file.replace(self._path, f"{self.settings}\n").close()
                self._stored = self.settings
        except OSError as error:
            return f"cannot record its sync settings in {self._path}: {error.strerror}"
        return ""
