"""The standby city and the last server. ``safety.py`` checks the guarantees throughout."""

import contextlib
import dataclasses
import itertools
import tempfile

import pytest

from . import seams
from .deployment import Deployment
from .faults import Faults
from .operator_runs import Operator
from .scenario import Fault, as_witness, written
from .storage import Storage


def two_cities(places="Ax Ay Az Bx By Bz", k=1, witnesses=(), acknowledgement=""):
    scenario = written(places, k)
    members = [as_witness(m) if m.name in witnesses else m for m in scenario.members]
    members = tuple(dataclasses.replace(m, standby=m.city == "B") for m in members)
    return dataclasses.replace(scenario, members=members, acknowledgement=acknowledgement)


LAYOUTS = {
    "plain": two_cities(),
    "k=2": two_cities("Ax Ay Az Bx By Bz Ax Bx", 2),
    "witnesses": two_cities(witnesses=("db3", "db6")),
    "sidecars": two_cities(acknowledgement="witness"),
}
THREE = written("Ax Ay Az", 1)
EVERY_CHANGE = pytest.mark.parametrize("stride", [13, pytest.param(1, marks=pytest.mark.long)])


class Stage:
    def __init__(self, deployment):
        self.world, self.members, self.operator = deployment.world, deployment.scenario.members, Operator(deployment)
        self.safety, self.sleep, self.controls = self.world.safety, self.world.scheduler.sleep, deployment.controls
        self._faults = Faults(deployment, self.operator)

    def fault(self, kind, target, value=""):
        return getattr(self._faults, kind)(Fault(kind, target, value))

    def until(self, holds, seconds=120):
        for _turn in range(seconds * 4):
            if holds():
                return
            self.sleep(0.25)
        raise AssertionError(f"not within {seconds} s: {self.record}")

    def run(self, command, *arguments, killed_at=0):
        """Return the code of the run's error, "killed", or nothing."""
        changes, killed = itertools.count(1), []

        def count():
            if next(changes) == killed_at:
                killed.append(True)
                self.world.scheduler.at(self.world.scheduler.now, self.operator.kill)

        self.world.after_change = count
        getattr(self.operator, command)(*arguments)
        self.until(lambda: not self.operator.busy, 300)
        self.world.after_change = lambda: None
        return "killed" if killed else self.operator.error.code if self.operator.error else ""

    @property
    def record(self):
        return self.safety.primary.data.term

    def writes(self):
        count = len(self.safety.ledger)
        self.until(lambda: len(self.safety.ledger) > count + 3, 60)

    def is_whole_in(self, city):
        primary = self.safety.primary
        others = [self.world.servers[m.name] for m in self.members if m.name != primary.name]
        follow = all(s.channel and s.channel.dump and s.channel.source_uuid == primary.uuid for s in others)
        active = {m.name for m in self.members if m.city == city}
        counted = {m.name for m in self.record.members if m.acknowledges}
        acknowledging = {s.name for s in others if s.acknowledges} | {primary.name}
        return follow and primary.serves and self.record.k and counted == acknowledging == active

    def give_up(self, *names):
        """Rejoin these servers, and accept the loss that their refusals name."""
        for name in names:
            if self.run("rejoin", name) == "may_be_acknowledged":
                self.safety.loss_is_accepted = True
                self.run("rejoin", name, self.operator.error.evidence["gtids"])
                self.safety.loss_is_accepted = False
            assert not self.operator.error

    def unreported(self):
        return set(self.safety.lost) - {each for _name, each in self.safety.archived}


@contextlib.contextmanager
def running(scenario):
    with tempfile.TemporaryDirectory(prefix="simulation-") as directory:
        deployment = Deployment(scenario, directory)
        world = deployment.world
        with seams.applied(seams.replacements(world, Storage(world, deployment.databases), directory)):
            try:
                deployment.start()
                world.scheduler.sleep(2)
                yield Stage(deployment)
            except AssertionError as error:
                error.add_note("\n".join([str(each)[:250] for each in world.events if not each.detail][-25:]))
                raise
            finally:
                deployment.stop()


def lose_city(stage, how):
    """Lose city A with transactions that city B lacks."""
    cut = stage.fault("isolate", "db1", "city")
    stage.sleep(2)
    if how == "isolate":
        return cut
    back = stage.fault("power_off", "db1", "city")
    cut()
    return back


@pytest.mark.parametrize("layout", LAYOUTS)
def test_the_cities_exchange_roles_and_each_fails_over_by_itself(layout):
    with running(LAYOUTS[layout]) as stage:
        for city in "BA":
            assert stage.run("move_to", city) == ""
            stage.until(lambda city=city: stage.is_whole_in(city), 5)
            record = stage.record
            assert (stage.run("move_to", city), stage.run("site"), stage.record) == ("", "", record)
            back = stage.fault("power_off", stage.safety.primary.name, "host")
            stage.writes()
            back()
            stage.until(lambda city=city: stage.is_whole_in(city))
        assert (stage.record.proof, stage.record.term) == ("proven", 5)


@pytest.mark.extended
@EVERY_CHANGE
@pytest.mark.parametrize("then", ["nothing", "crash", "partition"])
def test_a_move_is_killed_and_repeated(stride, then):
    for change in itertools.count(3, stride if then == "nothing" else stride * 3):
        with running(two_cities()) as stage:
            if stage.run("move_to", "B", killed_at=change) != "killed":
                break
            if then != "nothing":
                end = stage.fault(
                    "power_off" if then == "crash" else "isolate", "db1", "host" if then == "crash" else "city"
                )
                stage.sleep(12)
                end()
                stage.sleep(45)
            assert stage.run("move_to", "B") == "", change
            stage.until(lambda stage=stage: stage.is_whole_in("B"), 30)
            stage.writes()
    assert change > 30


def test_commits_and_failovers_do_not_need_the_standby_and_it_is_never_promoted_by_itself():
    with running(two_cities()) as stage:
        back = stage.fault("power_off", "db4", "city")
        assert stage.run("move_to", "B") == "standby_not_ready"
        stage.fault("power_off", "db1", "host")
        stage.writes()
        back()
        stage.sleep(20)
        stage.fault("power_off", "db2", "city")
        stage.sleep(60)
        assert stage.record.term == 2


def test_a_standby_that_is_ahead_after_a_failover_repairs_itself_and_keeps_one_copy_meanwhile():
    with running(two_cities()) as stage:
        ends = [stage.fault("cut_link", "db1", name) for name in ("db2", "db3")]
        stage.until(lambda: stage.record.term == 2)
        for end in ends:
            end()
        stage.until(lambda: stage.is_whole_in("A"))
        assert {each.who.split()[-1] for each in stage.world.events if "the clone waits" in each.text} == {"db6"}


@pytest.mark.extended
@pytest.mark.parametrize("how", ["isolate", "power_off"])
@pytest.mark.parametrize("layout", LAYOUTS)
def test_the_lost_city_returns_and_reports_what_was_lost(layout, how):
    with running(LAYOUTS[layout]) as stage:
        back = lose_city(stage, how)
        assert stage.run("force", "B") == ""
        assert (stage.record.proof, stage.record.k) == ("unproven", LAYOUTS[layout].k)
        stage.writes()
        restart = stage.fault("power_off", stage.safety.primary.name, "host")
        stage.writes()
        assert stage.record.proof == "proven"
        restart()
        back()
        stage.sleep(60)
        assert stage.safety.lost
        assert not stage.unreported()
        stage.give_up(*(m.name for m in stage.members if m.city == "A" and not m.witness))
        stage.until(lambda: stage.is_whole_in("B"))
        assert stage.run("move_to", "A") == ""
        stage.writes()


def test_a_city_that_failed_over_while_it_was_cut_off_still_yields():
    with running(two_cities()) as stage:
        back = lose_city(stage, "isolate")
        assert stage.run("force", "B") == ""
        for name in ("db2", "db3", "db2"):
            assert stage.run("switch_over", name) == ""
            stage.sleep(2)
        back()
        stage.sleep(60)
        assert [s.name for s in stage.world.servers.values() if s.serves] == ["db4"]
        assert not stage.unreported()


def test_a_forced_promotion_takes_what_a_surviving_witness_has():
    with running(two_cities("Ax Ay Cz Bx By Bz", 2, witnesses=("db3",))) as stage:
        for name in ("db4", "db5", "db6"):
            stage.fault("cut_link", "db1", name)
        stage.sleep(5)
        stage.fault("power_off", "db1", "city")
        assert stage.run("force", "B") == ""
        stage.writes()
        assert not stage.safety.lost


def test_a_forced_promotion_is_refused_before_any_change():
    with running(two_cities()) as stage:
        assert stage.run("force", "B", killed_at=1) == "primary_alive"
        assert stage.run("force", "A", killed_at=1) == "not_the_standby_city"
        assert stage.run("force", "B", "", "yes", killed_at=1) == "decided_by_nobody"
        for name in ("db1", "db2"):
            assert stage.run("force", "A", name, killed_at=1) == "primary_alive"
        stage.fault("cut_link", "db1", "control-B")
        assert stage.run("force", "B", killed_at=1) == "primary_alive_elsewhere"
        for control in stage.controls.values():
            control.stop()
        stage.fault("power_off", "db1", "host")
        assert stage.run("force", "B", killed_at=1) == "failover_possible"


def leave_only(stage, survivor, how="power_off"):
    return [stage.fault(how, m.name, "host") for m in stage.members if m.name != survivor]


@EVERY_CHANGE
@pytest.mark.parametrize("survivor", ["", "db1", "db2"])
def test_a_forced_promotion_is_killed_and_repeated(survivor, stride):
    for change in itertools.count(1, stride):
        with running(THREE if survivor else two_cities()) as stage:
            leave_only(stage, survivor) if survivor else lose_city(stage, "power_off")
            first = stage.run("force", "A" if survivor else "B", survivor, killed_at=change)
            assert stage.run("force", "A" if survivor else "B", survivor) == "", change
            stage.writes()
            assert (stage.record.k, stage.record.n) == ((0, 0) if survivor else (1, 2))
            assert sum(bool(each.term and each.term.inherited) for each in stage.safety.primary.data.log) == 1
            if first != "killed":
                break
    assert change > 5


@pytest.mark.parametrize("how", ["isolate", "power_off"])
@pytest.mark.parametrize("acknowledgement", ["", "witness"])
@pytest.mark.parametrize("survivor", ["db1", "db3"])
def test_semi_sync_returns_by_itself_to_the_last_server(survivor, acknowledgement, how):
    with running(dataclasses.replace(THREE, acknowledgement=acknowledgement)) as stage:
        first, second = leave_only(stage, survivor, how)
        stage.sleep(6)
        assert stage.run("force", "A", survivor) == ""
        stage.writes()
        stage.fault("crash", survivor)()
        stage.writes()
        assert (stage.run("site"), stage.record.k) == ("", 0)
        second()
        stage.until(lambda: stage.record.k == 1)
        first()
        stage.sleep(40)
        stage.give_up(*({"db1"} - {survivor}))
        stage.until(lambda: stage.is_whole_in("A"))
        stage.sleep(5)  # a cloned replica counts once its keeper has seen it catch up
        stage.fault("power_off", survivor, "host")
        stage.writes()
        assert stage.record.proof == "proven"


@pytest.mark.parametrize("delay", [0, 3600])
def test_a_read_replica_can_be_the_last_server(delay):
    four = written("Ax Ay Az Az", 1)
    last = dataclasses.replace(four.members[3], acknowledges=False, replication_delay=delay)
    with running(dataclasses.replace(four, members=(*four.members[:3], last))) as stage:
        stage.world.replicate()
        leave_only(stage, "db4")
        assert stage.run("force", "A", "db4") == ""
        stage.writes()
        assert not stage.safety.lost


def test_no_failover_is_proven_behind_the_last_server():
    with running(THREE) as stage:
        ends = leave_only(stage, "db1")
        stage.sleep(6)
        assert stage.run("force", "A", "db1") == ""
        stage.writes()
        back = stage.fault("power_off", "db1", "host")
        for end in ends:
            end()
        stage.sleep(40)
        assert stage.run("fail_over") == "term_superseded"
        assert stage.run("force", "A", "db2") == ""
        back()
        stage.sleep(60)
        assert [s.name for s in stage.world.servers.values() if s.serves] == ["db2"]
        assert stage.safety.lost
        assert not stage.unreported()


@pytest.mark.parametrize("survivor", ["db1", "db2", "db5"])
def test_only_one_server_starts_again_after_all_went_down(survivor):
    with running(two_cities()) as stage:
        {m.name: stage.fault("power_off", m.name, "host") for m in stage.members}[survivor]()
        stage.sleep(40)
        assert stage.run("force", "B", survivor) == ""
        stage.writes()


def test_of_two_servers_that_were_both_forced_one_yields():
    with running(two_cities()) as stage:
        back = stage.fault("isolate", "db1", "city")
        for name in ("db2", "db3"):
            stage.fault("power_off", name, "host")
        assert (stage.run("force", "A", "db1"), stage.run("force", "B")) == ("", "")
        back()
        stage.sleep(60)
        assert [s.name for s in stage.world.servers.values() if s.serves] == ["db4"]
        assert not stage.unreported()


def test_a_city_that_is_lost_for_good_leaves_the_inventory():
    with running(two_cities()) as stage:
        lose_city(stage, "power_off")
        assert stage.run("force", "B") == ""
        stage.operator.use_control_host("control-B")
        assert stage.run("site") == ""
        stage.members = tuple(dataclasses.replace(m, standby=False) for m in stage.members if m.city == "B")
        assert stage.run("change_inventory", stage.members, 1) == ""
        assert stage.is_whole_in("B")
        assert not stage.record.standbys


@pytest.mark.parametrize("down", ["db3", "db4"])
def test_a_server_that_is_out_during_a_move_gets_its_new_role(down):
    with running(two_cities()) as stage:
        back = stage.fault("power_off", down, "host")
        assert (stage.run("operate", "take_out", down), stage.run("move_to", "B")) == ("", "")
        back()
        stage.sleep(45)
        assert stage.run("operate", "bring_back", down) == ""
        stage.until(lambda: stage.is_whole_in("B"))


def test_a_refused_switchover_undoes_the_move():
    with running(two_cities()) as stage:
        stage.world.servers["db4"].apply_lag = 1000
        assert stage.run("move_to", "B") == "target_behind"
        assert stage.is_whole_in("A")


@EVERY_CHANGE
@pytest.mark.parametrize("then", ["the new primary is lost", "the city returns"])
def test_a_second_event_during_a_forced_promotion_leaves_a_way_on(then, stride):
    for change in itertools.count(1, stride):
        with running(two_cities()) as stage:
            back = lose_city(stage, "isolate")
            if stage.run("force", "B", killed_at=change) != "killed":
                break
            back() if then == "the city returns" else stage.fault("power_off", "db4", "host")
            stage.sleep(30)
            assert stage.run("force", "B") in ("", "primary_alive", "not_the_standby_city"), change
            stage.writes()
