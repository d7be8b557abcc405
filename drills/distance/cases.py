"""What happens in each distance drill. A case yields its checks, and ends early if the next step would be pointless."""

from __future__ import annotations

import time
from collections.abc import Iterator

from drills.core.checks import Check, check
from drills.distance import judge
from drills.distance.stage import Stage
from harness.playbooks import Playbooks
from harness.sites import Site

OPERATOR = "drill-operator"
HOLD_SECONDS = 20.0
"""A fault lasts at least this long: several times what a manager needs to act, rightly or wrongly."""


def primary_site_fails(stage: Stage, *, lost: bool) -> Iterator[Check]:
    """Lose or partition the primary's site. The other sites fail over, and the site rejoins, all automatically."""
    sites = stage.sites
    cut_off = sites.of(stage.primary)
    surviving = sites.others(cut_off)
    known, before = sites.known(), stage.record(stage.primary)
    _begin(stage, cut_off, lost=lost)
    yield (resumed := stage.resumed(surviving, stage.cut_at))
    if not resumed["holds"]:
        return
    _hold(stage)
    primary = stage.primary_among(surviving)
    yield from (came_back := list(_come_back(stage, cut_off, primary, lost=lost)))
    if all(found["holds"] for found in came_back if found["name"] == "rejoined"):
        yield _whole(stage, cut_off, lost=lost)
    reports = [(host, sites.managers[host].report_as_written(entry)) for host, entry in sites.promotions(known)]
    yield from judge.promotion(reports, [site.manager_host for site in surviving], before, stage.record(primary))
    yield from _finish(stage, cut_off, primary, lost=lost)


def one_of_two_cities_continues(stage: Stage, *, with_primary: bool) -> Iterator[Check]:
    """Separate two cities; an operator lets one continue, and restores k when the other is back.

    The primary's city continues after the other is lost. The other continues while the primary's city runs on.
    """
    sites, lost = stage.sites, with_primary
    home = sites.of(stage.primary)
    (far,) = sites.others(home)
    continuing, cut_off = (home, far) if with_primary else (far, home)
    playbooks = Playbooks(stage.directory)
    _begin(stage, cut_off, lost=lost)
    _hold(stage)
    yield (stalled := judge.stalled(stage.logs(sites.all), stage.cut_at, time.time()))
    if not stalled["holds"]:
        return
    playbooks.run("continue_alone", mysql_ha_continue_in=continuing.name, mysql_ha_decided_by=OPERATOR)
    yield (resumed := stage.resumed([continuing], stage.cut_at))
    if not resumed["holds"]:
        return
    primary = stage.primary_among([continuing])
    yield judge.decided(stage.record(primary), OPERATOR, continuing.members)
    for found in _come_back(stage, cut_off, primary, lost=lost):
        yield found
        if found["name"] == "rejoined" and not found["holds"]:
            return
    playbooks.run("site")
    yield _whole(stage, cut_off, lost=lost)
    yield from _finish(stage, cut_off, primary, lost=lost)


def _begin(stage: Stage, cut_off: Site, *, lost: bool) -> None:
    stage.start_observer(stage.sites.others(cut_off)[0])
    if not lost:
        stage.start_observer(cut_off)
    stage.start_clients(stage.sites.all)
    stage.inject(cut_off, lost=lost)


def _hold(stage: Stage) -> None:
    time.sleep(max(stage.cut_at + HOLD_SECONDS - time.time(), 0.0))


def _come_back(stage: Stage, cut_off: Site, primary: str, *, lost: bool) -> Iterator[Check]:
    """Heal the fault, and wait for replication. Only a site that ran on shows what it did meanwhile."""
    unacknowledged = "" if lost else stage.only_in(cut_off, primary)
    stage.heal()
    if not lost:
        yield judge.port_closed(stage.samples(cut_off), stage.primary, stage.fault_at, stage.healed_at)
    yield stage.eventually("rejoined", stage.not_following)
    if not lost:
        yield judge.archived(unacknowledged, {name: stage.archives(name) for name in cut_off.members})


def _whole(stage: Stage, cut_off: Site, *, lost: bool) -> Check:
    whole = stage.eventually("whole", stage.not_whole)
    if not whole["holds"]:
        return whole
    since = time.time()
    if lost:
        stage.start_clients([cut_off])
    writing = stage.resumed(list(stage.sites.all), since)
    return whole if writing["holds"] else check("whole", [writing["said"]], "")


def _finish(stage: Stage, cut_off: Site, primary: str, *, lost: bool) -> Iterator[Check]:
    yield from stage.finish(primary, old_primary_ran_on=not lost)
    yield judge.one_history(
        stage.logs(stage.sites.all),
        cut_off=cut_off.name,
        uuids=[stage.uuids[name] for name in cut_off.members],
        cut_at=stage.cut_at,
        healed_at=stage.healed_at,
    )
    for manager in stage.sites.managers.values():
        manager.ready(primary)
    yield check("managers_ready", [], ", ".join(stage.sites.managers))
