# SPDX-License-Identifier: GPL-3.0-or-later
"""What users type inside lists and mappings: read as meant, or reported with its place, its value and the fix."""

from __future__ import annotations

import base64
import dataclasses
import json
import shutil

import pytest
import yaml
from ansible.errors import AnsibleLookupError
from ansible.utils.display import Display
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import keyring, manifest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full import config as full_config
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import config as consistency_config
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.business import assertions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import config
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member
from ansible_collections.lossless.mysql_ha.plugins.plugin_utils import applications, nested, service_settings
from ansible_collections.lossless.mysql_ha.plugins.plugin_utils.variables import value_of

from .rendering import evaluated, tasks, variable

DEFAULTS, USERS, FULLS = "manager_cluster_defaults", "mysql_ha_users", "backup_fulls"
MEMBERS = [{"name": "db1", "host": "10.0.0.1", "zone": "b"}, {"name": "db2", "host": "10.0.0.2", "zone": "a"}]


def parse(name, typed):
    return value_of(name, {name: yaml.safe_load(typed)}.get)


def load_cluster(settings):
    cluster = {"name": "c", "members": MEMBERS, "user": "u", "replication": {}, **settings}
    return config.parse(json.dumps({"clusters": [cluster]})).clusters[0]


def window(start, rest="until: '23:00', days: [sat]"):
    return f"maintenance: [{{reason: r, from: {start}, {rest}}}]"


@pytest.fixture(autouse=True)
def warnings(monkeypatch):
    found = []
    monkeypatch.setattr(Display(), "warning", found.append)
    return found


@pytest.mark.parametrize(
    ("typed", "strict"),
    [
        ("cooldown: '900'", "cooldown: 900"),
        ("cooldown: 10m", "cooldown: 600"),
        ("{cooldown: 900, block_budget: 2.0}", "{cooldown: 900, block_budget: 2.0}"),
        ("{automatic: 'no', other_city: Approve}", "{automatic: false, other_city: approve}"),
        ("{max_write_stall: off, lower_k: to-remaining}", "{max_write_stall: 0, lower_k: to_remaining}"),
        ("thresholds: {confirm: 200ms}", "thresholds: {confirm: 0.2}"),
        ("hooks: {after: {name: a, run: /bin/true}}", "hooks: {after: [{name: a, run: [/bin/true]}]}"),
        ("hooks: {after: {name: a, run: /bin/x 'a; b'}}", "hooks: {after: [{name: a, run: [/bin/x, a; b]}]}"),
        ("hooks: {after: [{name: a, url: 'http://a', body: {b: null}}]}",) * 2,
        *((window(start), window("'22:00'")) for start in ("22:00", "22:00:00", "22:00 UTC")),
        (window("2:30", "until: 24:00, days: Sat"), window("'02:30'", "until: '00:00', days: [sat]")),
        (window("0:30", "until: 1:00, days: Sunday-Mon"), window("'00:30'", "until: '01:00', days: [sun, mon]")),
        *(
            (window(start, "until: 2027-01-01 0:00"), window("'2026-11-21T22:00:00Z'", "until: '2027-01-01T00:00:00Z'"))
            for start in ("2026-11-21T22:00:00Z", "'2026-11-21T22:00:00+00:00'", "2026-11-22T00:00:00+02:00")
        ),
    ],
)
def test_manager_gets_the_spelling_that_it_reads(typed, strict):
    found = parse(DEFAULTS, typed)
    assert json.dumps(found) == json.dumps(yaml.safe_load(strict))
    assert nested.CLUSTER(found) == found
    load_cluster(found)


def test_preferred_zone_may_have_another_case():
    assert [member.priority for member in load_cluster({"preferred_zone": "A"}).candidates] == [100, 101]


@pytest.mark.parametrize(
    "typed", ["cooldown: .nan", r'name: "a\e[2J"', r'hooks: {after: [{name: a, run: ["/bin/a\0"]}]}']
)
def test_manager_refuses_nan_and_control_characters_in_its_file(typed):
    with pytest.raises(HaError, match=r"must be a number|control character"):
        load_cluster(yaml.safe_load(typed))


@pytest.mark.parametrize(
    ("name", "typed", "message"),
    [
        (DEFAULTS, "cooldwn: 5", "unknown key 'cooldwn' (did you mean cooldown?)"),
        (DEFAULTS, "cooldown: .nan", "cooldown is nan; it must be a number of seconds"),
        (DEFAULTS, r'preferred_zone: "a\eb"', r"preferred_zone is 'a\x1bb'; it must be one line"),
        (DEFAULTS, "other_city: aprove", "(did you mean approve?)"),
        (DEFAULTS, "replication: canary", "replication is not valid; it must be a mapping"),
        (DEFAULTS, "hooks: {after: [{name: a, run: /bin/a canary > b}]}", "hooks.after[0].run is not valid"),
        *((DEFAULTS, window(start), f"[0].from is {start}; it must be a time") for start in (22, 2200, "2026-11-21")),
        (DEFAULTS, window("22:00", "until: 23:00"), "no days"),
        (DEFAULTS, window("22:00", "until: 23:00, days: [sam]"), "unlike 'sam'"),
        (USERS, "{name: a, pasword: canary}", "(did you mean password?)"),
        (USERS, "{name: a, password:canary}", "(a) has no password"),
        (USERS, "{name: a, password: 1.50}", "[0].password is not valid; it must be text; write it in quotes"),
        (USERS, "{name: a, password: canary, priv: [SELECT]}", "objects with their privileges"),
        (USERS, "{name: a, password: canary, plugin: ed25519}", "plugin is 'ed25519'; it must be caching_sha2"),
        (USERS, "{name: a, password: canary, plugin: auth_socket}", "without a password"),
        (USERS, "{name: a, password: canary, tls_requires: {subjet: x}}", "(did you mean subject?)"),
        (FULLS, "{name: a, on_calendar: 3:30}", "on_calendar is 210; it must be a systemd calendar expression in"),
        (FULLS, "{name: a, on_calendar: 0 3 * * *}", "not a crontab"),
        (FULLS, "{name: a, on_calendar: daily, data_bandwidth: 100K}", "data_bandwidth is '100K'"),
        ("backup_retention_on_calendar", "5:10", "in quotes"),
        ("mysql_ha_consistency_runs", "{name: a, modes: whole, on_calendar: daily, exlude: a}", "mean exclude?"),
        ("mysql_ha_consistency_assertions", "{name: a, expected: equal}", "(did you mean expect?)"),
        ("mysql_ha_members", "{name: a, host: b, prority: 1}", "(did you mean priority?)"),
    ],
)
def test_error_names_the_place_and_no_secret(name, typed, message):
    with pytest.raises(AnsibleLookupError) as refused:
        parse(name, typed)
    assert str(refused.value).startswith(name) and message in str(refused.value)
    assert "canary" not in str(refused.value)


@pytest.mark.parametrize(
    ("name", "typed", "message"),
    [
        (USERS, "[{name: a, password: 0123456}]", "mysql_ha_users[0].password is a number. Write it in quotes"),
        (USERS, "[{name: a, password: my,canary}]", "write a value with a comma in quotes"),
        ("mysql_ha_databases", "[2024_01]", "is read as '202401'"),
        ("mysql_ha_databases", "shop billing", "one name with a space"),
        (DEFAULTS, window(1200), "is read as '20:00'"),
    ],
)
def test_value_that_yaml_may_have_changed_gets_a_warning(name, typed, message, warnings):
    parse(name, typed)
    (warning,) = warnings
    assert message in warning and "canary" not in warning and "42798" not in warning


def test_following_a_warning_ends_it(warnings):
    parse("mysql_ha_databases", "['2024_01', {name: 'shop billing'}]")
    assert parse(USERS, "[{name: a, password: '0123456'}]")[0]["password"] == "0123456"
    assert not warnings


@pytest.mark.parametrize(
    "typed",
    ["a.*:SELECT,INSERT/b.t:ALL", "[a.*:SELECT, b.t:ALL, a.*:INSERT]", "{a.*: [SELECT, INSERT], b.t: ALL}"],
)
def test_privileges_may_be_text_a_list_or_a_mapping(typed):
    assert parse(USERS, f"name: a\npassword: b\npriv: {typed}")[0]["priv"] == "a.*:SELECT,INSERT/b.t:ALL"


def test_plugin_decides_how_the_password_is_sent():
    native, default = parse(
        USERS, "[{name: a, password: password, plugin: MySQL_native_password}, {name: a, password: b}]"
    )
    assert applications.authentication(native, "c")["plugin_hash_string"] == "*2470C0C06DEE42FD1618BB99005ADCA2EC9D1E19"
    # Another salt would change every existing account.
    assert applications.authentication(default, "c")["salt"] == variable("server", "('c a %' | hash('sha256'))[:20]")


def test_backup_schedule_takes_units_and_words():
    (full,) = parse(FULLS, "{name: a, on_calendar: daily, method: Clone, compress: 'no', data_bandwidth: 1G/s}")
    assert full == {"name": "a", "on_calendar": "daily", "method": "clone", "compress": False, "data_bandwidth": 1024}


def test_assertion_takes_the_usual_spellings():
    typed = {"name": "no\u00a0debts", "sql": "\ufeffSELECT 1", "expect": "ZERO_ROWS", "severity": "WARNING"}
    for timeout in ("30", "0.5m"):
        (found,) = assertions.parse(nested.ASSERTIONS([{**typed, "timeout": timeout, "max_rows": "5"}]))
        assert found == assertions.Assertion("no debts", "SELECT 1", "SELECT 1", "zero_rows", "warning", 30, 5)


def test_key_may_have_a_byte_order_mark(tmp_path):
    text = f"\ufeff{base64.b64encode(bytes(32)).decode()}\r\n"
    (tmp_path / "key").write_bytes(text.encode())
    assert keyring.parse_key(text) == keyring.read_key(str(tmp_path / "key"), private=False) == bytes(32)


def test_keys_are_those_of_the_services():
    cluster = nested.CLUSTER.kinds
    for record, keys in (
        (nested.CLUSTER, {*config._CLUSTER_REQUIRED, *config._CLUSTER_OPTIONAL}),
        (nested.HOOK, {"name", *config._HOOK_OPTIONAL}),
        (cluster["members"].record, {"name", "host", *config._MEMBER_OPTIONAL}),
        (cluster["maintenance"].record, {*config._WINDOW_REQUIRED, *config._WINDOW_OPTIONAL}),
        (cluster["thresholds"], config._THRESHOLDS),
        (cluster["replication"], config._REPLICATION_OPTIONAL),
        (cluster["replication_cut"], config._CUT),
        (cluster["backups"], {"url", *config._BACKUPS_OPTIONAL}),
        (cluster["layout"], config._LAYOUT),
        (nested.ASSERTIONS.record, assertions.KEYS),
        (nested.RUN, {"name", "on_calendar", *consistency_config._REQUIRED, *consistency_config._OPTIONAL}),
        (nested.FULL_BACKUP, {"name", "on_calendar", *full_config._OPTIONAL} - {"password", "ca", "key_file"}),
    ):
        assert set(record.kinds) == set(keys)
    assert all(map(nested.FULL_BACKUP.kinds["method"], set(manifest.METHODS) - {manifest.XTRABACKUP}))


RUN = "mysql_ha_consistency_runs: {name: a, on_calendar: daily, "


@pytest.mark.parametrize(
    ("role", "typed", "message"),
    [
        ("manager", DEFAULTS + ": {backups: {url: 'http://b', token_file: /only/on/the/host}}", ""),
        ("manager", DEFAULTS + ": {preferred_zone: x}", f"{DEFAULTS}.preferred_zone is 'x': no member"),
        ("manager", DEFAULTS + ": {hooks: {after: {name: a, url: canary}}}", f"{DEFAULTS}.hooks.after[0].url is inv"),
        ("manager", "manager_clusters: [{name: a}]", "manager_clusters[0] is invalid: the key 'members' is missing"),
        ("manager", "manager_tokens: {anna: canary}", "manager_tokens.anna is invalid: the token of anna must"),
        ("consistency", RUN + "modes: whole, replicas: db9}", "mysql_ha_consistency_runs[0].replicas[0] is 'db9'"),
        ("consistency", RUN + "modes: business, assertions: {name: a, sql: SELECT 1, expect: same}}", "not 'same'"),
        ("backup", "backup_offsite_on_calendar: Sun 01:10 Europe/Oslo", ""),
        ("backup", "backup_keep_days: 7d", "Set backup_keep_days to 15 or more, or reduce backup_promise_days"),
        ("backup", "backup_keep_weekly: -1", "backup_keep_weekly is -1"),
        ("backup", "mysql_ha_backup_key: canary", "mysql_ha_backup_key is not 32 bytes"),
        pytest.param(
            *("backup", "backup_offsite_on_calendar: dayly", "backup_offsite_on_calendar is 'dayly'"),
            marks=pytest.mark.skipif(not shutil.which("systemd-analyze"), reason="needs systemd"),
        ),
    ],
)
def test_rule_of_a_service_is_traced_to_its_variable(role, typed, message):
    def value(name):
        return variable(role, f"lookup('lossless.mysql_ha.value', '{name}')", **yaml.safe_load(typed))

    errors = list(getattr(service_settings, f"check_{role}")(value))
    assert [message in error and "canary" not in error for error in errors] == ([True] if message else []), errors


def test_role_passes_the_plugin_and_requires_it_on_the_server():
    users = [{"name": "a", "password": "b", "plugin": "mysql_native_password"}, {"name": "c", "password": "d"}]
    (apply,) = (task for task in tasks("server", "applications_user").values() if "args" in task)
    options = {key: text for key, text in apply["args"].items() if key.startswith(("plugin", "salt"))}
    for position, user in enumerate(applications.users(users)):
        found = evaluated("server", options, {USERS: users, "__server_position": position}, apply["vars"])
        assert found == applications.authentication(user, "mysql")
    guard = tasks("server", "applications")["Applications | Require the authentication plugins on every server"]
    given = {USERS: users, "__server_readiness": {"stdout": '{"plugins": ["caching_sha2_password"]}'}}
    assert evaluated("server", guard["vars"]["__server_lacking"], given) == ["mysql_native_password"]


def test_haproxy_accepts_the_entries_of_a_membership_record_but_no_misspelled_key():
    recorded = dataclasses.asdict(Member("db1", "10.0.0.1", server_uuid="u1"))
    assert parse("haproxy_members", json.dumps([recorded])) == [recorded]
    with pytest.raises(AnsibleLookupError, match="did you mean priority"):
        parse("haproxy_members", "[{name: a, host: b, prority: 1}]")
