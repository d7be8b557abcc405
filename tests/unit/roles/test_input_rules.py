# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of what stops a playbook, what gets a warning, and what must pass in silence."""

from __future__ import annotations

import pytest
import yaml
from ansible.parsing.splitter import parse_kv
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import places
from ansible_collections.lossless.mysql_ha.plugins.plugin_utils import input_rules, schema, spelling, yaml_numbers

from .rendering import CHECKOUT

GTID = "3e11fa47-71ca-11e1-9e33-c80aa9429562:7"


def build_input(*arguments, run=None, groups=(), **inventory):
    run = {**(run or {}), **{name: value for each in arguments for name, value in parse_kv(each).items()}}
    return input_rules.Input(run, {"db1": inventory}, {"db1": {**inventory, **run}.get}, arguments, groups)


def check(playbook, *arguments, **given):
    """Return the findings as lines that begin with "stop" or "warn"."""
    given = build_input(*arguments, **given)
    threshold, found = input_rules.choose_threshold(playbook, given), input_rules.find_all(playbook, given)
    return "\n".join(f"{'stop' if each.severity >= threshold else 'warn'} {each.message}" for each in found)


@pytest.mark.parametrize(
    ("written", "meant"),
    [
        ("mysql_ha_wait_for_replicas", "mysql_ha_wait_for_replica_count"),
        ("mysql_ha_no_promote", "mysql_ha_never_promote"),
        ("mysql_ha_restore_time", "mysql_ha_restore_until"),
        ("mysql_ha_new_primary", "mysql_ha_primary"),
        ("backup_ofsite_remote", "backup_offsite_remote"),
        ("bakup_offsite_remote", "backup_offsite_remote"),
        ("server_data_dir", "server_datadir"),
        ("mysql_ha_backup_dir", "mysql_ha_backup_directory"),
        ("mysql_ha_backup_keep_days", "backup_keep_days"),
        ("mysql_ha_cutover", "mysql_ha_cut_over"),
        *((name, "mysql_ha_primary") for name in ("mysqlha_primary", "msyql_ha_primary", "MYSQL-HA-PRIMARY")),
    ],
)
def test_misspelling_warns_in_site_and_stops_a_guarded_playbook(written, meant):
    for playbook, effect in (("site", "warn"), ("restore_cluster", "stop"), ("validate", "stop")):
        for found in (check(playbook, **{written: "canary"}), check(playbook, f"{written}=canary")):
            assert found.startswith(f"{effect} {written} (") and f"Did you mean {meant}?" in found
            assert "canary" not in found
    assert not check("failover", f"mysql_ha_ignore_variables={written}", **{written: 2})


def test_any_dropped_letter_in_a_target_is_noticed():
    for name in {name for playbook in schema.PLAYBOOKS.values() for name in playbook.get("targets", ())}:
        for position in range(len(name)):
            assert spelling.find_match(name[:position] + name[position + 1 :]) == (name, True)


def test_unrelated_variables_pass_in_silence():
    names = """server_ip server_name server_host server_ports server2_port server_uid service_port SERVER_PORT
        vip_node zip_mode backup_dir backup_user backup_keep_daily backup_retention replication_user haproxy_package
        haproxy_socket haproxy_stats managed_user manager_users router_id mysql_port mysql_root_password mysql_users
        mysql_db_port mysql_databases vault_mysql_ha_secret mysql_ha_reports primary vip_address"""
    assert not check("validate", **dict.fromkeys(names.split(), 1))


def test_variable_that_a_template_reads_is_the_users_own():
    assert not check("validate", **yaml.safe_load((CHECKOUT / "lab/group_vars/all.yml").read_text()))
    assert not check(
        "validate", mysql_ha_app_password="x", mysql_ha_users=[{"password": "{{ mysql_ha_app_password }}"}]
    )


def test_distant_name_stops_only_if_it_is_given_for_the_run():
    assert check("failover", mysql_ha_owner="dba").startswith("warn")
    assert check("failover", run={"mysql_ha_exporter_password": "x"}).startswith("warn")
    assert check("failover", "mysql_ha_goal=db2").startswith("stop")


def test_permission_makes_any_playbook_guarded():
    assert check("site", "mysql_ha_expendable=db3", mysql_ha_no_promote=True).startswith("stop")


@pytest.mark.parametrize(
    ("playbook", "argument", "message"),
    [
        ("restore_cluster", "mysql_ha_restore_until=", "is empty"),
        ("restore_cluster", "mysql_ha_hosts=", "is empty"),
        ("restore_cluster", "restore_until=2026-12-23", "Did you mean mysql_ha_restore_until?"),
        ("restore_cluster", "mysql_ha_restore_table=shop.orders", "has no effect"),
        ("restore_cluster", "restore.yml", "-e restore.yml sets no variable"),
        ("switchover", "mysql_ha_primary=", "with its default, auto"),
        ("switchover", "mysql_ha_new=db2", "has no effect"),
        ("switchover", "mysql_ha_primary = db2", "sets no variable"),
        ("site", "mysql_ha_cluster=a,mysql_ha_hosts=b", "Give each its own -e"),
        ("site", "mysql_ha_admin_password=canary canary", "mysql_ha_admin_password='...'"),
        ("rebuild", "mysql_ha_rebuild=db2, db3", "mysql_ha_rebuild='db2, db3'"),
        ("continue_alone", "mysql_ha_decided_by=Your Name", "-e \"mysql_ha_decided_by='Your Name'\""),
        *(
            ("failover", f"mysql_ha_accept_data_loss='{name}'", "not a placeholder")
            for name in ("NAME", "YOUR_NAME", "<your name>", "YOUR NAME, ticket 4711")
        ),
    ],
)
def test_argument_that_would_be_misread_stops(playbook, argument, message):
    found = check(playbook, argument)
    assert found.startswith("stop") and message in found and "canary" not in found


def test_correct_arguments_pass():
    assert not check("continue_alone", "mysql_ha_decided_by='Ann Lee'  mysql_ha_continue_in=Oslo ", "note=two words")
    assert not check("restore_cluster", f"mysql_ha_restore_until= mysql_ha_restore_before={GTID}")
    assert not check("failover", "mysql_ha_accept_data_loss=李明", mysql_ha_backup_directory="relative")


@pytest.mark.parametrize("blank", ["", None])
def test_blank_answer_is_accepted_only_from_awx(blank):
    for name, playbook in schema.PLAYBOOKS.items():
        assert not check(name, run={"awx_job_id": 7, **dict.fromkeys(playbook.get("survey", ()), blank)})
    assert check("restore_cluster", run={"mysql_ha_restore_until": blank}).startswith("stop")


@pytest.mark.parametrize("name", ["mysql_ha_accept_data_loss", "mysql_ha_expendable", "mysql_ha_restore_confirm"])
def test_permission_in_the_inventory_gets_a_warning(name):
    assert check("failover", **{name: "db1"}).startswith(f"warn {name} (in the inventory, for db1) is a permission")
    assert not check("failover", f"{name}=db1") and not check("failover", **{name: ""})


def test_misspelt_group_gets_a_warning_unless_it_is_selected():
    assert "Rename it to mysql_manager," in check("site", groups=["mysql", "mysql_managers"])
    assert not check("site", groups=["mysql", "mysql8", "mysql_managers"], mysql_ha_manager_hosts="mysql_managers")


@pytest.mark.parametrize(("written", "count"), [("4:00", 1), ("0600  # s", 1), ("240", 0), ("4h", 0), ("0", 0)])
def test_number_that_yaml_changes_gets_a_warning(tmp_path, written, count):
    text = f"# mysql_ha_replication_delay: 4:00\r\nmysql_ha_replication_delay: {written}\r\nmode: 0600\r\n"
    (tmp_path / "host_vars").mkdir()
    (tmp_path / "host_vars/db1.yml").write_text(text)
    files = yaml_numbers.list_files([str(tmp_path / "hosts.ini")], [], ["db1"])
    found = list(yaml_numbers.find_misread_numbers(files, build_input(**yaml.safe_load(text))))
    assert len(found) == count and all("db1.yml, line 2" in each.message for each in found)


def test_kind_of_space_does_not_make_another_city():
    assert places.fold("New\u00a0York") == places.fold("New  York") == places.fold("New York")
