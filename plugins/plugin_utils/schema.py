# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The sections of ``schema.yml``, which describes their keys."""

from __future__ import annotations

import functools
import re
from pathlib import Path
from typing import Any, Mapping

from ansible.module_utils.common.yaml import yaml_load

Entry = Mapping[str, Any]

PREFIX = "mysql_ha_"
_SCHEMA = yaml_load(Path(__file__).with_name("schema.yml").read_text(encoding="utf-8"))

TABLES: Mapping[str, Mapping[str, Entry]] = _SCHEMA["variables"]
SHARED: Mapping[str, Entry] = {name: entry for table in TABLES.values() for name, entry in table.items()}
RESULTS: list[str] = _SCHEMA["results"]
PLAYBOOK_VARIABLES: list[str] = _SCHEMA["playbook_variables"]
ROLE_TYPES: Mapping[str, Entry] = _SCHEMA["role_variables"]
ROLE_NUMBERS = frozenset(name for name, entry in ROLE_TYPES.items() if entry["type"] != "mysql_size")
"""Those that Ansible validates as plain numbers before their role runs."""
PLAYBOOKS: Mapping[str, Entry] = _SCHEMA["playbooks"]


@functools.cache
def list_names() -> frozenset[str]:
    """Return every variable that users may set. Every playbook asks, so the roles' files are searched, not parsed."""
    names = {*SHARED, *PLAYBOOK_VARIABLES}
    for path in Path(__file__).resolve().parents[2].glob("roles/*/meta/argument_specs.yml"):
        names.update(re.findall(rf"(?m)^ {{6}}({path.parts[-3]}_\w+):", path.read_text(encoding="utf-8")))
    return frozenset(names)
