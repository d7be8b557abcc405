# SPDX-License-Identifier: BSD-2-Clause
"""The layout planner's answers as the result of ``mysql_layout_info`` and ``mysql-ha layout``. Pure."""

from __future__ import annotations

from typing import Any, Iterable, Iterator, Optional, Sequence

from ..server.dialect import MAX_COPIES
from . import durability, places, standby
from . import layout as planner
from .layout import Commit, Layout, Loss
from .layout_advice import advise

_CAUSES = {
    planner.TOO_FEW_REPLICAS: "too few semi-sync replicas remain to acknowledge a commit",
    planner.NO_QUORUM: "too few semi-sync replicas remain for a failover",
    planner.NO_DATABASE: "only witnesses remain, which have no database",
    planner.NO_MAJORITY: "no majority remains",
    planner.NO_CANDIDATE: "every remaining replica is excluded from promotion",
    planner.K_TOO_HIGH: "k must be lowered",
    planner.NO_MANAGER: "no manager is certain to remain",
    planner.OTHER_CITY: "leaving the city needs approval",
}
_TWO_CITIES = (
    "Two cities cannot both continue automatically without data loss. An operator can continue in one that has two"
    " servers, with the playbook lossless.mysql_ha.continue_alone."
)


def plan_layout(cluster: str, layout: Layout, survive: Sequence[str], notes: Sequence[str] = ()) -> dict[str, Any]:
    """Run the planner, and return the result that ``mysql_layout_info`` documents.

    :param survive: the levels whose shortfalls are listed in ``shortfalls``.
    :param notes: further remarks for the operator.
    """
    losses = {level: planner.losses(layout, level) for level in durability.LEVELS}
    advice = {level: advise(layout, level) for level in durability.LEVELS}
    commits = {p.name: planner.commit_cost(layout, p, layout.voters, layout.waits_for) for p in layout.primaries}
    all_notes = [*notes, *_notes(layout)]
    return {
        "cluster": cluster,
        "k": None if layout.group else layout.k,
        "levels": {
            level: {
                "data_safe": all(loss.data_safe for loss in found),
                "automatic": all(loss.automatic for loss in found),
                "advice": advice[level],
            }
            for level, found in losses.items()
        },
        "commits": {name: _commit_result(commit) for name, commit in commits.items()},
        "losses": [_loss_result(loss) for found in losses.values() for loss in found],
        "shortfalls": [
            _shortfall(level, found, advice[level])
            for level, found in losses.items()
            if level in survive and not all(loss.automatic for loss in found)
        ],
        "notes": all_notes,
        "summary": [
            _headline(cluster, layout),
            *(f"  loss of any {level}: {_verdict(found)}" for level, found in losses.items()),
            "",
            *_table(("PRIMARY", "A COMMIT WAITS FOR"), _grouped((p, _cost(c)) for p, c in commits.items())),
            "",
            *_loss_table(layout, [loss for found in losses.values() for loss in found]),
            *(
                line
                for level, steps in advice.items()
                for line in _section(f"To survive the loss of any {level}:", steps)
            ),
            *_section("Notes:", all_notes),
        ],
    }


def _commit_result(commit: Optional[Commit]) -> Optional[dict[str, Any]]:
    if commit is None:
        return None
    return {"replica": commit.replica, "distance": places.DISTANCES[commit.distance], "rtt_ms": commit.milliseconds}


def _loss_result(loss: Loss) -> dict[str, Any]:
    return {
        "level": loss.place.level,
        "place": loss.place.name,
        "members": [m.name for m in loss.place.members],
        "primary": loss.primary,
        "data_safe": loss.data_safe,
        "writes": loss.writes,
        "causes": list(loss.causes),
        "k": loss.k,
        "reserve": loss.reserve,
        "commit": _commit_result(loss.commit),
    }


def _shortfall(level: str, losses: Sequence[Loss], advice: Sequence[str]) -> str:
    """Describe a level that is not survived automatically, by its worst case."""
    worst = min(losses, key=lambda loss: (loss.data_safe, loss.writes != planner.BLOCKED, loss.automatic))
    effect = "stops writes" if worst.writes == planner.BLOCKED else "stops writes until an operator fails over"
    return (
        f"With {worst.primary} as the primary, the loss of {level} {worst.place.name}"
        f" {'' if worst.data_safe else 'may lose acknowledged transactions and '}{effect}: {_why(worst)}."
        f" {' '.join(advice)} The playbook lossless.mysql_ha.layout lists every case."
    )


def _notes(layout: Layout) -> Iterator[str]:
    for level in (places.ZONE, places.CITY):
        unnamed = [m.name for m in layout.members if not places.key_of(level, m)[-1]]
        if 0 < len(unnamed) < len(layout.members):
            yield f"No {level} is set for {', '.join(unnamed)}. The answers hold only if that is a separate {level}."
    if layout.group:
        return
    if layout.after_move:
        city = standby.cities_of(m for m in layout.members if m.standby)
        yield (
            f"{city} is the standby city, so no commit waits for it. If the active servers are lost, the playbook"
            " lossless.mysql_ha.promote_standby resumes writes there, without the commits that had not arrived."
        )
        for level in (places.HOST, places.ZONE):
            yield f"While {city} is active, the loss of any {level}: {_verdict(planner.losses(layout.moved, level))}."
    if layout.managers is None:
        yield "The managers' locations are unknown. The answers assume that one manager survives each loss."
    if layout.k > MAX_COPIES:
        yield f"MySQL guarantees only {MAX_COPIES} copies on replicas, although k is {layout.k}."
    if len({places.key_of(places.CITY, m) for m in layout.voters}) == 2:
        yield _TWO_CITIES
        if layout.lower_k:
            yield "Do not set lower_k to to_remaining in two cities: a manager would continue alone on any lost link."


def _headline(cluster: str, layout: Layout) -> str:
    if layout.group:
        return f"{cluster}: InnoDB Cluster of {len(layout.members)}, majority {layout.waits_for + 1}"
    managers = "unknown" if layout.managers is None else ", ".join(m.name for m in layout.managers) or "none"
    return f"{cluster}: {len(layout.members)} servers, n={len(layout.voters) - 1}, k={layout.k}; managers: {managers}"


def _verdict(losses: Sequence[Loss]) -> str:
    data = "data are safe" if all(loss.data_safe for loss in losses) else "DATA AT RISK"
    if any(loss.writes == planner.BLOCKED for loss in losses):
        return f"{data}, writes can be BLOCKED"
    return f"{data}, writes {'resume by themselves' if all(x.automatic for x in losses) else 'can need an OPERATOR'}"


def _why(loss: Loss) -> str:
    return "; ".join(_CAUSES[cause] for cause in loss.causes)


def _cost(commit: Commit) -> str:
    time = "" if commit.milliseconds is None else f" ({commit.milliseconds:g} ms)"
    return f"1 round trip {places.DISTANCES[commit.distance]}{time}"


def _afterwards(layout: Layout, loss: Loss) -> str:
    parts = (
        _why(loss),
        f"k={loss.k}" if loss.k not in (None, layout.k) else "",
        _cost(loss.commit) if loss.commit else "",
        "no reserve" if loss.reserve == 0 else "",
    )
    return "; ".join(part for part in parts if part)


def _loss_table(layout: Layout, losses: Sequence[Loss]) -> list[str]:
    rows = _grouped(
        (
            x.primary,
            f"{x.place.level} {x.place.name}",
            "safe" if x.data_safe else "AT RISK",
            x.writes,
            _afterwards(layout, x),
        )
        for x in losses
    )
    return _table(("LOSS OF", "PRIMARY", "DATA", "WRITES", "DETAILS"), [(b, a, *rest) for a, b, *rest in rows])


def _grouped(rows: Iterable[tuple[str, ...]]) -> list[tuple[str, ...]]:
    """Merge the rows that differ only in their first cell, the primary."""
    found: dict[tuple[str, ...], list[str]] = {}
    for row in rows:
        found.setdefault(row[1:], []).append(row[0])
    return [(", ".join(primaries), *rest) for rest, primaries in found.items()]


def _table(titles: tuple[str, ...], rows: Sequence[tuple[str, ...]]) -> list[str]:
    widths = [max(len(cell) for cell in column) for column in zip(titles, *rows)]
    return ["  ".join(cell.ljust(width) for cell, width in zip(row, widths)).rstrip() for row in (titles, *rows)]


def _section(title: str, lines: Sequence[str]) -> list[str]:
    return ["", title, *(f"  {line}" for line in lines)] if lines else []
