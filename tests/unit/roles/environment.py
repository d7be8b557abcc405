# SPDX-License-Identifier: GPL-3.0-or-later
"""The environment in which a test runs ansible-playbook without the checkout's configuration and inventory."""

from __future__ import annotations

import os
from pathlib import Path

COLLECTIONS = Path(__file__).resolve().parents[3] / "build" / "collections"
_KEPT = "ANSIBLE_CALLBACK_PLUGINS"
"""Loads tests/callback_plugins/packed_once.py, which only saves CPU time."""


def isolated_environment(directory: Path, collections: Path = COLLECTIONS) -> dict[str, str]:
    """Return this process's environment with Ansible's defaults, and with Ansible's home in ``directory``."""
    return {
        **{name: value for name, value in os.environ.items() if name == _KEPT or not name.startswith("ANSIBLE_")},
        "ANSIBLE_COLLECTIONS_PATH": str(collections),
        "ANSIBLE_HOME": str(directory / "home"),
    }
