# SPDX-License-Identifier: GPL-3.0-or-later
"""Setup that lets rendered templates use this checkout's lookups, as a playbook does."""

from __future__ import annotations

import sys

import ansible_collections.lossless.mysql_ha as collection
from ansible.plugins.loader import init_plugin_loader

# Ansible sets this when it imports a collection itself; here the tests have already imported it.
collection._collection_meta = {}
init_plugin_loader([path for path in sys.path if path.endswith("/build/collections")])
