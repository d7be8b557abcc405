# SPDX-License-Identifier: BSD-2-Clause
"""What ``mysql-ha`` prints, for a person at a terminal. Pure: mappings of ``api.py`` in, text out.

Whatever came from elsewhere loses its control characters here: a message of a server must not move the cursor.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Iterable, Iterator, Mapping, Sequence

from ...plain_words import mapping, real, sequence, utc
from . import kept, phrases, standing, urgency

_SIGNS = {urgency.PERSON: "x", urgency.ACTING: ">", urgency.NOTICE: "!", urgency.QUIET: "=", urgency.WELL: "."}
_COLOURS = {
    urgency.PERSON: "1;31",
    urgency.ACTING: "1;36",
    urgency.NOTICE: "33",
    urgency.QUIET: "35",
    urgency.WELL: "32",
}


@dataclasses.dataclass(frozen=True)
class Pen:
    """``colour``: whether the terminal shows it. Signs and words say the same without."""

    colour: bool = False

    def paint(self, text: str, code: str) -> str:
        return f"\x1b[{code}m{text}\x1b[0m" if self.colour and text else text

    def bold(self, text: str) -> str:
        return self.paint(text, "1")

    def faint(self, text: str) -> str:
        return self.paint(text, "2")

    def level(self, level: str, text: str) -> str:
        return self.paint(text, _COLOURS[level])


def clean(value: Any) -> str:
    """A value on one line, without control characters; ``-`` when it is not known."""
    if value is None or value == "":
        return "-"
    return "".join(letter if letter.isprintable() else " " for letter in str(value))


# --- status ----------------------------------------------------------------------------------------------------------
def status(said: standing.Fields, pen: Pen) -> str:
    """All clusters: those that are not well in full, the others by their names."""
    manager = mapping(said.get("manager"))
    now = real(manager.get("now")) or 0.0
    rows = urgency.rows(said, now)
    lines = [pen.bold(urgency.title(said, rows, now)), pen.faint(_manager(manager, said, now))]
    trouble = urgency.trouble(said, now)
    if trouble:
        lines.append(pen.level(urgency.PERSON, f"x Not in time: {trouble}."))
    if manager.get("dry_run"):
        lines.append(pen.level(urgency.QUIET, "= Dry run: it says what it would do, and does nothing."))
    for level in (urgency.PERSON, urgency.ACTING, urgency.NOTICE, urgency.QUIET):
        for row in rows:
            if row.look.level == level:
                lines += ["", *_row(row, now, pen)]
    well = [row for row in rows if row.look.level == urgency.WELL]
    if len(rows) == 1 and well:
        lines += ["", *_row(well[0], now, pen)]
    elif well:
        lines += ["", *_well(well, pen)]
    return _text(lines)


def _manager(manager: standing.Fields, said: standing.Fields, now: float) -> str:
    late = urgency.lateness(said, now)
    return ", ".join(
        (
            f"manager {clean(manager.get('version'))} on {clean(manager.get('host'))}",
            f"up {phrases.seconds(phrases.age(manager.get('started_at'), now))}",
            phrases.counted(manager.get("members"), "member"),
            f"a look every {phrases.seconds(manager.get('tick_s'))}",
            f"{phrases.milliseconds(None if late is None else late * 1000)} late",
        )
    )


def _well(rows: Sequence[urgency.Row], pen: Pen) -> Iterator[str]:
    """Those that are well, many on a line."""
    sign = pen.level(urgency.WELL, _SIGNS[urgency.WELL])
    yield f"{sign} {pen.bold(f'{len(rows)} well')}"
    line = ""
    for row in rows:
        name = clean(row.name)
        if line and len(line) + len(name) > 96:
            yield f"    {line}"
            line = ""
        line += ("  " if line else "") + name
    yield f"    {line}"


def cluster(found: standing.Fields, pen: Pen) -> str:
    """One cluster, as ``/api/clusters/NAME`` answers it."""
    now = real(found.get("now")) or 0.0
    name = str(found.get("name"))
    return _text(_row(urgency.Row(name, found, urgency.look(name, found, now)), now, pen))


def _row(row: urgency.Row, now: float, pen: Pen) -> Iterator[str]:
    found, look = row.cluster, row.look
    yield (
        f"{pen.level(look.level, f'{_SIGNS[look.level]} {clean(row.name)}')}  "
        f"{pen.level(look.level, urgency.for_long(look, found, now))}"
        + pen.faint("".join(f"  {title} {clean(value)}" for title, value in urgency.figures(found)))
    )
    yield from _members(found, pen)
    yield from _told("why", [*phrases.sentences(found.get("reasons")), *look.why], pen)
    yield from _told("next", [look.next_step] if look.next_step else [], pen)
    yield from _told("held", urgency.holds(found), pen)
    yield from _told("run", look.commands, pen)
    recovery = mapping(found.get("last_recovery"))
    if recovery and urgency.recovery_line(recovery) not in look.why:
        yield from _told("last", [urgency.recovery_line(recovery)], pen)


def _told(word: str, lines: Iterable[str], pen: Pen) -> Iterator[str]:
    for line in lines:
        yield f"    {pen.faint(f'{word:<5}')}{clean(line)}"
        word = ""


def _members(found: standing.Fields, pen: Pen) -> Iterator[str]:
    """The primary, and below it the others with the line by which each hangs on it."""
    primary = found.get("primary")
    cells = []
    for name, member in standing.members(found):
        up = standing.answers(member)
        first = name == primary
        kind, words = ("", "primary") if first else standing.link(member, found)
        lag = real(member.get("lag_s"))
        state = " ".join(
            part
            for part in (
                {True: "writable", False: "read-only"}.get(member.get("writable"), "") if up else "",  # type: ignore[arg-type]
                f"{phrases.seconds(lag)} behind" if lag is not None and not first else "",
                "" if up else str(member.get("answer") or "no answer").replace("_", " "),
                "out of service" if standing.is_out(member) else "",
                *(f"({trait})" for trait in standing.traits(member) if not first),
            )
            if part
        )
        out = standing.is_out(member)
        where = "/".join(str(part) for part in (member.get("city"), member.get("zone")) if part)
        bad = not out and (not up or kind in ("off", "astray", "stuck"))
        told = str(member.get("out_of_service") or member.get("message") or "")
        cells.append((bad, [clean(name) if first else f"  {clean(name)}", words, state, where, told]))
    widths = [max((len(clean(row[column])) for _bad, row in cells), default=0) for column in range(4)]
    for bad, row in cells:
        line = "  ".join(f"{clean(cell) if cell else '':<{width}}" for cell, width in zip(row, [*widths, 0])).rstrip()
        yield "  " + (pen.level(urgency.PERSON, f"x {line}") if bad else f"  {line}")


# --- lists -----------------------------------------------------------------------------------------------------------
def clusters(found: Sequence[standing.Fields], now: float, pen: Pen) -> str:
    """One line for each, as ``/api/clusters`` lists them."""
    rows = [("", "CLUSTER", "STATE", "FOR", "PRIMARY", "UP", "TERM")]
    rows += [
        (
            _SIGNS.get(str(entry.get("level")), "?"),
            clean(entry.get("name")),
            clean(entry.get("headline")),
            phrases.seconds(phrases.age(entry.get("since"), now)),
            clean(entry.get("primary")),
            f"{clean(entry.get('members_answering'))}/{clean(entry.get('members'))}",
            clean(entry.get("term")),
        )
        for entry in found
    ]
    levels = ["", *(str(entry.get("level")) for entry in found)]
    lines = _columns(rows)
    return _text(
        pen.faint(line) if not level else pen.level(level, line) if level in urgency.ATTENTION else line
        for level, line in zip(levels, lines)
    )


def history(found: Sequence[standing.Fields], pen: Pen) -> str:
    """Recoveries, newest first; below each what was refused and what to do."""
    if not found:
        return "No recovery and no switchover is recorded.\n"
    rows = [("WHEN", "ID", "CLUSTER", "OUTCOME", "PRIMARY", "ZERO LOSS", "OUTAGE", "ACKNOWLEDGED")]
    rows += [
        (
            utc(entry.get("at")),
            clean(entry.get("id")),
            clean(entry.get("cluster")),
            clean(urgency.result_said(entry)),
            _move(entry),
            clean(entry.get("zero_loss")),
            phrases.milliseconds(entry.get("outage_ms")),
            _seen(entry),
        )
        for entry in found
    ]
    lines = _columns(rows)
    out = [pen.faint(lines[0])]
    for entry, line in zip(found, lines[1:]):
        bad = entry.get("outcome") in ("refused", "failed") and urgency.is_open(entry)
        out.append(pen.level(urgency.PERSON, line) if bad else line)
        if urgency.is_maintenance(entry):
            out += _told("for", [urgency.asked_for(entry)], pen)
        out += _told("why", phrases.sentences(entry.get("refusal")), pen)
        out += _told("next", [str(entry["next_step"])] if entry.get("next_step") else [], pen)
    return _text(out)


def _move(entry: standing.Fields) -> str:
    old, new = clean(entry.get("old_primary")), entry.get("new_primary")
    return f"{old} -> {clean(new)}" if new else old


def _seen(entry: standing.Fields) -> str:
    seen = mapping(entry.get("acknowledged"))
    return clean(seen.get("by")) if seen else "not yet" if urgency.is_open(entry) else "-"


def recovery(entry: standing.Fields, pen: Pen) -> str:
    """One recovery in full: how a switchover went."""
    lines = [pen.bold(f"{clean(entry.get('cluster'))}: {clean(urgency.recovery_line(entry))}")]
    lines += _told("run", [f"{entry['run_id']}, recovery {entry.get('id')}"] if entry.get("run_id") else [], pen)
    phases = [
        f"{phase.get('name')} {phrases.milliseconds(phase.get('duration_ms'))}"
        for phase in map(mapping, sequence(entry.get("phases")))
    ]
    lines += _told("took", [", ".join(phases)] if phases else [], pen)
    hooks = [mapping(hook) for hook in sequence(entry.get("hooks"))]
    lines += _told("hook", [f"{h.get('name')} failed: {h.get('message')}" for h in hooks if not h.get("ok")], pen)
    return _text(lines)


def maintained(entry: standing.Fields, pen: Pen) -> str:
    """An operation on one member: what came of it, what was done, and what is survived now where n may have changed."""
    lines = [pen.bold(f"{clean(entry.get('cluster'))}: {clean(urgency.result_said(entry))}")]
    lines += _told("for", [urgency.asked_for(entry)], pen)
    lines += _told("did", phrases.sentences(entry.get("plan")), pen)
    if entry.get("operation") in ("take_out", "bring_back"):
        lines += _told("now", phrases.sentences(entry.get("survives")), pen)
    lines += _told("note", phrases.sentences(entry.get("notes")), pen)
    return _text(lines)


def explained(said: standing.Fields, pen: Pen) -> str:
    """What would happen were the primary to die now."""
    lines = [
        pen.bold(f"{clean(said.get('cluster'))}: {urgency.said(said.get('verdict'))}"),
        *_told("why", phrases.sentences(said.get("reasons")), pen),
        "",
        pen.bold("Were the primary to die now"),
        f"    {clean(said.get('would'))}",
    ]
    for number, step in enumerate(phrases.sentences(said.get("plan")), 1):
        lines.append(f"    {number}. {clean(step)}")
    obstacles = [mapping(entry) for entry in sequence(said.get("obstacles"))]
    if obstacles:
        lines += ["", pen.bold("What stands in the way")]
    for entry in obstacles:
        lines.append(pen.level(urgency.NOTICE, f"  ! {clean(entry.get('message'))}") + f" [{clean(entry.get('code'))}]")
        lines += _told("next", [str(entry["next_step"])] if entry.get("next_step") else [], pen)
    durability = phrases.sentences(said.get("durability"))
    if durability:
        lines += ["", pen.bold("What may die"), *(f"    {clean(line)}" for line in durability)]
    return _text(lines)


# --- backups ---------------------------------------------------------------------------------------------------------
WIDTH = 60
"""Letters of the line of time."""


def backups(clusters: Mapping[str, standing.Fields], now: float, pen: Pen, *, in_full: bool) -> str:
    """What can be restored: one line for each cluster, or everything that is known."""
    lines: list[str] = []
    for name in sorted(clusters, key=phrases.natural):
        look = kept.look(clusters[name], now)
        if look is None:
            lines.append(f"{clean(name)}  nobody said where its backups are: docs/backup-catalogue.md")
            continue
        lacks = look.attention or look.state == kept.BROKEN
        level = urgency.NOTICE if lacks else urgency.WELL if look.state == kept.KEPT else urgency.QUIET
        lines.append(f"{pen.level(level, f'{_SIGNS[level]} {clean(name)}')}  {pen.level(level, clean(look.headline))}")
        said = kept.catalogue(clusters[name])
        if in_full and said:
            lines += _line_of_time(said, pen)
        facts = ", ".join(f"{title} {value}" for title, value in look.facts)
        lines += _told("", [facts] if facts else [], pen)
        lines += _told("why", look.why, pen)
        lines += _told("next", [look.next_step] if look.next_step else [], pen)
        if in_full and said:
            lines += _gaps_and_fulls(said, now, pen)
    return _text(lines or ["Nobody said where the backups of a cluster are: docs/backup-catalogue.md."])


def _line_of_time(said: standing.Fields, pen: Pen) -> Iterator[str]:
    """``=`` can be restored, ``x`` cannot, at least not all of it; above it full backups, ``P`` those restored."""
    end, days = real(said.get("at")), real(mapping(said.get("promise")).get("days"))
    if end is None or not days or not 0 < days < 1e5:
        return
    length = days * kept.DAY
    each = length / WIDTH

    def place(moment: float) -> int:
        return min(int((moment - end + length) / each), WIDTH - 1)

    line, marks = [" "] * WIDTH, [" "] * WIDTH
    covered = (mapping(span) for span in sequence(said.get("covered")))
    spans = [(real(span.get("start")), real(span.get("end")), "=") for span in covered]
    for start, until, letter in [*spans, *((start, until, "x") for start, until, _why in kept.gaps(said))]:
        if start is not None and until is not None and end - length <= until <= end:
            first = max(place(start), 0)
            line[first : place(until) + 1] = letter * (place(until) + 1 - first)
    for full in kept.fulls(said):
        at = real(full.get("finished_at"))
        if at is not None and end - length <= at <= end:
            proven = real(full.get("proven_at")) is not None
            marks[place(at)] = "P" if proven or marks[place(at)] == "P" else "F"
    yield f"     {''.join(marks)}".rstrip()
    yield f"    [{''.join(line)}]"
    yield pen.faint(f"     {utc(end - length)[:10]}{'now':>{WIDTH - 10}}")
    yield pen.faint("     = any second can be restored, x not all of them, F full backup, P one that was restored")


def _gaps_and_fulls(said: standing.Fields, now: float, pen: Pen) -> Iterator[str]:
    gaps = [f"{utc(start)} to {utc(end)}: {why}" for start, end, why in kept.gaps(said)]
    yield from _told("gap", gaps, pen)
    rows = [("FULL BACKUP", "OF", "RESTORES FROM", "TO", "LAST RESTORED")]
    for full in reversed(kept.fulls(said)):
        proven = real(full.get("proven_at"))
        failed = f"failed: {clean(full.get('verdict'))}" if full.get("verdict") else "never"
        tried = f"{phrases.seconds(phrases.age(proven, now))} ago" if proven is not None else failed
        start, end = (clean(utc(full.get(key))) for key in ("start", "end"))
        rows.append((clean(full.get("name")), clean(full.get("source")), start, end, tried))
    if len(rows) > 1:
        head, *others = _columns(rows)
        yield from ("", pen.faint(f"  {head}"), *(f"  {line}" for line in others))


def error(code: str, message: str, reasons: Sequence[Any], next_step: str, pen: Pen) -> str:
    """An error or a refusal: all its reasons, and what to do."""
    more = [mapping(reason) for reason in reasons]
    if len(more) > 1:
        message = f"refused, for {len(more)} reasons"
    lines = [pen.level(urgency.PERSON, f"x {clean(message)}") + f" [{clean(code)}]"]
    if len(more) > 1:
        lines += _told("why", [f"{reason.get('message')} [{reason.get('code')}]" for reason in more], pen)
    lines += _told("next", [next_step] if next_step else [], pen)
    return _text(lines)


def _columns(rows: Sequence[Sequence[str]]) -> list[str]:
    widths = [max(len(row[column]) for row in rows) for column in range(len(rows[0]))]
    return ["  ".join(f"{cell:<{width}}" for cell, width in zip(row, widths)).rstrip() for row in rows]


def _text(lines: Iterable[str]) -> str:
    return "\n".join(lines) + "\n"
