# SPDX-License-Identifier: BSD-2-Clause
"""The manager's status page: an overview, and one cluster in detail. Pure: mappings of ``api.py`` in, HTML out.

It loads no external resources and works without JavaScript. With JavaScript it refreshes in place and warns when the
manager is unreachable, because a stale page that looks live is worse than none. Every value is escaped. No state
is shown by colour alone: each has an icon and a label.
"""

from __future__ import annotations

import html
import string
from typing import Iterable, Mapping, Sequence

from ...coerce import mapping, real, sequence, utc
from ...pages.html_frame import escape, icon
from ...units import format_duration, format_milliseconds
from . import formatting, lag_status, member_status, severity, timeline
from .style import FRAME

HISTORY = 25
"""Number of recoveries in the overview."""
OPENED = 12
"""Number of clusters that the overview shows in full; the others get one line each."""
REFRESH_S = 5


_PLAIN = frozenset(string.ascii_letters + string.digits + "-._~")


CONTENT_SECURITY_POLICY = (
    f"{FRAME.policy}; connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
)

_OUTCOME_SIGNS: Mapping[str, str] = {
    "running": "acting",
    "promoted": "well",
    "refused": "person",
    "failed": "person",
    "yielded": "quiet",
    "superseded": "quiet",
    "would_act": "quiet",
    "done": "well",
}


def _since(row: severity.Row) -> str:
    at = utc(severity.since(row.assessment, row.cluster))
    return "" if at == "-" else f'<span class="soft since">since {escape(at)}</span>'


def _cluster_url(name: str) -> str:
    """Return the URL of a cluster's page. The name is percent-encoded, so the URL needs no HTML escaping."""
    plain = "".join(chr(b) if chr(b) in _PLAIN else f"%{b:02X}" for b in name.encode("utf-8", "replace"))
    return f"/?cluster={plain}"


# --- pages -----------------------------------------------------------------------------------------------------------
def overview(
    status: member_status.Fields, recoveries: Sequence[member_status.Fields], now: float, *, find: str = ""
) -> str:
    """Render the overview: CRITICAL clusters first and in full, then the others, then the history.

    :param find: show only the clusters whose name contains this text, and their recoveries.
    """
    rows = severity.rows(status, now)
    title = severity.title(status, rows, now)
    shown = [row for row in rows if find.lower() in row.name.lower()]
    if find:
        recoveries = [entry for entry in recoveries if find.lower() in str(entry.get("cluster")).lower()]
    body = "".join(
        (
            _header(title, severity.count(rows), status, now),
            _search_form(find, len(shown), len(rows)) if find or len(rows) > OPENED else "",
            _levels(shown, now),
            _history(recoveries, now, len(rows) > 1),
        )
    )
    return _document(title, body, rows)


def cluster(
    name: str,
    status: member_status.Fields,
    recoveries: Sequence[member_status.Fields],
    explained: member_status.Fields,
    now: float,
) -> str:
    """Render one cluster: status, failover dry run and history. ``explained``: the result of ``Api.explain``."""
    found = mapping(mapping(status.get("clusters")).get(name))
    row = severity.Row(name, found, severity.assess(name, found, now))
    body = "".join(
        (
            '<nav><a href="/">&larr; All clusters</a></nav>',
            _header("", {}, status, now),
            f'<section class="level">{_card(row, now)}</section>',
            timeline.list_of_fulls(found, now),
            _explained(explained),
            _history(recoveries, now, False),
        )
    )
    return _document(f"{name}: {row.assessment.headline}", body, (row,))


def not_found(name: str, status: member_status.Fields, now: float) -> str:
    body = (
        '<nav><a href="/">&larr; All clusters</a></nav>'
        f"{_header('', {}, status, now)}<h1>No cluster {escape(name)}</h1>"
        "<p>This manager does not monitor a cluster of that name.</p>"
    )
    return _document("No such cluster", body, ())


def _document(title: str, body: str, rows: Sequence[severity.Row]) -> str:
    urgent = sum(row.assessment.needs_attention for row in rows)
    mark = f"({urgent}) " if urgent else ""
    return FRAME.render(
        f"{mark}{title}",
        f'<p id="silent" role="alert" hidden></p><main id="page">{body}</main>',
        head=f'<noscript><meta http-equiv="refresh" content="{REFRESH_S}"></noscript>',
    )


def _header(summary: str, totals: Mapping[str, int], status: member_status.Fields, now: float) -> str:
    """Render the header: the overall status, the cluster counts by severity, and the manager's own health."""
    manager = mapping(status.get("manager"))
    late = severity.lateness(status, now)
    trouble = severity.manager_problem(status, now)
    started = formatting.age(manager.get("started_at"), now)
    facts = (
        f"<b>{escape(manager.get('host'))}</b>",
        f"version {escape(manager.get('version'))}",
        f"up {escape(format_duration(started, coarse=True))}",
        escape(formatting.counted(manager.get("clusters"), "cluster")),
        escape(formatting.counted(manager.get("members"), "member")),
        f"polls every {escape(format_duration(manager.get('tick_s'), coarse=True))}",
        f"{escape(format_milliseconds(None if late is None else late * 1000))} late",
    )
    chips = "".join(
        f'<li class="{level}{"" if totals[level] else " nil"}">{icon(level)}<b>{totals[level]}</b> {escape(words)}</li>'
        for level, words in severity.LEVELS.items()
        if totals
    )
    notes = ""
    if trouble:
        notes += (
            f'<p class="note person">{icon("person")}<span><b>Polling is delayed:</b> {escape(trouble)}.</span></p>'
        )
    if manager.get("dry_run"):
        notes += (
            f'<p class="note quiet">{icon("quiet")}<span><b>Dry run:</b> this manager only logs what it would '
            "do.</span></p>"
        )
    title = f"<h1>{escape(summary)}</h1>" if summary else ""
    return (
        f'<header><div class="about"><span>Manager {" &middot; ".join(facts)}</span>'
        f"<span>as of <time>{escape(utc(now))}</time></span></div>"
        f"{title}{f'<ul class=totals>{chips}</ul>' if chips else ''}{notes}</header>"
    )


def _search_form(find: str, shown: int, total: int) -> str:
    back = f' <span>{shown} of {total}</span> <a href="/">show all</a>' if find else ""
    return (
        f'<form action="/" method="get" role="search"><label for="find">Find a cluster</label> '
        f'<input id="find" name="find" value="{html.escape(find, quote=True)}" autocomplete="off"> '
        f"<button>Find</button>{back}</form>"
    )


# --- clusters --------------------------------------------------------------------------------------------------------
def _levels(rows: Sequence[severity.Row], now: float) -> str:
    """Render the clusters by severity. The most severe get a full card, up to ``OPENED`` of them."""
    if not rows:
        return '<p class="empty">No cluster to show.</p>'
    cards_left = OPENED
    parts = []
    few = len(rows) <= OPENED
    for level, words in severity.LEVELS.items():
        inside = [row for row in rows if row.assessment.level == level]
        if not inside:
            continue
        opened = inside[:cards_left] if few or level in severity.ATTENTION else []
        cards_left -= len(opened)
        cards = "".join(_card(row, now) for row in opened)
        tiles = "".join(_tile(row, now) for row in inside[len(opened) :])
        parts.append(
            f'<section class="level"><h2>{icon(level)}{escape(words)} '
            f'<span class="soft">{len(inside)}</span></h2>'
            f"{f'<div class=cards>{cards}</div>' if cards else ''}{f'<ul class=tiles>{tiles}</ul>' if tiles else ''}"
            "</section>"
        )
    return "".join(parts)


def _tile(row: severity.Row, now: float) -> str:
    """Render a cluster as a small tile: its name, its primary and the number of reachable members."""
    members = member_status.members(row.cluster)
    up = sum(member_status.is_reachable(member) for _name, member in members)
    label = row.cluster.get("primary") if row.assessment.level == severity.WELL else row.assessment.headline
    headline = severity.headline_with_duration(row.assessment, row.cluster, now)
    title = escape(f"{row.name}: {headline}; {up} of {len(members)} members reachable")
    return (
        f'<li class="{row.assessment.level}"><a href="{_cluster_url(row.name)}" title="{title}">'
        f"{icon(row.assessment.level)}"
        f"<b>{escape(row.name)}</b><small><span>{escape(label)}</span><span>{up}/{len(members)}</span></small></a></li>"
    )


def _card(row: severity.Row, now: float) -> str:
    """Render a cluster as a card: verdict, reasons, blockers, topology and last recovery."""
    found = row.cluster
    facts = "".join(f"<div><dt>{title}</dt><dd>{escape(value)}</dd></div>" for title, value in severity.figures(found))
    recovery = mapping(found.get("last_recovery"))
    return (
        f'<article class="card {row.assessment.level}">'
        f'<header><h3>{icon(row.assessment.level)}<a href="{_cluster_url(row.name)}">{escape(row.name)}</a></h3>'
        f"<dl>{facts}</dl>"
        f"<p><b>{escape(severity.headline_with_duration(row.assessment, found, now))}</b> {_since(row)}</p></header>"
        f"{_reasons(row)}{_topology(found)}{timeline.strip(found, now)}{_last_recovery(recovery, row)}</article>"
    )


def _reasons(row: severity.Row) -> str:
    parts = []
    reasons = formatting.sentences(row.cluster.get("reasons")) + row.assessment.why
    if reasons:
        parts.append(f'<div class="why"><h4>Why</h4>{_list(reasons)}</div>')
    if row.assessment.next_step:
        parts.append(f'<div class="why"><h4>What to do</h4><p>{escape(row.assessment.next_step)}</p></div>')
    held = severity.holds(row.cluster)
    if held:
        parts.append(f'<div class="why"><h4>Why automatic failover is on hold</h4>{_list(held)}</div>')
    commands = row.assessment.commands
    if commands:
        lines = "".join(f"<li><code>{escape(command)}</code></li>" for command in commands)
        parts.append(f'<div class="why"><h4>Run on the manager\'s host</h4><ul class="plain">{lines}</ul></div>')
    return f'<div class="reasons">{"".join(parts)}</div>' if parts else ""


def _list(lines: Iterable[str]) -> str:
    return f"<ul>{''.join(f'<li>{escape(line)}</li>' for line in lines)}</ul>"


def _topology(found: member_status.Fields) -> str:
    """Render the topology: the primary on the left, and each replica with its replication link on the right."""
    members = member_status.members(found)
    primary = found.get("primary")
    if not members:
        return ""
    head = next((member for name, member in members if name == primary), None)
    left = (
        _node(str(primary), head, "primary")
        if head is not None
        else f'<div class="node gone"><b>{escape(primary)}</b><small>primary unknown to this manager</small></div>'
    )
    others = []
    for name, member in members:
        if name == primary:
            continue
        kind, words = member_status.link(member, found)
        wire = f'<span class="wire {kind}"><i></i><small>{escape(words)}</small></span>'
        others.append(f"<li>{wire}{_node(name, member, 'replica', kind == 'on')}</li>")
    right = f'<ul class="replicas">{"".join(others)}</ul>' if others else '<p class="soft">no replica</p>'
    return f'<div class="topology">{left}{right}</div>'


def _node(name: str, member: member_status.Fields, role: str, attached: bool = True) -> str:
    """Render one server: name, location, poll result and replication lag."""
    up = member_status.is_reachable(member)
    out = member_status.is_out(member)
    state = "quiet" if out else "person" if not up else "well" if attached else "notice"
    where = " / ".join(escape(part) for part in (member.get("city"), member.get("zone")) if part)
    writable = member_status.write_state(member)
    answer = "" if up else str(member.get("answer") or "unreachable").replace("_", " ")
    lag = real(member.get("lag_s"))
    counts = {True: "semi-sync", False: "not semi-sync"}.get(member.get("acknowledges"), "")  # type: ignore[arg-type]
    role_label = "out of service" if out else counts if role != "primary" else ""
    words = [escape(word) for word in (answer, writable, role_label, *member_status.traits(member)) if word]
    if lag is not None and role != "primary":
        words.append(f"lag {escape(format_duration(lag, coarse=True))}")
    label = member.get("out_of_service") or member.get("message")
    message = f'<small class="message">{escape(label)}</small>' if label else ""
    return (
        f'<div class="node {role}{"" if up else " gone"}">'
        f"<b>{icon(state)}{escape(name)}</b>"
        f"<small><span>{role if role == 'primary' else ''}</span> {escape(member.get('address'))}</small>"
        f"<small>{' &middot; '.join([*([where] if where else []), *words])}</small>{message}</div>"
    )


def _last_recovery(recovery: member_status.Fields, row: severity.Row) -> str:
    if not recovery:
        return ""
    line = severity.recovery_line(recovery)
    return "" if line in row.assessment.why else f'<p class="last soft">Last recovery: {escape(line)}</p>'


# --- failover dry run ------------------------------------------------------------------------------------------------
def _explained(explained: member_status.Fields) -> str:
    """Render what the manager would do if the primary failed now."""
    plan, durability = formatting.sentences(explained.get("plan")), formatting.sentences(explained.get("durability"))
    obstacles = [mapping(entry) for entry in sequence(explained.get("obstacles"))]
    parts = [f"<h2>If the primary failed now</h2><p>{escape(lag_status.outcome(explained))}</p>"]
    if obstacles:
        rows = "".join(
            f"<tr><td>{escape(entry.get('message') or entry.get('msg'))} <code>{escape(entry.get('code'))}</code></td>"
            f"<td>{escape(entry.get('next_step'))}</td></tr>"
            for entry in obstacles
        )
        parts.append(
            f"<h3>{icon('notice')}Failover blockers</h3><table><thead><tr><th>Blocker</th>"
            f"<th>What to do</th></tr></thead><tbody>{rows}</tbody></table>"
        )
    if plan:
        parts.append(f"<h3>Failover plan</h3><ol>{''.join(f'<li>{escape(line)}</li>' for line in plan)}</ol>")
    if durability:
        parts.append(f"<h3>Fault tolerance</h3>{_list(durability)}")
    return f'<section class="explained">{"".join(parts)}</section>'


# --- history ---------------------------------------------------------------------------------------------------------
def _history(recoveries: Sequence[member_status.Fields], now: float, with_cluster: bool) -> str:
    """Render the history table, newest first."""
    if not recoveries:
        return "<section><h2>History</h2><p class=empty>No failovers or switchovers recorded.</p></section>"
    rows = "".join(_entry(recovery, now, with_cluster) for recovery in recoveries)
    where = "<th>Cluster</th>" if with_cluster else ""
    return (
        f'<section><h2>History</h2><div class="wide"><table class="history"><thead><tr><th>When</th>{where}'
        "<th>Outcome</th><th>Primary</th><th>Zero loss</th><th class=number>Write outage</th><th>Phases</th>"
        f"<th>Acknowledged</th></tr></thead><tbody>{rows}</tbody></table></div></section>"
    )


def _entry(recovery: member_status.Fields, now: float, with_cluster: bool) -> str:
    outcome = str(recovery.get("outcome"))
    name = recovery.get("cluster")
    where = f'<td><a href="{_cluster_url(str(name))}">{escape(name)}</a></td>' if with_cluster else ""
    gone = format_duration(formatting.age(recovery.get("at"), now), coarse=True)
    sign = icon("person" if recovery.get("zero_loss") == "withdrawn" else _OUTCOME_SIGNS.get(outcome, "notice"))
    cells = (
        f"<td><time>{escape(utc(recovery.get('at')))}</time>"
        f"<small>{escape(gone)} ago, {escape(recovery.get('trigger'))}</small></td>{where}",
        f"<td class=outcome>{sign}<b>{escape(severity.result_text(recovery))}</b>{_details(recovery)}</td>",
        f"<td class=move data-label=Primary>{_primary_change(recovery)}</td>",
        f"<td data-label='Zero loss'>{escape(recovery.get('zero_loss'))}</td>",
        f"<td class=number data-label='Write outage'>{escape(format_milliseconds(recovery.get('outage_ms')))}</td>",
        f"<td data-label=Phases>{_phases(recovery)}</td><td data-label=Acknowledged>{_acknowledged(recovery)}</td>",
    )
    return f"<tr>{''.join(cells)}</tr>"


def _primary_change(recovery: member_status.Fields) -> str:
    old, new = recovery.get("old_primary"), recovery.get("new_primary")
    term = f"<small>term {escape(recovery.get('term'))}</small>" if recovery.get("term") is not None else ""
    return f"{escape(old)} &rarr; {escape(new)}{term}" if new else f"{escape(old)}{term}"


def _acknowledged(recovery: member_status.Fields) -> str:
    seen = mapping(recovery.get("acknowledged"))
    if seen:
        return f"{escape(seen.get('by'))}<small>{escape(utc(seen.get('at')))}</small>"
    if severity.is_unacknowledged(recovery):
        return f"<b>not yet</b><small><code>mysql-ha ack {escape(recovery.get('id'))}</code></small>"
    return "&ndash;"


def _details(recovery: member_status.Fields) -> str:
    """Render the collapsible details of an entry: reasons, refusal, next step, hooks and failover journal."""
    refusal = formatting.sentences(recovery.get("refusal"))
    reasons = formatting.sentences(recovery.get("reasons"))
    hooks = [mapping(hook) for hook in sequence(recovery.get("hooks"))]
    failed = [hook for hook in hooks if not hook.get("ok")]
    parts = []
    if severity.is_maintenance(recovery):
        parts.append(f"<h4>Request</h4><p>{escape(severity.request_text(recovery))}</p>")
        for title, key in (("Steps", "plan"), ("Fault tolerance", "survives"), ("Notes", "notes")):
            label = formatting.sentences(recovery.get(key))
            parts.append(f"<h4>{title}</h4>{_list(label)}" if label else "")
    if recovery.get("withdrawal"):
        parts.append(f"<h4>What was lost</h4>{_list(reasons)}")
    elif recovery.get("verdict") or reasons:
        parts.append(
            f"<h4>Verdict: {escape(severity.verdict_text(recovery.get('verdict')))}</h4>"
            f"{_list(reasons) if reasons else ''}"
        )
    if refusal:
        title = "Why it was not done" if severity.is_maintenance(recovery) else "Why no replica was promoted"
        parts.append(f"<h4>{title}</h4>{_list(refusal)}")
    if recovery.get("next_step"):
        parts.append(f"<h4>What to do</h4><p>{escape(recovery['next_step'])}</p>")
    if hooks:
        lines = [
            f"{hook.get('when')} {hook.get('name')}: {'ok' if hook.get('ok') else 'failed'} in "
            f"{format_milliseconds(hook.get('duration_ms'))}" + (f", {hook['message']}" if hook.get("message") else "")
            for hook in hooks
        ]
        parts.append(f"<h4>Hooks</h4>{_list(lines)}")
    marks = [
        f"{word} <code>{escape(recovery[key])}</code>"
        for word, key in (("recovery", "id"), ("run", "run_id"), ("journal", "journal"))
        if recovery.get(key)
    ]
    parts.append(f"<p class=soft>{', '.join(marks)}</p>" if marks else "")
    count = f", {len(failed)} hook{'s' if len(failed) > 1 else ''} failed" if failed else ""
    key = escape(recovery.get("id"))
    opened = " open" if refusal and severity.is_unacknowledged(recovery) else ""
    return f'<details data-key="{key}"{opened}><summary>details{count}</summary>{"".join(parts)}</details>'


def _phases(recovery: member_status.Fields) -> str:
    """Render the phases on a timeline, and name the longest ones."""
    phases = [
        (str(phase.get("name")), start, length)
        for phase in map(mapping, sequence(recovery.get("phases")))
        if (start := real(phase.get("start_ms"))) is not None and (length := real(phase.get("duration_ms"))) is not None
    ]
    if not phases:
        return "&ndash;"
    begin = min(start for _name, start, _length in phases)
    whole = max(max(start + length for _name, start, length in phases) - begin, 1.0)
    bars = "".join(
        f'<rect class="p{number % 2}" x="{(start - begin) / whole * 160:.1f}" y="{number % 2}" height="9" '
        f'width="{max(length / whole * 160, 1.0):.1f}">'
        f"<title>{escape(name)}: {format_milliseconds(length)}, from {format_milliseconds(start)}</title></rect>"
        for number, (name, start, length) in enumerate(phases)
    )
    longest = sorted(phases, key=lambda phase: -phase[2])[:2]
    label = ", ".join(f"{escape(name)} {escape(format_milliseconds(length))}" for name, _start, length in longest)
    return (
        f'<svg class="phases" viewBox="0 0 160 10" role="img" aria-label="{len(phases)} phases">{bars}</svg>'
        f"<small>{escape(format_milliseconds(whole))}: {label}</small>"
    )
