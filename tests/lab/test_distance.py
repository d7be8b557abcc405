"""Distance, layouts and faults of a place: unit tests, and one small routed lab (marker lab)."""

from __future__ import annotations

import os
import random
import struct
from ipaddress import IPv4Network
from pathlib import Path

import pytest

from drills.registry import DRILLS
from lab import config, distance, engine, faults, geography, hosts, inventory, layouts, network, router
from lab.distance import delay_line, links, netem, queueing
from lab.distance.delay_line import Packet, Schedule
from lab.distance.links import Link
from lab.errors import LabError
from lab.faults import places
from lab.geography import Geography
from lab.network import Addresses
from lab.process import run

PLACES = Geography(config.parse_zones("db1=a/one,db2=b/one,db3=c/two,db4=d/three"))


def laid_out(tmp_path: Path, layout: str) -> tuple[config.Config, Addresses]:
    chosen = config.load({"LAB_LAYOUT": layout, "LAB_UNTIDY": "no"}, tmp_path)
    return chosen, Addresses(IPv4Network("10.213.7.0/24"), network.ula("x"), chosen.layout)


def test_a_later_entry_overrides_and_links_are_symmetric() -> None:
    found = links.resolve("zones=5ms, cities=25ms/10ms/1%, one:three=60.5ms, b:c=0ms", PLACES)
    assert {"".join(pair): link for pair, link in found.items() if pair[0] < pair[1]} == {
        "ab": Link(5),
        "ac": Link(25, 10, 1),
        "ad": Link(60.5),
        "bd": Link(60.5),
        "cd": Link(25, 10, 1),
    }
    assert all(found[other, one] == link for (one, other), link in found.items())
    assert links.resolve("none", PLACES) == {}


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "cannot parse"),
        ("cities=25", "cannot parse"),
        ("cities=-1ms", "cannot parse"),
        ("one=5ms", "cannot parse"),
        ("cities=25ms/1%", "cannot parse"),
        ("cities=5ms/6ms", "out of range"),
        ("cities=1001ms", "out of range"),
        ("cities=5ms/0ms/101%", "out of range"),
        ("one:four=5ms", "neither a zone"),
        ("c:two=5ms", "single zone"),
    ],
)
def test_bad_distance_is_refused(text: str, message: str) -> None:
    with pytest.raises(LabError, match=message):
        links.resolve(text, PLACES)


def test_ambiguous_places_are_refused() -> None:
    with pytest.raises(LabError, match="zone a of db1 is in the cities one and two"):
        Geography(config.parse_zones("db1=a/one,db2=a/two"))
    with pytest.raises(LabError, match="both a zone and a city"):
        Geography(config.parse_zones("db1=a/b,db2=b/c")).zones_named("b")


@pytest.mark.parametrize(
    ("variables", "message"),
    [
        ({"LAB_DISTANCE": "zones=5ms"}, "only a routed lab"),
        ({"LAB_ZONES": "control2=b"}, "only a routed lab"),
        ({"LAB_ROUTED": "yes", "LAB_ZONES": "app1=b,app2=b"}, "two app hosts"),
        ({"LAB_ROUTED": "yes", "LAB_ZONES": "app4=b"}, "cannot parse"),
        ({"LAB_LAYOUT": "four_cities"}, "must be one of"),
        ({"LAB_LAYOUT": "two_cities", "LAB_COMPANION": "replicas"}, "unset one"),
    ],
)
def test_bad_configuration_is_refused(tmp_path: Path, variables: dict[str, str], message: str) -> None:
    with pytest.raises(LabError, match=message):
        config.load(variables, tmp_path)


@pytest.mark.parametrize(
    ("layout", "servers"),
    [
        ("three_zones", "a/one a/one b/one b/one c/one"),
        ("three_cities", "a/one a/one b/two b/two c/three"),
        ("two_cities", "a/one b/two b/two c/one"),
    ],
)
def test_every_layout_fits_the_same_lab(tmp_path: Path, layout: str, servers: str) -> None:
    chosen, where = laid_out(tmp_path, layout)
    network.expect_layout(chosen, laid_out(tmp_path, layouts.THREE_CITIES.name)[1])
    assert len({where.host(host) for host in chosen.host_names}) == 11
    data = inventory.build(chosen, where, chosen.host_names)["all"]
    groups = {name: group["hosts"].values() for name, group in data["children"].items()}
    assert " ".join(f"{host['zone']}/{host['city']}" for host in groups["mysql"]) == servers
    assert [host["zone"] for host in (*groups["mysql_manager"], *groups["mysql_haproxy"])] == [*"abcabc"]
    assert (len(groups["mysql_backup"]), data["vars"]["mysql_ha_wait_for_replica_count"]) == (1, 2)


@pytest.mark.parametrize(
    ("drill", "layout"),
    [
        ("zone_lost", "three_zones"),
        ("city_lost", "three_cities"),
        ("two_cities", "two_cities"),
    ],
)
def test_drill_selects_the_layout_and_its_inventory(drill: str, layout: str) -> None:
    show = "show: ; @printenv LAB_LAYOUT ANSIBLE_INVENTORY"
    make = ["env", "-i", f"PATH={os.environ['PATH']}", "make", "-s", "-C", str(config.CHECKOUT), "--eval", show]
    chosen = DRILLS[drill].environment({"LAB_LAYOUT": "two_cities"})
    shown = run([*make, "show", f"LAB_LAYOUT={chosen['LAB_LAYOUT']}"], timeout=30, hint="").split()
    assert (
        shown == [layout, chosen["ANSIBLE_INVENTORY"]] == [layout, str(config.load({"LAB_LAYOUT": layout}).inventory)]
    )


def test_each_direction_gets_half_the_round_trip_and_the_whole_loss(tmp_path: Path) -> None:
    chosen, where = laid_out(tmp_path, "three_cities")
    source, link = where.subnet("db1"), Link(25, 10, 1)
    dropped, marked, queued = queueing.rules(chosen, where, {(source, where.subnet("db3")): link})
    assert "--probability 0.010000 -j DROP" in dropped and queued.endswith("NFQUEUE --queue-num 54535")
    assert divmod(int(marked.split()[-1], 16), 1 << 16) == (1250, 500)
    _root, _class, leaf, *filters = netem.commands("bridge", {source: link})
    assert leaf.endswith("delay 12500us 5000us loss 1%")
    assert [command.split()[-3] for command in filters] == [str(source.v4), str(source.v6)]


def test_jitter_stays_in_bounds_and_reorders_only_between_links() -> None:
    schedule, mark = Schedule(random.Random(1)), delay_line.mark_of(0.010, 0.005)
    assert schedule.wait(0) is None
    for number in range(100):
        schedule.add(Packet(number, mark, (1, 2)), 0)
    schedule.add(Packet(100, delay_line.mark_of(0.001, 0), (1, 3)), 0)
    assert schedule.wait(0) == pytest.approx(0.001)
    assert schedule.release(0.0049) == [100]
    assert schedule.release(0.015) == list(range(100))


def test_the_largest_distance_fits_into_a_mark() -> None:
    half = links.MAX_ROUND_TRIP_MS / 2000
    assert struct.unpack(">HH", delay_line.mark_of(half, half).to_bytes(4, "big")) == (50000, 50000)


def test_a_partition_keeps_the_links_within_each_side(tmp_path: Path) -> None:
    chosen, where = laid_out(tmp_path, "two_cities")
    a, b, c = map(where.subnet, ("db1", "db3", "db5"))
    forwarded = [rule.split() for rule in places.rules(chosen, [a, c], [b]) if rule.startswith("FORWARD")]
    assert sorted(rule[2][-1] + rule[4][-1] for rule in forwarded) == ["01", "10", "12", "21"]


def test_a_layer_2_lab_has_no_places(tmp_path: Path) -> None:
    with pytest.raises(LabError, match="need LAB_ROUTED=yes"):
        geography.load(config.load({}, tmp_path), Addresses(IPv4Network("10.213.7.0/24"), None))


@pytest.mark.lab
@pytest.mark.long
@pytest.mark.skipif(os.geteuid() != 0, reason="only root adds forwarding rules")
def test_distance_and_faults_of_a_city_take_effect_and_down_leaves_nothing(tmp_path: Path) -> None:
    small = {"LAB_ROUTED": "yes", "LAB_UNTIDY": "no", "LAB_DB_HOSTS": "1", "LAB_DISK": "volume"}
    chosen = config.load({**small, "LAB_ZONES": "db1=a/one,control1=b/one,app1=c/two"}, tmp_path)
    client = engine.require()
    try:
        hosts.up(client, chosen, lambda _where, _names: None)
        lab = faults.open_lab(chosen)
        server = faults.Target(lab, "db1")

        def round_trip(host: str) -> float:
            return distance.round_trip_ms(server.container, str(lab.where.host6(host) or lab.where.host(host)))

        distance.apply(chosen, lab.where, "zones=20ms,cities=60ms")
        assert 20 <= round_trip("control1") < 40 and 60 <= round_trip("app1") < 80
        for fault in ("city_partitioned", "city_lost"):
            faults.inject(server, fault)
            assert [server.at(host).running for host in ("control1", "app1")] == [fault != "city_lost", True]
            if server.running:
                assert round_trip("control1") >= 20
                with pytest.raises(LabError, match="no answer"):
                    round_trip("app1")
            faults.heal(lab, "control1")
            assert round_trip("app1") >= 60
        distance.apply(chosen, lab.where, "cities=0ms/0ms/100%")
        assert round_trip("control1") < 20
        with pytest.raises(LabError, match="no answer"):
            round_trip("app1")
    finally:
        hosts.down(client, chosen)
        distance.forget(chosen)
    assert router.purposes(chosen) == []
    assert not list(engine.RUN_DIR.glob(f"{router.bridge_prefix(chosen)}*"))
