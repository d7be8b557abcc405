# SPDX-License-Identifier: BSD-2-Clause
"""Order tables by their foreign keys. Pure."""

from __future__ import annotations

from typing import Collection, Iterator, Mapping

from ...binlog.statement_names import TableName


def dependencies_first(needs: Mapping[TableName, Collection[TableName]]) -> list[tuple[TableName, ...]]:
    """Return the names in groups, each after the groups that it needs. A group of several names is a cycle.

    Names that are not keys of ``needs`` are ignored.
    """
    needed_by: dict[TableName, list[TableName]] = {name: [] for name in needs}
    for name, others in needs.items():
        for other in others:
            if other in needs:
                needed_by[other].append(name)
    # Kosaraju's algorithm for strongly connected components.
    seen: set[TableName] = set()
    finished = [name for start in sorted(needs, reverse=True) for name in _postorder(start, needed_by, seen)]
    seen = set()
    groups = (tuple(sorted(_postorder(start, needs, seen))) for start in reversed(finished))
    return [group for group in groups if group]


def _postorder(
    start: TableName, edges: Mapping[TableName, Collection[TableName]], seen: set[TableName]
) -> Iterator[TableName]:
    """Yield the unseen names reachable from ``start``. Not recursive, because a chain can be of any length."""
    if start in seen:
        return
    seen.add(start)
    path = [(start, iter(edges[start]))]
    while path:
        following = next((each for each in path[-1][1] if each in edges and each not in seen), None)
        if following is None:
            yield path.pop()[0]
        else:
            seen.add(following)
            path.append((following, iter(edges[following])))
