"""Tests of the lab: unit tests of its pure functions, and tests of hosts and faults that need it up (marker lab)."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from ipaddress import IPv4Network
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest import mock

import pytest

from lab import __main__ as cli
from lab import (
    collection_tree,
    config,
    engine,
    existing_server,
    faults,
    hosts,
    image,
    inventory,
    labels,
    mirror,
    names,
    network,
    scratch,
    verdict,
)
from lab.errors import LabError
from lab.network import Addresses
from lab.process import wait_until

WHERE = Addresses(v4=IPv4Network("10.213.7.0/24"), v6=network.ula("x"))


def conf(tmp_path: Path, **environ: str) -> config.Config:
    return config.load(environ, tmp_path)


# --- configuration --------------------------------------------------------------------------------------------------


def test_two_clones_have_different_labs(tmp_path: Path) -> None:
    one, two = config.load({}, tmp_path / "one"), config.load({}, tmp_path / "two")
    assert one.name != two.name
    assert one.path_hash != two.path_hash
    assert one.container("db1") != two.container("db1")


def test_empty_variable_counts_as_unset(tmp_path: Path) -> None:
    assert conf(tmp_path, LAB_NAME="", LAB_DB_HOSTS="") == conf(tmp_path)


def test_named_lab_has_its_own_state_directory(tmp_path: Path) -> None:
    assert conf(tmp_path).state == tmp_path / "build/lab"
    assert conf(tmp_path, LAB_NAME="big").state == tmp_path / "build/lab-big"


@pytest.mark.parametrize(
    "environ",
    [
        {"LAB_DB_HOSTS": "0"},
        {"LAB_DB_HOSTS": "10"},
        {"LAB_DB_HOSTS": "three"},
        {"LAB_DISK": "usb"},
        {"LAB_NAME": "a b"},
        {"LAB_ROUTED": "maybe"},
        {"LAB_HAPROXY": "1"},
        {"LAB_COMPANION": "other"},
        {"LAB_ZONES": "db1"},
        {"LAB_ZONES": "app1=a"},
        {"LAB_MYSQLD": "mysql-8.4"},
        {"LAB_MYSQLD": "/nowhere"},
    ],
)
def test_invalid_setting_gives_one_line_error_naming_the_variable(tmp_path: Path, environ: dict[str, str]) -> None:
    with pytest.raises(LabError, match=next(iter(environ))) as caught:
        config.load(environ, tmp_path)
    assert "\n" not in str(caught.value)


def test_lab_that_was_created_tidy_stays_tidy_unless_it_is_asked_otherwise(tmp_path: Path) -> None:
    new = conf(tmp_path)
    new.state.mkdir(parents=True)
    new.tidy_marker.touch()
    assert new.untidy and not conf(tmp_path).untidy
    assert conf(tmp_path, LAB_UNTIDY="yes").untidy and conf(tmp_path, LAB_COMPANION="routed").untidy


def test_zones(tmp_path: Path) -> None:
    chosen = conf(tmp_path, LAB_ZONES="db1=a/one, db2=b/two,db3=c")
    assert [chosen.place(host) for host in chosen.db_names] == [
        config.Place("a", "one"),
        config.Place("b", "two"),
        config.Place("c", "one"),
    ]
    assert conf(tmp_path).place("db3") == config.Place("c", "one")


# --- addresses ------------------------------------------------------------------------------------------------------


def test_the_first_free_subnet_is_taken() -> None:
    taken = [IPv4Network("10.213.0.0/24"), IPv4Network("10.213.1.128/25"), IPv4Network("192.168.0.0/16")]
    assert network.free_subnets(taken)[0] == IPv4Network("10.213.2.0/24")


def test_no_subnet_is_free_when_a_route_covers_the_pool() -> None:
    assert network.free_subnets([IPv4Network("10.0.0.0/8")]) == []


def test_route_parsing_ignores_the_default_route() -> None:
    text = '[{"dst":"default"},{"dst":"10.213.0.0/24"},{"dst":"10.9.9.9"}]'
    assert network.routed(text) == [IPv4Network("10.213.0.0/24"), IPv4Network("10.9.9.9/32")]


def test_host_gateway_and_vip_addresses_are_unique() -> None:
    all_hosts = [f"db{n}" for n in range(1, config.MAX_DB_HOSTS + 1)] + ["control1", "app1"]
    found = [str(WHERE.host(host)) for host in all_hosts] + [str(WHERE.gateway), *WHERE.vips]
    assert len(set(found)) == len(found)
    assert str(WHERE.host("db1")) == "10.213.7.11"
    assert WHERE.mac("db1") == "02:42:0a:d5:07:0b"


def test_ula_prefix_is_derived_from_the_lab_name() -> None:
    assert network.ula("a") == network.ula("a") != network.ula("b")
    assert network.ula("a").prefixlen == 64
    assert str(network.ula("a")).startswith("fd")


@pytest.mark.parametrize("text", ["ten", "10.0.0.1/24", "10.0.0.0/25"])
def test_a_wrong_subnet_is_refused(text: str) -> None:
    with pytest.raises(LabError, match="LAB_SUBNET"):
        network.parse_subnet(text)


def test_an_unknown_host_has_no_address() -> None:
    with pytest.raises(LabError, match="web1"):
        WHERE.host("web1")


# --- image, mirror, inventory, tree, verdict ------------------------------------------------------------------------


def test_the_image_is_rebuilt_when_and_only_when_the_recipe_changes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(image, "RECIPE", tmp_path)
    (tmp_path / "packages.txt").write_text("systemd\n")
    before = image.tag(conf(tmp_path))
    assert image.tag(conf(tmp_path, LAB_MIRROR="http://elsewhere/debian")) == before
    assert image.tag(conf(tmp_path, LAB_BASE_IMAGE="debian:sid")) != before
    (tmp_path / "packages.txt").write_text("systemd\nzstd\n")
    assert image.tag(conf(tmp_path)) != before


def test_mirror_choice_ignores_vendor_and_security_sources() -> None:
    rows = [
        "https://vendor.example/apt|tool|Vendor",
        "http://one.example/debian-security|bookworm-security|Debian-Security",
        "http://two.example/debian/|bookworm|Debian",
    ]
    assert mirror.choose(rows) == "http://two.example/debian"


def test_the_mirror_is_found_before_the_first_apt_update() -> None:
    rows = ["http://one.example/debian-security/|bookworm-security|", "http://one.example/debian/|bookworm|"]
    assert mirror.choose(rows) == "http://one.example/debian"


def test_missing_debian_archive_error_names_lab_mirror() -> None:
    with pytest.raises(LabError, match="LAB_MIRROR"):
        mirror.choose(["https://vendor.example/apt|tool|Vendor"])


def test_inventory_has_groups_zones_and_vips(tmp_path: Path) -> None:
    chosen = conf(tmp_path, LAB_ZONES="db2=b/two", LAB_UNTIDY="no")
    data = inventory.build(chosen, WHERE, chosen.host_names)["all"]
    assert list(data["children"]["mysql"]["hosts"]) == ["db1", "db2", "db3"]
    assert (
        data["children"]["mysql"]["hosts"]["db2"] | {"zone": "b", "city": "two"}
        == (data["children"]["mysql"]["hosts"]["db2"])
    )
    assert list(data["children"]["mysql_control"]["hosts"]) == ["control1"]
    assert list(data["children"]["mysql_app"]["hosts"]) == ["app1"]
    assert data["vars"]["mysql_ha_vip_addresses"] == WHERE.vips
    assert len(WHERE.vips) == 2


def test_untidy_inventory_names_map_back_to_lab_hosts(tmp_path: Path) -> None:
    chosen = conf(tmp_path)
    called = list(inventory.build(chosen, WHERE, chosen.host_names)["all"]["children"]["mysql"]["hosts"])
    assert any(name != name.lower() for name in called) and any(len(name) > 64 for name in called)
    assert [names.short_name(name) for name in called] == chosen.db_names
    assert [WHERE.host(name) for name in called] == [WHERE.host(name) for name in chosen.db_names]
    assert names.short_name("web1") == "web1"


def test_without_ipv6_there_is_one_vip(tmp_path: Path) -> None:
    where = Addresses(v4=WHERE.v4, v6=None)
    data = inventory.build(conf(tmp_path), where, ["db1"])["all"]
    assert data["vars"]["mysql_ha_vip_addresses"] == ["10.213.7.100"]
    assert data["vars"]["lab_ipv6"] is False


def test_inventory_is_written_with_group_vars(tmp_path: Path) -> None:
    chosen = conf(tmp_path)
    for _again in range(2):
        inventory.write(chosen, WHERE, chosen.host_names)
    assert chosen.inventory.read_text().startswith("---\n")
    assert (chosen.inventory.parent / "group_vars" / "all.yml").exists()


def test_collection_tree_links_to_the_checkout(tmp_path: Path) -> None:
    (tmp_path / "galaxy.yml").touch()
    for _again in range(2):
        root = collection_tree.ensure(tmp_path)
    assert (root / "ansible_collections/lossless/mysql_ha/galaxy.yml").exists()


def test_verdict_is_the_last_line_of_the_output(tmp_path: Path) -> None:
    report = tmp_path / "report.json"
    report.write_text('{"verdict": "PASS", "lost_commits": 0, "phases": []}')
    assert verdict.render(verdict.load(report)).splitlines() == ["  lost commits: 0", "VERDICT: PASS"]
    with pytest.raises(LabError, match="make demo"):
        verdict.load(tmp_path / "none.json")


def test_the_verdict_names_who_failed_over_and_the_endpoint() -> None:
    report = {
        "verdict": "pass",
        "performed_by": {"kind": "manager", "host": "control1", "recovery": "r1"},
        "endpoint": {"kind": "haproxy", "addresses": ["127.0.0.1:5000"]},
    }
    assert verdict.render(report).splitlines()[:2] == [
        "  performed by: the manager on control1",
        "  endpoint: haproxy 127.0.0.1:5000",
    ]


def test_place_and_host_faults_are_healed_first() -> None:
    order = list(faults.FAULTS)
    assert order[:6] == ["zone_partitioned", "city_partitioned", "zone_lost", "city_lost", "host_frozen", "host_gone"]
    assert all(fault.description for fault in faults.FAULTS.values())
    with pytest.raises(LabError, match="valid faults:"):
        faults.find("earthquake")


def test_every_fault_is_in_the_readme() -> None:
    text = (config.CHECKOUT / "lab" / "README.md").read_text()
    assert set(re.findall(r"^\| `([a-z_]+)", text, re.MULTILINE)) >= set(faults.FAULTS)


def test_same_seed_draws_the_same_mysql_settings() -> None:
    assert existing_server.draw(7) == existing_server.draw(7) and len(existing_server.draw(7)) == 7
    assert len({tuple(existing_server.draw(seed).items()) for seed in range(20)}) > 15
    assert all(value in existing_server.SETTINGS[name] for name, value in existing_server.draw(7).items())


def test_drawn_settings_never_block_all_writes() -> None:
    together = {"binlog_format": "STATEMENT", "transaction_isolation": "READ-COMMITTED"}
    assert not [seed for seed in range(3000) if together.items() <= existing_server.draw(seed).items()]


# --- the engine -----------------------------------------------------------------------------------------------------


@pytest.fixture
def fake_dockerd(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[subprocess.Popen[bytes]]:
    """A process that stands in for dockerd, with a temporary RUN_DIR. Connecting to the engine always fails."""
    monkeypatch.setattr(engine, "RUN_DIR", tmp_path)
    monkeypatch.setattr(engine, "connect", lambda: None)
    with subprocess.Popen(["sleep", "600"]) as process:
        yield process
        process.kill()


@pytest.mark.skipif(os.geteuid() != 0, reason="only root starts engines")
def test_engine_that_a_lab_started_is_stopped_unless_another_lab_is_starting(
    fake_dockerd: subprocess.Popen[bytes], tmp_path: Path
) -> None:
    began = Path(f"/proc/{fake_dockerd.pid}/stat").read_text().rpartition(")")[2].split()[19]
    (tmp_path / "dockerd.pid").write_text(f"{fake_dockerd.pid} {began}\n")
    with engine.in_use():
        engine.stop_ours()
    assert engine.started_by_lab() == fake_dockerd.pid
    engine.stop_ours()
    assert engine.started_by_lab() is None
    assert not (tmp_path / "dockerd.pid").exists()


@pytest.mark.skipif(os.geteuid() != 0, reason="only root starts engines")
def test_engine_is_not_stopped_while_another_lab_is_being_removed(fake_dockerd, tmp_path, monkeypatch):
    (tmp_path / "dockerd.pid").write_text(f"{engine.identity(fake_dockerd.pid)}\n")
    running = []

    def another_lab_finishes_first(*_arguments):
        engine.stop_ours()
        running.append(engine.started_by_lab())

    monkeypatch.setattr(engine, "connect", mock.MagicMock)
    monkeypatch.setattr(cli.startup, "remove", another_lab_finishes_first)
    monkeypatch.setattr(cli.hosts, "labs", mock.Mock(return_value=[]))
    assert cli.down(mock.Mock(command="down"), mock.Mock()) == 0
    assert set(running) == {fake_dockerd.pid}
    assert engine.started_by_lab() is None


def test_logs_include_companion_labs_and_continue_after_a_stopped_host(monkeypatch, capsys):
    labs = {
        "main": [SimpleNamespace(name="db1", status="exited"), SimpleNamespace(name="db2", status="running")],
        "companion": [SimpleNamespace(name="db3", status="running")],
    }
    monkeypatch.setattr(engine, "require", mock.Mock())
    monkeypatch.setattr(cli.hosts, "containers", lambda _client, lab: labs[lab])
    monkeypatch.setattr(cli.hosts, "execute", lambda host, command, check: f"{command[0]} on {host.name}")
    assert cli.logs(mock.Mock(), mock.Mock(with_companions=lambda: labs)) == 0
    assert capsys.readouterr().out == (
        "=== db1: exited\n=== db2: running\njournalctl on db2\n=== db3: running\njournalctl on db3\n"
    )


@pytest.mark.skipif(os.geteuid() != 0, reason="only root starts engines")
def test_process_with_a_reused_pid_is_not_stopped(fake_dockerd: subprocess.Popen[bytes], tmp_path: Path) -> None:
    (tmp_path / "dockerd.pid").write_text(f"{fake_dockerd.pid} 1\n")
    engine.stop_ours()
    assert fake_dockerd.poll() is None


@pytest.mark.skipif(os.geteuid() != 0, reason="only root starts engines")
def test_engine_keeps_running_for_stopped_hosts_of_another_lab(
    fake_dockerd: subprocess.Popen[bytes], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    began = Path(f"/proc/{fake_dockerd.pid}/stat").read_text().rpartition(")")[2].split()[19]
    (tmp_path / "dockerd.pid").write_text(f"{fake_dockerd.pid} {began}\n")

    def listed(**given: Any) -> list[Any]:
        return [SimpleNamespace(id="stopped")] if given.get("all") else []

    client = SimpleNamespace(containers=SimpleNamespace(list=listed), close=lambda: None)
    monkeypatch.setattr(engine, "connect", lambda: client)
    engine.stop_ours()
    assert fake_dockerd.poll() is None


# --- the running lab ------------------------------------------------------------------------------------------------


@pytest.fixture
def lab() -> Iterator[faults.Lab]:
    try:
        opened = faults.open_lab(config.load())
    except LabError as error:
        pytest.skip(str(error))
    yield opened
    faults.heal(opened, "app1")
    faults.heal(opened, "control1")


@pytest.mark.lab
def test_every_host_runs_without_a_failed_unit_of_the_lab(lab: faults.Lab) -> None:
    rows = hosts.status(lab.client, lab.config)
    assert {row.name for row in rows} >= {"control1", "app1"}
    assert {row.container for row in rows} == {"running"}


@pytest.mark.lab
def test_hosts_have_distinct_machine_ids_and_host_keys(lab: faults.Lab) -> None:
    for path in ("/etc/machine-id", "/etc/ssh/ssh_host_ed25519_key.pub"):
        found = [faults.Target(lab, name).run("cat", path) for name in ("control1", "app1")]
        assert all(found)
        assert len(set(found)) == 2


def pings(lab: faults.Lab, source: str, destination: str) -> bool:
    address = str(lab.where.host(destination))
    return " 0% packet loss" in faults.Target(lab, source).run("ping", "-c", "1", "-W", "1", address, check=False)


def wait_reachable(lab: faults.Lab, source: str, destination: str) -> None:
    """Retry the ping, because the kernel probes an unresolved neighbour only once per second."""
    wait_until(lambda: pings(lab, source, destination), deadline=10, what=f"{source} reaching {destination}", hint="")


@pytest.mark.lab
@pytest.mark.parametrize("direction", ["both", "out", "in"])
def test_partition_blocks_traffic_until_healed(lab: faults.Lab, direction: str) -> None:
    faults.inject(faults.Target(lab, "app1", peer="control1", direction=direction), "cut")
    assert not pings(lab, "app1", "control1")
    assert pings(lab, "app1", "db1")
    faults.heal(lab, "app1")
    wait_reachable(lab, "app1", "control1")


@pytest.mark.lab
def test_isolated_host_accepts_only_ssh_from_this_machine(lab: faults.Lab) -> None:
    faults.inject(faults.Target(lab, "app1"), "isolate")
    assert not pings(lab, "app1", "control1")
    login = hosts.ssh_command(lab.config, str(lab.where.host("app1")))
    assert subprocess.run([*login, "true"], check=False, timeout=30).returncode == 0
    faults.heal(lab, "app1")
    wait_reachable(lab, "app1", "control1")


@pytest.mark.lab
@pytest.mark.parametrize("name", ["host_gone", "host_frozen", "isolate_all"])
def test_lost_host_is_reachable_after_heal(lab: faults.Lab, name: str) -> None:
    faults.inject(faults.Target(lab, "app1"), name)
    faults.heal(lab, "app1")
    faults.heal(lab, "app1")
    wait_reachable(lab, "control1", "app1")


@pytest.mark.lab
def test_announcement_lost_keeps_other_traffic_and_heals(lab: faults.Lab) -> None:
    target = faults.Target(lab, "app1")
    faults.inject(target, "announcement_lost")
    assert faults.ANNOUNCEMENT_TABLE in target.run("nft", "list", "tables", "netdev")
    assert " 0% packet loss" in target.run("ping", "-c", "1", "-W", "2", str(lab.where.host("control1")))
    faults.heal(lab, "app1", "announcement_lost")
    assert faults.ANNOUNCEMENT_TABLE not in target.run("nft", "list", "tables", "netdev")


@pytest.mark.lab
def test_leftover_hosts_of_a_deleted_checkout_are_recreated(lab: faults.Lab, tmp_path: Path) -> None:
    """In CI a new clone at the same path finds the old hosts, which do not accept its new SSH key."""
    small = {"LAB_DB_HOSTS": "1", "LAB_DISK": "volume", "LAB_UNTIDY": "no"}
    # The same labels in every run, so that it also finds the hosts of a run that was killed.
    own = {"LAB_NAME": f"{lab.config.name}-left", "LAB_CHECKOUT": str(config.CHECKOUT)}
    conf = config.load({**own, **small}, tmp_path)

    def up() -> set[str]:
        hosts.up(lab.client, conf, lambda _where, _names: None)
        return {str(host.id) for host in hosts.containers(lab.client, conf)}

    try:
        first = up()
        assert up() == first
        shutil.rmtree(conf.state)
        assert up().isdisjoint(first)
    finally:
        hosts.down(lab.client, conf)


@pytest.mark.lab
def test_containers_of_a_killed_test_are_removed_and_those_of_a_running_one_stay(lab: faults.Lab) -> None:
    client, name = lab.client, f"{lab.config.name}-abandoned"
    with subprocess.Popen(["sleep", "600"]) as owner:
        owned = {labels.OWNER: engine.identity(owner.pid)}
        client.networks.create(name, labels=owned)
        client.volumes.create(name, labels=owned)
        options = {"name": name, "network": name, "volumes": [f"{name}:/data"], "labels": owned, "detach": True}
        client.containers.run(image.tag(lab.config), ["600"], entrypoint="sleep", **options)

        def left() -> list[int]:
            scratch.remove_abandoned(client)
            kinds = (client.containers, client.networks, client.volumes)
            return [len(kind.list(filters={"name": name})) for kind in kinds]

        while_running = left()
        owner.kill()
    assert (while_running, left()) == ([1, 1, 1], [0, 0, 0])
