# SPDX-License-Identifier: GPL-3.0-or-later
"""The status page: well-formed, self-contained, fully escaped, and no state shown by colour alone."""

from __future__ import annotations

import base64
import hashlib
import html.parser
import re
import urllib.parse
from typing import Any, Optional

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import page, severity
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import style as page_style
from hypothesis import given, settings
from hypothesis import strategies as st

from .ui_samples import EXPLAINED, HISTORY, NOW, STATES, cluster, maintenance, many, member, recovery, status

VOID = {"meta", "link", "input", "br", "hr", "img"}
# Elements whose end tag is optional in HTML; the page closes them anyway.
SHAPES = {"path", "circle", "rect", "use"}


class Reader(html.parser.HTMLParser):
    """An HTML parser that checks tag nesting, and collects text, links and loaded resources."""

    def __init__(self) -> None:
        super().__init__(convert_charrefs=True)
        self.open: list[str] = []
        self.text: list[str] = []
        self.tags: list[tuple[str, dict[str, Optional[str]]]] = []
        self.errors: list[str] = []
        self.scripts: list[str] = []
        self.styles: list[str] = []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, Optional[str]]]) -> None:
        self.tags.append((tag, dict(attrs)))
        if tag not in VOID:
            self.open.append(tag)

    def handle_startendtag(self, tag: str, attrs: list[tuple[str, Optional[str]]]) -> None:
        self.tags.append((tag, dict(attrs)))
        if tag not in SHAPES:
            self.errors.append(f"<{tag}/> closes nothing in HTML")

    def handle_endtag(self, tag: str) -> None:
        if not self.open or self.open[-1] != tag:
            self.errors.append(f"</{tag}> inside {self.open[-3:]}")
        else:
            self.open.pop()

    def handle_data(self, data: str) -> None:
        if self.open and self.open[-1] in ("script", "style"):
            (self.scripts if self.open[-1] == "script" else self.styles).append(data)
        else:
            self.text.append(data)

    @property
    def visible_text(self) -> str:
        return " ".join(" ".join(self.text).split())


def read(document: str) -> Reader:
    reader = Reader()
    reader.feed(document)
    reader.close()
    assert reader.errors == [] and reader.open == []
    return reader


def every_page() -> dict[str, str]:
    shown = status(dict(STATES))
    return {
        "all": page.overview(shown, HISTORY, NOW),
        "many": page.overview(status(many(300)), HISTORY * 5, NOW),
        "none": page.overview(status({}), [], NOW),
        "found": page.overview(shown, HISTORY, NOW, find="refu"),
        "dry": page.overview(status({"a": STATES["would_act"]}, dry_run=True, tick_late_s=9.0), [], NOW),
        "gone": page.not_found("x", shown, NOW),
        **{name: page.cluster(name, shown, HISTORY, EXPLAINED, NOW) for name in STATES},
    }


@pytest.mark.parametrize("name", every_page())
def test_page_is_well_formed_and_loads_no_external_resource(name: str) -> None:
    document = every_page()[name]
    reader = read(document)
    for tag, attributes in reader.tags:
        assert tag not in ("img", "iframe", "object", "embed", "base", "video", "audio")
        assert not [key for key in attributes if key.startswith("on") or key == "style"], "the policy forbids it"
        for key in ("href", "src", "action"):
            value = attributes.get(key)
            assert value is None or (value.startswith(("/", "#", "data:,")) and not value.startswith("//")), value
    assert not re.search(r"https?:|@import|url\(", document)


def test_html_checker_detects_errors() -> None:
    for bad in ("<p><b></p></b>", "</p>", "<p>", "<div/>"):
        with pytest.raises(AssertionError):
            read(bad)


def test_csp_allows_exactly_the_page_style_and_script() -> None:
    reader = read(every_page()["all"])
    assert len(reader.scripts) == len(reader.styles) == 1
    for directive, content in (("script-src", reader.scripts[0]), ("style-src", reader.styles[0])):
        digest = base64.b64encode(hashlib.sha256(content.encode()).digest()).decode()
        assert f"{directive} 'sha256-{digest}'" in page.CONTENT_SECURITY_POLICY
    assert "unsafe" not in page.CONTENT_SECURITY_POLICY
    assert page.CONTENT_SECURITY_POLICY.startswith("default-src 'none'")


def test_page_refreshes_without_javascript() -> None:
    assert '<noscript><meta http-equiv="refresh" content="5"></noscript>' in every_page()["all"]


# --- content ---------------------------------------------------------------------------------------------------------
def test_critical_clusters_come_first_and_in_full() -> None:
    shown = read(page.overview(status(many(300)), HISTORY, NOW)).visible_text
    assert (
        shown.index("CRITICAL: 2 of 300 clusters need an operator")
        < shown.index("CRITICAL: action required 2")
        < shown.index("OK: healthy 293")
    )
    assert shown.index("shop-007") < shown.index("shop-001")
    assert "Bring back db3, then run mysql-ha explain." in shown
    assert "Paused by anna until 2026-01-31 04:00:00 UTC: storage migration." in shown


def test_hundreds_of_clusters_are_listed_and_only_urgent_ones_expanded() -> None:
    document = page.overview(status(many(300)), [], NOW)
    for name in many(300):
        assert f'href="/?cluster={name}"' in document
    assert document.count("<article") == 5
    assert len(document) < 200_000


def test_expanded_cards_are_limited_in_mass_outage() -> None:
    found = {f"c{number}": STATES["refused"] for number in range(100)}
    document = page.overview(status(found), [], NOW)
    assert document.count("<article") == page.OPENED
    assert all(f'href="/?cluster={name}"' in document for name in found)


def test_cluster_card_shows_replication_topology() -> None:
    shown = read(page.cluster("lagging", status(dict(STATES)), [], EXPLAINED, NOW)).visible_text
    for words in (
        "db1",
        "primary",
        "replicating",
        "wrong source db2",
        "lag 5 min",
        "one / b",
        "disk is full",
        "read-only",
    ):
        assert words in shown


def test_semi_sync_role_is_shown_when_known() -> None:
    members = {
        "db1": member(1),
        "db2": member(2, "db1", acknowledges=True),
        "db3": member(3, "db1", acknowledges=False),
    }
    shown = read(page.overview(status({"a": cluster(members=members)}), [], NOW)).visible_text
    assert shown.count("semi-sync") > shown.count("not semi-sync") > 0


def test_history_shows_outcome_proof_outage_and_phases() -> None:
    shown = read(page.overview(status({"ledger": STATES["healthy"]}), HISTORY, NOW)).visible_text
    for words in (
        "promoted",
        "refused: no replica promoted",
        "failed before completion",
        "proven",
        "742 ms",
        "address 333 ms",
        "mysql-ha ack r-42",
        "ben",
        "after awx: ok in 120 ms",
        "Too few semi-sync replicas are reachable",
    ):
        assert words in shown, words


def test_member_operation_shows_requester_steps_and_fault_tolerance() -> None:
    members = {"db1": member(1), "db2": member(2, "db1"), "db3": member(3, answer="refused", out_of_service="new disk")}
    shown = read(page.overview(status({"ledger": cluster(members=members)}), [maintenance()], NOW)).visible_text
    for words in ("db3 taken out of service", "new disk (anna)", "lock lossless_repl_3 on db1", "k=1 of n=1"):
        assert words in shown
    assert "out of service" in shown and "CRITICAL: action required" in shown
    refusal = maintenance(outcome="refused", refusal=["db3 is the primary."])
    shown = read(page.overview(status({}), [refusal], NOW)).visible_text
    assert "db3 not taken out of service: refused" in shown and "Why it was not done" in shown


def test_failed_hook_is_visible_without_expanding() -> None:
    hooks = [{"name": "awx", "when": "after", "ok": False, "message": "status 500", "duration_ms": 10.0}]
    shown = read(page.overview(status({"a": STATES["healthy"]}), [recovery(hooks=hooks)], NOW)).visible_text
    assert "details, 1 hook failed" in shown and "after awx: failed in 10 ms, status 500" in shown


def test_delayed_polling_and_dry_run_are_shown_on_top() -> None:
    shown = read(every_page()["dry"]).visible_text
    assert shown.count("OK: healthy") == shown.count("0 OK: healthy") == 1 and "WARNING: needs attention 1" in shown
    assert (
        shown.index("WARNING: polling is delayed, this status may be stale")
        < shown.index("9.0 s late")
        < shown.index("Dry run:")
        < shown.index("Why")
    )


def test_search_shows_only_matching_clusters() -> None:
    document = page.overview(status(many(300)), HISTORY, NOW, find='SHOP-00"')
    assert 'value="SHOP-00&quot;"' in document and "0 of 300" in read(document).visible_text
    some = read(page.overview(status(many(300)), HISTORY, NOW, find="SHOP-00")).visible_text
    assert "9 of 300" in some and "shop-010" not in some and "r-40" not in some


@pytest.mark.parametrize("level", severity.LEVELS)
def test_each_level_has_icon_and_label(level: str) -> None:
    """Colour is never the only indicator."""
    assert f'<symbol id="{level}"' in page_style.FRAME.render("", "")
    shapes = re.findall(r"<symbol id=\"\w+\" viewBox=\"0 0 16 16\">(.*?)</symbol>", page_style.FRAME.render("", ""))
    assert len(set(shapes)) == len(severity.LEVELS)
    assert severity.LEVELS[level] in read(every_page()["all"]).visible_text


def test_light_and_dark_themes_define_same_colours() -> None:
    light, dark = page_style.FRAME.stylesheet.split("@media (prefers-color-scheme:dark)", 1)
    names = re.compile(r"--[\w-]+(?=:)")
    assert set(names.findall(light)) == set(names.findall(dark.split("}}")[0]))


def _luminance(colour: str) -> float:
    digits = colour if len(colour) == 6 else "".join(2 * digit for digit in colour)
    parts = [int(digits[place : place + 2], 16) / 255 for place in (0, 2, 4)]
    linear = [part / 12.92 if part <= 0.04045 else ((part + 0.055) / 1.055) ** 2.4 for part in parts]
    return 0.2126 * linear[0] + 0.7152 * linear[1] + 0.0722 * linear[2]


@pytest.mark.parametrize("mode", ["light", "dark"])
def test_text_contrast_is_sufficient(mode: str) -> None:
    """WCAG AA requires 4.5 to 1 between text and background."""
    light, dark = page_style.FRAME.stylesheet.split("@media (prefers-color-scheme:dark)", 1)
    colours = dict(re.findall(r"--([\w-]+):#([0-9a-f]{3,6})", light if mode == "light" else dark.split("}}")[0]))
    pairs = [(ink, ground) for ink in ("ink", "soft") for ground in ("paper", "card")]
    for tone in ("bad", "info", "notice", "quiet", "well"):
        pairs += [(tone, "card"), ("ink", f"{tone}-wash"), ("soft", f"{tone}-wash")]
    for ink, ground in pairs:
        high, low = sorted((_luminance(colours[ink]), _luminance(colours[ground])), reverse=True)
        assert (high + 0.05) / (low + 0.05) >= 4.5, (mode, ink, ground)


@given(st.text(min_size=1))
def test_cluster_url_encodes_its_name(name: str) -> None:
    address = page._cluster_url(name)
    assert urllib.parse.parse_qs(urllib.parse.urlsplit(address).query) == {"cluster": [name]}
    assert re.fullmatch(r"/\?cluster=[A-Za-z0-9._~%-]+", address)


# --- untrusted text --------------------------------------------------------------------------------------------------
EVIL = "<script>alert('&amp;\"x')</script>"


def _poisoned(value: Any, evil: str) -> Any:
    """Replace every string in a structure, including the keys that are names."""
    if isinstance(value, dict):
        return {key: _poisoned(entry, evil) for key, entry in value.items()}
    if isinstance(value, (list, tuple)):
        return [_poisoned(entry, evil) for entry in value]
    return evil if isinstance(value, str) else value


def test_every_value_is_escaped() -> None:
    states = {f"{EVIL}{number}": _poisoned(found, EVIL) for number, found in enumerate(STATES.values())}
    for keep in ("verdict", "action"):
        for found, original in zip(states.values(), STATES.values(), strict=True):
            found[keep] = original[keep]
    shown = status(states, version=EVIL, host=EVIL)
    history = [{**_poisoned(entry, EVIL), "outcome": entry["outcome"]} for entry in HISTORY]
    for document in (
        page.overview(shown, history, NOW),
        page.overview(shown, history, NOW, find=EVIL),
        page.cluster(next(iter(states)), shown, history, _poisoned(EXPLAINED, EVIL), NOW),
        page.not_found(EVIL, shown, NOW),
    ):
        assert len(read(document).scripts) == 1
        assert "<script>alert" not in document


_ANYTHING = st.recursive(
    st.none() | st.booleans() | st.floats() | st.integers() | st.text(),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(), inner, max_size=3),
    max_leaves=6,
)


@settings(max_examples=60)
@given(
    st.text(min_size=1),
    st.dictionaries(st.sampled_from(sorted(cluster())), _ANYTHING),
    st.dictionaries(st.sampled_from(sorted(recovery())), _ANYTHING),
    st.text(),
)
def test_arbitrary_input_renders_valid_page(
    name: str, changes: dict[str, Any], past: dict[str, Any], find: str
) -> None:
    shown = status({name: STATES["refused"]})
    shown["clusters"][name] = cluster(**changes)
    history = [recovery(**past)]
    for document in (
        page.overview(shown, history, NOW, find=find),
        page.cluster(name, shown, history, {**EXPLAINED, "would": find, "plan": past.get("reasons")}, NOW),
    ):
        assert len(read(document).scripts) == 1
