# SPDX-License-Identifier: GPL-3.0-or-later
"""The runbook has every headline of the status, and every alert links to a section that exists."""

import re
from pathlib import Path

import pytest
import yaml
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import severity
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import diagnose, headlines

from drills.core import manual

ROOT = Path(__file__).resolve().parents[2]
RULES = yaml.safe_load((ROOT / "extensions/monitoring/alerts.yml").read_text())["groups"][0]["rules"]
WRITES = [{"state": each} for each in ("open", "unsafe", "waiting", "closed")]
WRITES += [{"unreachable": "x"}, {"large_transaction": "x"}, {"stall": {"kind": "connections"}}]
WRITES += [{"stall": {"kind": "crawl"}}]


def test_every_state_of_a_headline_is_in_the_table():
    listed = set(re.findall(r"`([^`]+)`", manual.section("What you see")))
    clusters = [{"verdict": verdict, "writes": writes} for verdict in severity._VERDICT_TEXT for writes in WRITES]
    clusters += [{"verdict": "degraded", "k": 0, "writes": WRITES[1]}, {"verdict": "degraded", "schema_damage": ["x"]}]
    assert not {severity.assess("c", each, 0.0).state for each in clusters} - listed


@pytest.mark.parametrize(
    ("verdict", "k", "cluster"),
    [
        (diagnose.PRIMARY_DEAD, 1, {"verdict": "dead"}),
        (diagnose.PRIMARY_DEAD_UNCERTAIN, 1, {"verdict": "dead_or_isolated"}),
        (diagnose.BLOCKED, 1, {"verdict": "degraded", "writes": {"state": "waiting"}}),
        (diagnose.NO_WRITES, 1, {"verdict": "degraded", "writes": {"state": "closed"}}),
        (diagnose.ASYNCHRONOUS, 1, {"verdict": "degraded", "writes": {"state": "unsafe"}}),
        (diagnose.ASYNCHRONOUS, 0, {"verdict": "degraded", "writes": {"state": "unsafe"}}),
        (diagnose.LOSSLESS_UNCERTAIN, 1, {"verdict": "healthy", "failover": {"possible": False}}),
    ],
)
def test_the_playbook_uses_the_managers_words(verdict, k, cluster):
    assert headlines.of_verdict(verdict, k) == severity.assess("c", {**cluster, "k": k}, 0.0).headline


@pytest.mark.parametrize("rule", RULES, ids=lambda rule: rule["alert"])
def test_an_alert_links_to_an_existing_section(rule):
    links = [value for name, value in rule["annotations"].items() if name.startswith("section")]
    assert links
    for page, anchor in (link.split("#") for link in links):
        headings = re.findall(r"^#+ (.+)$", (ROOT / page).read_text(), re.MULTILINE)
        assert anchor in {re.sub(r"[^\w -]", "", each.lower()).replace(" ", "-") for each in headings}
