# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the collection that has ``mysql_db`` and ``mysql_user``: community.mysql was renamed to ansible.mysql."""

from __future__ import annotations

import json
from pathlib import Path

from ansible.plugins.loader import module_loader
from ansible.utils.collection_loader import AnsibleCollectionConfig

# The new name comes first, because the last releases of the old one print deprecation warnings.
_NAMES = ("ansible.mysql", "community.mysql")
_OLDEST = (3, 10)


def find_mysql_collection() -> str:
    """Return the name of the collection to use; empty if none is installed in a release that is new enough."""
    return next(filter(_is_usable, _NAMES), "")


def _is_usable(name: str) -> bool:
    roots = AnsibleCollectionConfig.collection_paths
    if not any(Path(root, "ansible_collections", *name.split(".")).is_dir() for root in roots):
        return False  # The loader would print a warning.
    module = module_loader.find_plugin(f"{name}.mysql_user")
    if not module:
        return False
    manifest = Path(module).parents[2] / "MANIFEST.json"
    if not manifest.exists():  # a Git checkout
        return True
    version = json.loads(manifest.read_text(encoding="utf-8"))["collection_info"]["version"]
    return tuple(int(part) for part in version.split(".")[:2]) >= _OLDEST
