"""Draw the series of one topic as an SVG image, one panel above the other. Pure."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from html import escape

from drills.week.growth import Series
from drills.week.record import FAILOVER, Record

_WIDTH, _LEFT, _RIGHT = 900, 60, 880
_HEADER, _PANEL, _CAPTION, _PLOT = 50, 170, 22, 115
_BLUE, _RED, _DARK, _GRAY, _LIGHT = "#1f6fb2", "#c62828", "#222222", "#666666", "#dddddd"


def render(title: str, series: Sequence[Series], record: Record) -> str:
    height = _HEADER + _PANEL * len(series)
    interventions = [each.at for each in record.incidents if each.operator]
    about = (
        f"Seed {record.seed}. Faults: {len(record.incidents)}. Operator needed (red lines): {len(interventions)}."
        " Shaded: the three windows that are compared. Time in minutes."
    )
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{_WIDTH}" height="{height}" viewBox="0 0 {_WIDTH} {height}"'
        ' font-family="sans-serif">',
        f'<rect width="{_WIDTH}" height="{height}" fill="white"/>',
        _text(_LEFT, 22, title, size=16),
        _text(_LEFT, 40, about, _GRAY),
    ]
    seconds = max(record.elapsed, 60.0)
    for number, each in enumerate(series):
        parts += _panel(each, _HEADER + _PANEL * number + _CAPTION, seconds, interventions)
    return "\n".join([*parts, "</svg>\n"])


def _panel(series: Series, top: float, seconds: float, interventions: Sequence[float]) -> Iterator[str]:
    highest = 1.05 * max((value for _at, value in series.points), default=0.0) or 1.0
    step = _round_step(highest / 4) if series.unit else math.ceil(_round_step(highest / 4))
    ticks, bottom, colour = math.ceil(highest / step), top + _PLOT, _RED if series.grows else _BLUE

    def x(at: float) -> float:
        return round(_LEFT + (_RIGHT - _LEFT) * at / seconds, 1)

    def y(value: float) -> float:
        return round(bottom - _PLOT * value / (ticks * step), 1)

    yield _text(_LEFT, top - 7, f"{series.subject} ({series.unit})" if series.unit else series.subject, size=13)
    verdict = f"GROWS: {series.summary}" if series.grows else series.summary
    yield _text(_RIGHT, top - 7, verdict, _RED if series.grows else _GRAY, "end")
    for window in series.windows:
        width = round(x(window.end) - x(window.start), 1)
        yield f'<rect x="{x(window.start)}" y="{top}" width="{width}" height="{_PLOT}" fill="#eef3f8"/>'
    for value in (step * number for number in range(ticks + 1)):
        yield _line(_LEFT, y(value), _RIGHT, y(value), _LIGHT)
        yield _text(_LEFT - 6, y(value) + 4, f"{value:g}", _GRAY, "end")
    every = _round_step(seconds / 60 / 13)
    for minute in (every * number for number in range(int(seconds / 60 / every) + 1)):
        yield _text(x(minute * 60), bottom + 15, f"{minute:g}", _GRAY, "middle")
    for at in interventions:
        yield _line(x(at), top, x(at), bottom, _RED)
    if series.topic == FAILOVER:
        yield from (f'<circle cx="{x(at)}" cy="{y(value)}" r="2.5" fill="{colour}"/>' for at, value in series.points)
    elif series.points:
        points = " ".join(f"{x(at)},{y(value)}" for at, value in series.points)
        yield f'<polyline points="{points}" fill="none" stroke="{colour}" stroke-width="1.2"/>'


def _round_step(least: float) -> float:
    """Return the next of 1, 2, 5, 10, 20 and so on, in any decade."""
    decade = 10.0 ** math.floor(math.log10(least))
    return next(decade * factor for factor in (1, 2, 5, 10, 20) if decade * factor >= least)


def _text(x: float, y: float, text: str, colour: str = _DARK, anchor: str = "start", size: int = 11) -> str:
    return f'<text x="{x}" y="{y}" font-size="{size}" fill="{colour}" text-anchor="{anchor}">{escape(text)}</text>'


def _line(x1: float, y1: float, x2: float, y2: float, colour: str) -> str:
    return f'<line x1="{x1}" y1="{y1}" x2="{x2}" y2="{y2}" stroke="{colour}"/>'
