# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Summarize the rejoin of several servers."""

from __future__ import annotations

DOCUMENTATION = r"""
name: lost_rows
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
version_added: 0.3.0
short_description: Say where the rows are that a forced promotion has lost
description: Internal to the playbooks C(rejoin_city) and C(rejoin).
options:
  _input: {description: The results of M(lossless.mysql_ha.mysql_rejoin) by host., type: dict, required: true}
  witnesses: {description: The results of M(lossless.mysql_ha.mysql_witness_rows) by host., type: dict}
"""

EXAMPLES = r"""
report: "{{ results | lossless.mysql_ha.lost_rows }}"
"""

RETURN = r"""
_value:
  description: C(lines) for the operator; C(complete) if all servers have rejoined, and all witnesses were read.
  type: dict
"""

from typing import Any, Callable, Iterator, Mapping, NamedTuple, Optional, Sequence

from ..module_utils.gtid import EMPTY, GtidSet, union
from ..module_utils.topology.lineage import rejoin_command

Result = Mapping[str, Any]


class _Archive(NamedTuple):
    host: str
    gtids: GtidSet
    directories: str


def _describe(host: str, result: Result) -> str:
    if result.get("code") == "may_be_acknowledged":
        return f"{host} keeps its data, and does not replicate. {result['evidence'].get('contents', '')}".rstrip()
    if result.get("state") == "rejoined":
        return f"{host} rejoins {result['primary']} (method: {result['way']})."
    if result.get("state") == "primary":
        return f"{host} is the primary, or cannot reach the other city. Check mysql_ha_returning_city."
    why = result.get("msg", "mysqld is stopped")
    return f"{host} has not rejoined, and may have further rows: {why}. Afterwards, run: {rejoin_command(host)}"


def _describe_witness(host: str, result: Result) -> Iterator[str]:
    if "lost" not in result:
        yield f"The witness on {host} was not read, and may have further rows: {result.get('msg', 'unreachable')}"
    for each in result.get("lost", ()):
        yield (
            f"The witness on {host} has {len(GtidSet.parse(each['gtids']))} transactions that the promotion at"
            f" {each['promoted_at']} has lost. {each['contents']}"
        ).rstrip()
    if "lost" in result and result.get("unanswered"):
        servers = ", ".join(result["unanswered"])
        yield f"The witness on {host} cannot reach {servers}. If that includes the primary, it may have further rows."


def _locate(archives: Sequence[_Archive]) -> Iterator[str]:
    """Leave out an archive whose transactions are all in larger ones."""
    covered = EMPTY
    for host, gtids, directories in sorted(archives, key=lambda each: -len(each.gtids)):
        if gtids - covered:
            yield from (f"Lost rows: {host}:{each}/rows.jsonl" for each in directories.split(", ") if each)
        covered |= gtids


def _ran(by_host: Mapping[str, Result]) -> dict[str, Result]:
    return {host: each for host, each in by_host.items() if each.get("unreachable") or not each.get("skipped")}


def lost_rows(by_host: Mapping[str, Result], witnesses: Optional[Mapping[str, Result]] = None) -> dict[str, Any]:
    results, witnesses = _ran(by_host), _ran(witnesses or {})
    waiting = {host: each["evidence"] for host, each in results.items() if each.get("code") == "may_be_acknowledged"}
    archives = [
        _Archive(host, GtidSet.parse(r["surplus"]), r["archive"]) for host, r in results.items() if "surplus" in r
    ]
    archives += [_Archive(host, GtidSet.parse(each["gtids"]), each["archive"]) for host, each in waiting.items()]
    on_servers = union(each.gtids for each in archives)
    lines = [_describe(host, each) for host, each in results.items()]
    for host, result in witnesses.items():
        lines += _describe_witness(host, result)
        archives += [_Archive(host, GtidSet.parse(each["gtids"]), each["archive"]) for each in result.get("lost", ())]
    lines += _locate(archives)
    if waiting:
        lost = union(each.gtids for each in archives)
        lines.append(f"The primary lacks {len(lost)} transactions. Review their rows with the owners of the data.")
        lines.append(f"To replace these servers' data with a clone, run again with -e mysql_ha_given_up={on_servers}")
    rejoined = all(each.get("state") == "rejoined" for each in results.values())
    return {"lines": lines, "complete": rejoined and all("lost" in each for each in witnesses.values())}


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"lost_rows": lost_rows}
