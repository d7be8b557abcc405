"""The cases of ``standby_region``. A case yields its checks, and is ended at the first one that fails."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Iterator
from functools import partial

from drills.core import manual
from drills.core.checks import Check
from drills.standby.stage import LOAD, OPERATOR, Stage, commits_since, eventually, expect, longest_pause
from harness.playbooks import Run
from harness.sites import Site, Sites
from harness.writer import Writer

ROUND_TRIP_MS = 80
_MOVE, _LOST, _BACK = "Move to the standby city", "The active city is lost", "The lost city is back"
_ARCHIVER = "SELECT COUNT(*) FROM performance_schema.threads WHERE PROCESSLIST_USER = 'lossless_stream'"


class Region:
    """``home`` is active when a case begins. ``far`` has the backup host."""

    def __init__(self, stage: Stage) -> None:
        self.stage, self.hosts, self.sites = stage, stage.hosts, Sites(stage.cluster, "city")
        self.home, self.far = self.sites.all
        if stage.servers.primary() not in self.home.members:
            self.move(self.home)
        for manager in self.sites.managers.values():
            manager.resume()
        self.sites.ready()
        stage.stack.enter_context(self.sites.distance(self.sites.links(ROUND_TRIP_MS)))

    def writer(self, site: Site) -> Writer:
        return self.stage.start(partial(self.sites.writer, site, LOAD))

    def move(self, site: Site) -> Run:
        return self.stage.playbooks.run(*manual.playbook(_MOVE, city=site.name))

    def promotion(self, *, check: bool = False) -> list[str]:
        return manual.playbook(_LOST, 1 if check else 2, city=self.far.name, name=OPERATOR)

    def whole(self, site: Site) -> Check:
        return eventually("whole", partial(self.stage.not_whole, site.members))

    def blackhole_far_servers(self, host: str, action: str) -> None:
        """Add or delete routes that drop what this host sends to the far servers. They end with a reboot."""
        for member in self.stage.cluster.access.members:
            if member.name in self.far.members and self.hosts.runs(host):
                self.hosts.run(host, "ip", "route", action, "blackhole", member.host, check=action == "add")

    def report_loss(self) -> str:
        return self.stage.playbooks.attempt(*manual.playbook(_BACK, city=self.home.name)).output

    def give_up(self, report: str) -> None:
        for gtids in re.findall(r"mysql_ha_given_up=([\w:,-]+)", report)[:1]:
            self.stage.playbooks.run(*manual.playbook(_BACK, 2, city=self.home.name, gtids=gtids))

    def has_restarted(self) -> list[str]:
        """Return the servers of the lost city that do not run read-only yet."""
        ready = "SELECT @@read_only AND NOT @@offline_mode"
        return [name for name in self.home.members if self.hosts.sql(name, ready) != "1"]


def moves(stage: Stage) -> Iterator[Check]:
    region = Region(stage)
    writers = {site: region.writer(site) for site in region.sites.all}
    refused = stage.playbooks.attempt(*region.promotion())
    yield expect("refused", refused.status and "primary_alive" in refused.output, f"see {refused.log.name}")
    for site in (region.far, region.home):
        done = region.move(site)
        pause, proof = longest_pause(writers[site], done.began), done.report["failover"]["zero_loss"]
        yield expect("moved", proof == "proven", f"{proof} in {done.seconds:.0f} s; writes paused for {pause:.1f} s")
        yield region.whole(site)
        standby = region.sites.managers[site.manager_host].status()["standby"]
        yield expect("rpo", standby["city"] != site.name and standby["rpo_s"] is not None, str(standby))
    region.sites.ready()
    yield from _fail_over(region, region.home, writers[region.home])
    yield region.whole(region.home)
    yield stage.check_rows(stage.servers.primary())


def loss(stage: Stage, *, fault: str) -> Iterator[Check]:
    region = Region(stage)
    hosts, home, far, old = stage.hosts, region.home, region.far, stage.servers.primary()
    old_uuid, left_behind, writer = stage.servers.uuids()[old], region.writer(home), region.writer(far)
    # So that the archive has more than the standby.
    cut_at = time.time()
    region.blackhole_far_servers(old, "add")
    stage.stack.callback(region.blackhole_far_servers, old, "del")
    archived = commits_since(left_behind, time.time())[-1]["id"]
    time.sleep(3.0)
    rpo = region.sites.managers[far.manager_host].status()["standby"]["rpo_s"]
    yield expect("rpo", rpo and 2 < rpo < time.time() - cut_at + 1, f"{rpo} s while the standby receives nothing")
    hosts.inject(old, fault)
    shown = re.search(r"survives is [^\"]+", stage.playbooks.run(*region.promotion(check=True)).output)
    done = stage.playbooks.run(*region.promotion())
    yield expect("predicted", shown and shown[0] in done.output, shown[0] if shown else "check mode shows nothing")
    seconds, new = commits_since(writer, done.began)[0]["ended_wall"] - done.began, stage.primary_among(far.members)
    record = stage.record(new)
    yield expect("promoted", record == (1, "unproven"), f"{new}, k and proof {record}; writes after {seconds:.1f} s")
    yield expect(
        "archive", hosts.sql(new, f"SELECT 1 FROM lossless_drill.ledger WHERE id = {archived}"), f"row {archived}"
    )
    yield from _fail_over(region, far, writer)
    if fault == "city_lost":
        hosts.run(far.application_host, "systemctl", "start", "--wait", "lossless-mysql-ha-full@clone.service")
    yield from _come_back(region, old, fault)
    late = [line for line in commits_since(writer, done.began) if line["server_uuid"] == old_uuid]
    yield expect("one_route", not late, f"{len(late)} commits of the clients in {far.name} went to {old}")
    report = region.report_loss()
    reported = stage.reported_rows(set(re.findall(r"Lost rows: ([^:]+):(\S+\.jsonl)", report)))
    yield expect("kept", reported and stage.servers.missing(new, stage.servers.executed(old)), f"on {old}")
    yield stage.check_rows(stage.primary_among(far.members), reported)
    region.give_up(report)
    yield region.whole(far)


def _fail_over(region: Region, site: Site, writer: Writer) -> Iterator[Check]:
    stage, primary = region.stage, region.stage.primary_among(site.members)
    others = [name for name in site.members if name != primary]
    began = time.time()
    stage.hosts.inject(primary, "host_gone")
    pause, successor = longest_pause(writer, began), stage.primary_among(others)
    yield expect("failover", stage.record(successor) == (1, "proven"), f"to {successor} in {pause:.1f} s")
    stage.hosts.heal(primary, "host_gone")
    streams = f"{_ARCHIVER} AND PROCESSLIST_COMMAND LIKE 'Binlog Dump%'"
    yield eventually("backups", lambda: [] if stage.hosts.sql(successor, streams) != "0" else ["no archiver"], 60)


def _come_back(region: Region, old: str, fault: str) -> Iterator[Check]:
    """At first only the proxies see both primaries, then also the keeper. The managers would fence it too."""
    hosts, stage = region.hosts, region.stage
    if fault == "city_partitioned":
        for manager in region.sites.managers.values():
            manager.pause()
            stage.stack.callback(manager.resume)
        hosts.heal(old, fault)
        time.sleep(10.0)
        yield expect("two_primaries", stage.serves(old), f"{old} cannot reach the other city's servers")
    region.blackhole_far_servers(old, "del")
    hosts.heal(None, fault)
    yield eventually(
        "fenced", lambda: [f"{old} takes writes"] if stage.serves(old) else [], 15 if "part" in fault else 120
    )
    for manager in region.sites.managers.values():
        manager.resume()
    yield eventually("returned", region.has_restarted)


CASES: dict[str, Callable[[Stage], Iterator[Check]]] = {
    "moves": moves,
    "cut_off": partial(loss, fault="city_partitioned"),
    "lost": partial(loss, fault="city_lost"),
}
