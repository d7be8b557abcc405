# SPDX-License-Identifier: GPL-3.0-or-later
"""The role haproxy: what it derives from an inventory, and what it refuses. Routing: ``tests/integration/haproxy``."""

from __future__ import annotations

import json
import runpy
import socket
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar, trust_as_template

from . import rendering

FILES = rendering.CHECKOUT / "roles" / "haproxy" / "files"
check = runpy.run_path(str(FILES / "preflight.py"))["check"]
judge_member = runpy.run_path(str(FILES / "control.py"))["judge_member"]
FACTS = {**rendering.FACTS, "lo": {"ipv6": [{"address": "::1"}]}, "default_ipv4": {"address": "192.168.0.5"}}


def render(role: str, host: str, expression: Any, own: dict[str, Any] | None = None, **given: Any) -> Any:
    """Render on ``host``, with app1 as a sidecar and control1 as a zone's proxy. ``own``: variables by host."""
    known = rendering.variables(role, given)
    for name, variables in known["hostvars"].items():
        variables["ansible_facts"] = {**FACTS, "all_ipv4_addresses": [rendering.HOSTS[name]]}
        variables["groups"] = {**rendering.GROUPS, "mysql_haproxy": ["app1", "control1"]}
        variables.update((own or {}).get(name, {}))
    expression = trust_as_template(f"{{{{ {expression} }}}}") if " " not in expression else expression
    return Templar(loader=DataLoader(), variables={**known, **known["hostvars"][host]}).template(expression)


def configuration(own: dict[str, Any] | None = None, **given: Any) -> str:
    (template,) = (sink.expression for sink in rendering.sinks("haproxy") if sink.where == "haproxy.cfg.j2")
    plan = {"listen_addresses": ["127.0.0.1", "::1"], "servers": render("haproxy", "app1", "__haproxy_servers", own)}
    found = {"__haproxy_preflight": {"stdout": json.dumps(plan)}}
    return str(render("haproxy", "app1", template, **found, **given))


def test_a_witness_is_no_backend() -> None:
    members = [{"name": "db1", "host": "10.0.0.1"}, {"name": "w1", "host": "10.0.0.9", "witness": True}]
    assert [each["name"] for each in render("haproxy", "app1", "__haproxy_servers", haproxy_members=members)] == ["db1"]


def test_a_sidecar_listens_on_loopback_only() -> None:
    assert render("haproxy", "app1", "__haproxy_listen_addresses") == ["127.0.0.1", "::1"]
    assert render("haproxy", "control1", "__haproxy_listen_addresses") == ["127.0.0.1", "::1", "10.0.0.20"]
    assert render("haproxy", "app1", "__haproxy_listen_addresses", haproxy_listen_addresses="0.0.0.0") == ["0.0.0.0"]


def test_an_inventory_address_that_is_not_local_is_not_bound() -> None:
    own = {"control1": {"ansible_host": "proxy.example.com"}}
    assert render("haproxy", "control1", "__haproxy_listen_addresses", own)[-1] == "192.168.0.5"


def test_certificates_cover_the_proxies_and_do_not_grow_with_sidecars() -> None:
    names = set(render("server", "db1", "__server_tls_san").split(","))
    assert {"DNS:control1", "IP:10.0.0.20", "IP:127.0.0.1", "IP:::1"} <= names
    assert not {"DNS:app1", "IP:10.0.0.30"} & names
    own = {"app1": {"haproxy_listen_addresses": "0.0.0.0, fd00::30", "mysql_ha_tls_names": ["db.example.com"]}}
    added = set(render("server", "db1", "__server_tls_san", own).split(",")) - names
    assert added == {"DNS:app1", "IP:10.0.0.30", "IP:fd00::30", "DNS:db.example.com"}


def test_a_delayed_replica_is_not_in_the_reader_backend() -> None:
    own = {"db3": {"mysql_ha_replication_delay": 3600}, "db2": {"mysql_ha_write_port": 4407, "mysql_ha_port": 4406}}
    writer, reader = configuration(own=own).split("backend reader\n")[-2:]
    assert [line.split()[2] for line in reader.partition("\nbackend ")[0].splitlines() if " server " in line] == [
        "10.0.0.11:3306",
        "10.0.0.12:4406",
    ]
    assert "server db2 10.0.0.12:4407 " in writer and ":3306" not in writer and ":4406" not in writer


@pytest.mark.parametrize(
    ("app1", "expected"),
    [
        ({}, [("10.0.0.30", 8310)]),
        ({"mysql_ha_haproxy_writer_port": "5002"}, [("10.0.0.30", 8312)]),
        ({"haproxy_report_port": "9000", "haproxy_report_address": "10.1.0.30"}, [("10.1.0.30", 9000)]),
        ({"haproxy_report_port": 0}, [("10.0.0.30", 0)]),
        ({"haproxy_state": "absent"}, []),
        ({"mysql_ha_cluster": "another"}, []),
    ],
)
def test_managers_are_told_the_port_that_each_proxy_binds(app1: dict[str, Any], expected: list[Any]) -> None:
    found = render("haproxy", "control1", "__haproxy_proxies", {"app1": app1})
    assert [(each["host"], each["port"]) for each in found] == [*expected, ("10.0.0.20", 8310)]
    for _host, port in expected:
        assert render("haproxy", "app1", "__haproxy_report_port", {"app1": app1}) == port


def test_no_proxy_is_registered_if_all_reports_are_off() -> None:
    own = {name: {"haproxy_report_port": 0} for name in ("app1", "control1")}
    assert render("haproxy", "app1", "__haproxy_proxies", own) == []


def test_any_cluster_name_gives_a_distinct_instance_name() -> None:
    names = ["ledger", "pay ments", "pay/ments", "x" * 80]
    found = [render("haproxy", "app1", "__haproxy_instance", mysql_ha_cluster=name) for name in names]
    assert found[0] == "ledger" and len(set(found)) == 4
    assert all(name.replace("-", "").isalnum() and len(name) <= 40 for name in found)


@pytest.mark.parametrize("playbook", ["site", "add_replica", "replace_server"])
def test_haproxy_is_updated_after_the_keepers(playbook: str) -> None:
    plays = rendering.load(rendering.CHECKOUT / "playbooks" / f"{playbook}.yml")
    roles = [role["role"].rpartition(".")[2] for play in plays for role in play.get("roles", [])]
    assert roles.index("vip") < roles.index("haproxy")


# --- the preflight ---------------------------------------------------------------------------------------------------
SERVER = {"name": "db1", "host": "10.0.0.11", "port": 3306, "write_port": 3307, "health_port": 8008, "delayed": False}


@pytest.fixture
def ports() -> Iterator[list[socket.socket]]:
    """Two reserved ports, which are free until they listen."""
    with socket.socket() as writer, socket.socket() as reader:
        for port in (writer, reader):
            port.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            port.bind(("127.0.0.1", 0))
        yield [writer, reader]


@pytest.fixture
def request_(ports: list[socket.socket], tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> dict[str, Any]:
    monkeypatch.chdir(tmp_path)
    return {
        "config": "mysql.cfg",
        "socket": "mysql.sock",
        "listen_addresses": ["127.0.0.1"],
        "ports": [port.getsockname()[1] for port in ports],
        "servers": [SERVER],
        "report": {"port": 0},
    }


def installed(request: dict[str, Any]) -> str:
    writer, reader = request["ports"]
    return configuration(mysql_ha_haproxy_writer_port=writer, mysql_ha_haproxy_reader_port=reader)


def test_names_are_resolved_for_the_configuration(request_: dict[str, Any]) -> None:
    found = check({**request_, "servers": [{**SERVER, "host": "localhost"}]})
    assert found.pop("report") == request_["report"]
    assert found == {"problems": [], "listen_addresses": ["127.0.0.1"], "servers": [{**SERVER, "host": "127.0.0.1"}]}


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"servers": [{**SERVER, "write_port": 0}]}, "mysql_ha_write_port is 0 on db1"),
        ({"servers": [{**SERVER, "health_port": 0}]}, "mysql_ha_health_port is 0 on db1"),
        ({"report": {"address": "127.0.0.1", "port": 70000}}, "Set haproxy_report_port"),
        ({"report": {"address": "*", "port": 8310}}, "Set haproxy_report_address"),
        ({"servers": []}, "haproxy_members is empty"),
        ({"listen_addresses": ["*"]}, "haproxy_listen_addresses has '*'"),
        ({"listen_addresses": ["192.0.2.1"]}, "Cannot listen on 192.0.2.1"),
        ({"listen_addresses": ["0.0.0.0", "127.0.0.1"]}, "a wildcard beside an address"),
        ({"listen_addresses": [], "ports": [5000, 5000]}, "both have port 5000"),
    ],
)
def test_bad_input_is_refused(request_: dict[str, Any], change: dict[str, Any], message: str) -> None:
    assert message in check({**request_, **change})["problems"][0]


def test_a_port_in_use_is_refused_unless_the_instance_itself_has_it(
    request_: dict[str, Any], ports: list[socket.socket]
) -> None:
    ports[1].listen()
    Path("mysql.cfg").write_text(installed(request_))
    (problem,) = check(request_)["problems"]
    assert problem.startswith(f"Port {request_['ports'][1]} on 127.0.0.1 is in use")
    with socket.socket(socket.AF_UNIX) as admin:
        admin.bind("mysql.sock")
        admin.listen()
        assert check(request_)["problems"] == []


def test_the_ports_of_another_clusters_stopped_instance_are_refused(request_: dict[str, Any]) -> None:
    Path("billing.cfg").write_text(installed(request_))
    problems = check({**request_, "listen_addresses": ["0.0.0.0"]})["problems"]
    assert len(problems) == 2 and all("instance of the cluster billing" in problem for problem in problems)


def test_another_cluster_of_the_same_name_is_not_overwritten(request_: dict[str, Any]) -> None:
    Path("mysql.cfg").write_text(installed(request_))
    (problem,) = check({**request_, "servers": [{**SERVER, "host": "10.9.0.11"}]})["problems"]
    assert "same name with other members (10.0.0.11, 10.0.0.12, 10.0.0.13)" in problem


@pytest.mark.parametrize(
    ("write", "health", "mysql", "problem", "warning"),
    [
        ("refused", "open", "open", "", ""),
        ("unreachable", "open", "open", "port 3307 is filtered", ""),
        ("refused", "refused", "open", "no health checks on port 8008", ""),
        ("unreachable", "unreachable", "unreachable", "", "db2 is unreachable"),
    ],
)
def test_a_filtered_port_fails_and_a_lost_host_warns(
    write: str, health: str, mysql: str, problem: str, warning: str
) -> None:
    found = judge_member("db2", {"writer": (3307, write), "hosts": (8008, health), "reader": (3306, mysql)})
    for messages, expected in zip(found, (problem, warning), strict=True):
        assert [expected in message for message in messages] == ([True] if expected else [])
