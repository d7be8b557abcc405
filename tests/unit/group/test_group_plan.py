# SPDX-License-Identifier: GPL-3.0-or-later
"""The InnoDB Cluster and Router planners and the cluster status, on constructed snapshots."""

from __future__ import annotations

import dataclasses
import types

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import read, run, settings, status, steps
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.cluster import Cluster
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.desired_state import (
    ABSENT,
    RECOVERED,
    DesiredState,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.effects import ExecutionOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.plan import decide
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.state import (
    Accounts,
    Tables,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import groups
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import ClusterConfig
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import metrics, page, severity, terminal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.router import plan as router
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member, TermRow
from hypothesis import given
from hypothesis import strategies as st

from tests.unit.group.group_snapshots import (
    ALL,
    ALONE,
    FILTERED,
    GROUP,
    SPLIT,
    TWO,
    WHOLE,
    changed,
    done,
    fresh,
    metadata,
    node,
    seen,
    upto,
    uuid,
    without_db3,
)


@given(
    held=st.lists(st.tuples(st.integers(1, 5), st.integers(0, 5)), min_size=3, max_size=3),
    silent=st.sets(st.sampled_from([1, 2, 3]), max_size=2),
    primary=st.sampled_from(["", "db1", "db2", "db3"]),
    expendable=st.frozensets(st.sampled_from(["db1", "db2", "db3"])),
)
def test_no_option_bootstraps_a_group_that_lacks_transactions(held, silent, primary, expendable):
    nodes = {n: node(n, executed, received=upto(received)) for n, (executed, received) in enumerate(held, 1)}
    snapshot = seen(*(each for n, each in nodes.items() if n not in silent), silent=silent)
    plan = decide(snapshot, DesiredState(RECOVERED, primary=primary, expendable=expendable), GROUP)
    if silent:
        assert plan.codes == ("members_unread",)
        return
    (seed,) = (each.on for each in plan.steps if isinstance(each, steps.Bootstrap))
    assert all(each.holds <= snapshot.nodes[seed].holds for each in nodes.values()) and plan.recovery.proven
    kinds = [type(each) for each in plan.steps]
    assert kinds.index(steps.Close) < kinds.index(steps.Bootstrap) < kinds.index(steps.Join) < kinds.index(steps.Open)


@pytest.mark.parametrize(
    ("snapshot", "desired", "code"),
    [
        (seen(*WHOLE, *(node(n, 0, metadata=None) for n in range(4, 11))), {}, "too_many_members"),
        (seen(*WHOLE), {"primary": "db9"}, "unknown_member"),
        (seen(*WHOLE), {"settings": {"bootstrap_group": "ON"}}, "cluster_option_invalid"),
        (seen(*WHOLE), {"remove": frozenset({"db1", "db2", "db3"})}, "no_members"),
        (seen(*WHOLE, silent=[4]), {}, "member_does_not_answer"),
        (seen(*TWO, node(3, version="8.4.2")), {}, "member_too_old"),
        (seen(*TWO, node(3, own=GtidSet.parse(f"{uuid(3)}:1"))), {}, "errant_transactions"),
        (seen(*TWO, node(3, 0, tables=Tables(2))), {}, "data_without_transactions"),
        (seen(*TWO, node(3, variables={"lower_case_table_names": "0"})), {}, "settings_drift"),
        (seen(*TWO, node(3, accounts=Accounts())), {}, "recovery_account_missing"),
        (
            seen(*TWO, node(3, variables={"transaction_isolation": "SERIALIZABLE"})),
            {"mode": "multi_primary"},
            "isolation_serializable",
        ),
        (
            seen(*WHOLE, node(4, view={4: "ONLINE"}, variables={"group_name": uuid(7)}, metadata=None)),
            {},
            "member_of_another_cluster",
        ),
        (seen(*WHOLE), {"settings": {"transaction_size_limit": str(2 << 30)}}, "cluster_option_invalid"),
        (seen(*WHOLE), {"settings": {"message_cache_size": "500MB"}}, "cluster_option_invalid"),
        (seen(fresh(1), fresh(2)), {"settings": {"start_on_boot": "OF"}}, "cluster_option_invalid"),
        (seen(fresh(1, filters=FILTERED), fresh(2)), {}, "replication_filters"),
        (seen(*WHOLE, fresh(4, filters=FILTERED)), {}, "replication_filters"),
        (seen(fresh(1, tables=Tables(1, not_innodb=("a.b",)))), {}, "tables_not_innodb"),
        (seen(fresh(1, version="8.0.26")), {}, "member_too_old"),
        (
            seen(changed(fresh(1), term=TermRow(1, 1, uuid(1), (Member("w", "w", witness=True),), 1))),
            {"migrate": True},
            "witnesses_in_use",
        ),
        (seen(*WHOLE, fresh(4, version="10.0.0", own=upto(10))), {"expendable": {"db4"}}, "member_cannot_be_cloned"),
        (seen(*TWO, changed(node(3), channels=("reports",))), {}, "other_channels"),
        (seen(*TWO, changed(node(3), server_id=2)), {}, "duplicate_server_id"),
        (seen(*TWO, node(3, variables={"report_port": "13306"})), {}, "settings_drift"),
        (seen(node(1, metadata=dataclasses.replace(metadata(), in_cluster_set=True))), {}, "metadata_not_understood"),
        # db3 runs in the group but is not read: it is being removed, or was never registered.
        (seen(*WHOLE[:2]), {"remove": frozenset({"db3"})}, "members_unread"),
        (seen(*WHOLE[:2], silent=[3]), {"remove": frozenset({"db3"})}, "members_unread"),
        (seen(*(fresh(n, view=ALL, carries={"@group": "1"}) for n in (1, 2))), {}, "members_unread"),
        # A group without metadata has stopped, and only its seeds mention db3.
        (seen(*(fresh(n, carries={"@group": "0"}) for n in (1, 2))), {}, "members_unread"),
        (SPLIT, {}, "split_brain"),
        (seen(*TWO, silent=[3]), {"state": ABSENT}, "cluster_not_whole"),
        (seen(node(1, metadata=None)), {"state": RECOVERED}, "no_cluster"),
        (
            seen(node(1), node(2), node(3, 8, own=GtidSet.parse(f"{uuid(3)}:1"))),
            {"state": RECOVERED},
            "no_member_holds_everything",
        ),
    ],
)
def test_refusals(snapshot, desired, code):
    assert done(snapshot, **desired) == {code}


def test_unreachable_or_unjoinable_member_does_not_block_recovery():
    assert done(seen(*WHOLE)) == done(seen(*TWO, silent=[3])) == []
    plan = decide(seen(*TWO, node(3, own=GtidSet.parse(f"{uuid(3)}:1"))), DesiredState(RECOVERED), GROUP)
    assert not plan.steps and "it has errant transactions" in plan.warnings[0]


def test_quorum_is_forced_only_if_the_minority_has_every_transaction():
    assert done(seen(ALONE, node(2), node(3)), RECOVERED) == ["Close db1", "ForceQuorum db1"]
    assert done(seen(ALONE, node(2, 10), node(3)), RECOVERED) == ["Stop db1"]
    assert done(seen(ALONE, silent=[2, 3]), RECOVERED, accept_data_loss="on call")[-1] == "Distrust db1"


def test_a_group_without_metadata_starts_when_all_its_seeds_were_read():
    assert "Bootstrap db1" in done(seen(*(fresh(n, carries={"@group": "0"}) for n in ALL)))


def test_member_without_synced_commits_is_reported_and_voids_the_proof():
    lax = {"sync_binlog": "0"}
    running = seen(*WHOLE[:2], node(3, view=ALL, carries=lax, filters=FILTERED))
    assert status.judge(running).reasons == [
        "db3: it has sync_binlog=0 (must be 1), binlog_ignore_db=cache (must be no filter)"
    ]
    choice = decide(seen(node(1), node(2), node(3, carries=lax)), DesiredState(RECOVERED), GROUP).recovery
    assert not choice.proven and choice.as_result()["unsynced"] == {"db3": "sync_binlog=0"}


def test_binlog_filter_does_not_block_a_registered_member_from_rejoining():
    assert "Join db3" in done(seen(*TWO, node(3, filters=FILTERED)), RECOVERED)


def test_member_removed_while_unreachable_rejoins_only_by_clone():
    assert done(seen(*TWO), remove=frozenset({"db3"}))[-2:] == ["Distrust db1", "Unregister db1"]
    assert "Distrust db1" not in done(seen(*WHOLE), remove=frozenset({"db3"}))

    def later(locked):
        accounts = Accounts({**TWO[0].accounts.locked, "mysql_innodb_cluster_3": locked})
        return seen(*(dataclasses.replace(each, metadata=without_db3(), accounts=accounts) for each in TWO), node(3))

    assert done(later(True)) == {"errant_transactions"}
    assert "Clone db3" in done(later(True), expendable=frozenset({"db3"}))
    assert "Join db3" in done(later(False)) and "Clone db3" not in done(later(False))


def test_the_recovery_password_is_tried_before_writes_stop():
    found = done(seen(fresh(1), fresh(2)))
    assert {"ProbeLogin db1", "ProbeLogin db2"} <= set(found[: found.index("Close db1")])
    with pytest.raises(HaError, match="longer than the 32 bytes"):
        run.converge(Cluster("ledger", (), None), DesiredState(), ExecutionOptions("ä" * 17))


def test_read_only_primary_is_not_waited_for_in_multi_primary_mode():
    view = tuple(dataclasses.replace(each, primary=True) for each in WHOLE[0].view)
    nodes = (changed(dataclasses.replace(each, view=view), super_read_only=each is WHOLE[0]) for each in WHOLE)
    assert done(seen(*nodes), RECOVERED) == []


@pytest.mark.parametrize(
    ("states", "primaries", "expected"),
    [
        (("ENABLED", "REPLICA_SIDE_DISABLED"), 1, ""),
        (("ENABLED", "ENABLED"), 1, ""),
        (("REPLICA_SIDE_DISABLED", "DISABLED"), 1, ""),
        (("REPLICA_SIDE_DISABLED", "ENABLED"), 1, "do not run: bank.fees"),
        (("SLAVESIDE_DISABLED", "SLAVESIDE_DISABLED"), 1, "do not run: bank.fees"),
        (("REPLICA_SIDE_DISABLED", "ENABLED"), 2, ""),
        (("ENABLED", "ENABLED"), 2, "run on each: bank.fees"),
    ],
)
def test_the_status_names_events_that_run_nowhere_or_twice(states, primaries, expected):
    view = tuple(dataclasses.replace(each, primary=n < primaries) for n, each in enumerate(TWO[0].view))
    nodes = [dataclasses.replace(n, view=view, events={"bank.fees": s}) for n, s in zip(TWO, states, strict=True)]
    found = [each for each in status.judge(seen(*nodes)).reasons if "events" in each]
    assert [each.endswith(expected) for each in found] == [True] * bool(expected)


def test_distrusted_member_is_never_the_seed():
    marked = [node(n, metadata=metadata(db3=upto(5))) for n in (1, 2)]
    found = done(seen(*marked, node(3, 50)), RECOVERED)
    assert "Bootstrap db1" in found and "Join db3" not in found
    assert "Bootstrap db1" in done(seen(*marked, silent=[3]), RECOVERED)


@given(st.lists(st.tuples(st.sampled_from("179"), st.integers(1, 12)), min_size=1, max_size=9))
def test_multi_primary_auto_increment_offsets_are_unique_and_kept(had):
    names = ("auto_increment_increment", "auto_increment_offset")
    nodes = [node(n, variables=dict(zip(names, map(str, each), strict=True))) for n, each in enumerate(had)]
    found = settings.auto_increment(nodes, len(nodes), "multi_primary")
    (step,) = {int(each[names[0]]) for each in found.values()}
    assert len({int(each[names[1]]) % step for each in found.values()}) == len(nodes)
    again = [node(n, variables=found[f"db{n}"]) for n in reversed(range(len(had)))]
    assert settings.auto_increment(again, len(nodes), "multi_primary") == found


@pytest.mark.parametrize(("sees_columns", "named"), [(True, ("a.unreal",)), (False, ())])
def test_unique_key_counts_unless_its_visible_columns_disqualify_it(sees_columns, named):
    def query(sql, within):
        found = [] if sql.endswith("'PRIMARY'") or "REFERENTIAL" in sql else ["a.keyed", "a.unreal"]
        if "information_schema.COLUMNS" in sql:
            found = [] if not sees_columns else ["a.keyed"] if "'PRI'" in sql else found
        return [{"name": name, "engine": "InnoDB"} for name in found]

    session = types.SimpleNamespace(query=query, execute=lambda sql, within: None)
    assert read.with_tables(session, node(1)).tables.without_key == named


def test_settings_are_normalized():
    expected = {"Group-Replication-Start-On-Boot": False, "transaction_size_limit": "1g", "consistency": "after"}
    assert settings.normalize(expected) == {
        "start_on_boot": "OFF",
        "transaction_size_limit": str(1 << 30),
        "consistency": "AFTER",
    }
    numbers = settings.normalize({"start_on_boot": 0, "autorejoin_tries": "01"})
    assert numbers == {"start_on_boot": "OFF", "autorejoin_tries": "1"}
    assert not list(settings.invalid_values({**settings.DEFAULTS, **settings.normalize(expected)}))


@pytest.mark.parametrize(
    ("snapshot", "state", "later"),
    [
        (seen(*WHOLE), "OK", "well"),
        (seen(*WHOLE, silent=[4]), "OK_PARTIAL", "notice"),
        (seen(*TWO, silent=[3]), "OK_NO_TOLERANCE_PARTIAL", "notice"),
        (seen(ALONE, silent=[2, 3]), "NO_QUORUM", "person"),
        (seen(node(1), node(2), node(3)), "OFFLINE", "person"),
        (seen(silent=ALL), "UNREACHABLE", "person"),
        (SPLIT, "SPLIT_BRAIN", "person"),
    ],
)
def test_manager_reports_the_shell_status_and_alerts_only_if_it_persists(snapshot, state, later):
    assert status.as_shell(status.judge(snapshot))["defaultReplicaSet"]["status"] == state
    config = ClusterConfig("ledger", snapshot.members, None, None)
    first = groups.entry(config, snapshot, {}, 1000.0)
    assert severity.assess("ledger", first, 1000.0).level != "person"
    expected = {"manager": {"now": 2000.0}, "clusters": {"ledger": groups.entry(config, snapshot, first, 2000.0)}}
    assert severity.rows(expected, 2000.0)[0].assessment.level == later
    assert state in page.overview(expected, [], 2000.0) and state in terminal.status(expected, terminal.Styler())
    assert f'needs_person{{cluster="ledger"}} {int(later == "person")}' in metrics.render(expected, [], 2000.0)


SIDECAR = router.Sidecar("shop", "/srv/shop", "mysqlrouter", "app1")
ROUTED = router.Cluster("ledger", GROUP, "db1:3306", ("db1:3306", "db2:3306"), (9, 7, 4), {}, registered=True)


def test_a_router_is_refused_with_all_reasons():
    assert not list(router.objections(SIDECAR, (9, 7, 1), ROUTED, "ledger"))
    far = dataclasses.replace(ROUTED, unreached={"db2:3306": "unknown name"}, administers=True)
    found = router.objections(dataclasses.replace(SIDECAR, bind_address="0.0.0.0"), (8, 4, 2), far, "other")
    assert [each.code for each in found] == [
        "member_of_another_cluster",
        "router_too_old",
        "member_not_reached",
        "router_account_too_strong",
        "router_not_local",
    ]


def test_a_router_is_not_bootstrapped_again_for_new_members():
    assert not router.why_bootstrap("a", "a", ROUTED, ["db1:3306", "gone:3306"])
    assert router.why_bootstrap("a", "a", ROUTED, ["gone:3306"]) and router.why_bootstrap(
        "a", "b", ROUTED, ["db1:3306"]
    )
    assert router.why_bootstrap("a", "a", dataclasses.replace(ROUTED, registered=False), ["db1:3306"])


def test_offline_status_names_the_members_whose_state_is_unknown():
    assert "The state of db1 is unknown" in status.judge(seen(node(2), node(3), silent=[1])).text
    assert "unknown" not in status.judge(seen(*map(node, ALL))).text
