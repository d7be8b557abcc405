# SPDX-License-Identifier: BSD-2-Clause
"""The environment of the hook programs that the keeper and the manager run. Pure."""

from __future__ import annotations

from typing import Any, Mapping


def hook_environment(variables: Mapping[str, Any]) -> dict[str, str]:
    """Build a hook's environment: ``LOSSLESS_MYSQL_HA_CLUSTER`` and so on, with nothing inherited from the service.

    Lists have one item per line; unknown values are empty.
    """
    found = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C.UTF-8"}
    for name, value in variables.items():
        text = "\n".join(map(str, value)) if isinstance(value, (list, tuple)) else "" if value is None else str(value)
        found[f"LOSSLESS_MYSQL_HA_{name.upper()}"] = text.replace("\0", "")
    return found
