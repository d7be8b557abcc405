# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List how servers have rejoined, with their archives."""

from __future__ import annotations

DOCUMENTATION = r"""
name: rejoin_evidence
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
version_added: 0.2.0
short_description: List how servers have rejoined, with their archives
description: Internal to the playbooks that bring back an old primary.
options:
  _input: {description: The results of reading each server's newest rejoin record., type: list, elements: dict}
  archives: {description: The results of archiving errant transactions., type: list, elements: dict}
  errant: {description: The errant transactions by server., type: dict}
  since: {description: Records before this epoch time are ignored., type: float}
"""

EXAMPLES = r"""
evidence: "{{ records.results | lossless.mysql_ha.rejoin_evidence(archives=[], errant={}, since=0) }}"
"""

RETURN = r"""
_value: {description: "Each with C(server), C(how), C(path) and C(errant).", type: list, elements: dict}
"""

import base64
import json
from typing import Any, Callable, Mapping, Sequence


def rejoin_evidence(
    records: Sequence[Any], archives: Sequence[Any], errant: Mapping[str, str], since: float
) -> list[dict[str, str]]:
    found = [(a["bring_back_server"], "cloned", a["path"], errant[a["bring_back_server"]]) for a in archives]
    for read in records:
        record, search = json.loads(base64.b64decode(read["content"])), read["bring_back_found"]
        cloned = "state" not in record
        at = max(file["mtime"] for file in search["files"]) if cloned else record["at"]
        if (cloned or record["state"] == "verified") and at >= float(since):
            name, method = search["bring_back_member"]["name"], "cloned" if cloned else "rewound"
            found.append((name, method, record["archive"].split(", ")[0], record["gtids"]))
    return [{"server": s, "how": f"archived and {how}", "path": path, "errant": gtids} for s, how, path, gtids in found]


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"rejoin_evidence": rejoin_evidence}
