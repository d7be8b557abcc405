"""Run one of these drills on the semi-sync cluster, or with ``CASE=innodb_cluster`` on an InnoDB Cluster."""

from __future__ import annotations

import contextlib
import functools
import time
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from ansible_collections.lossless.mysql_ha.plugins.module_utils.housekeeping.integrity_report import UNIT

from drills.backup import undo
from drills.core.checks import trouble
from drills.core.drill import GROUP_CASE
from drills.core.rounds import Outcome, run_case, write_report
from drills.core.service_mutant import PLAYBOOKS, Mutant
from drills.damage import cases, false_reports, poison
from drills.damage.stage import HEALED_WITHIN, Stage, UnmetError
from drills.damage.topologies import Group, SemiSync, Topology
from drills.errors import RUN_ERRORS
from drills.group.judge import kept
from drills.incidents import cases as incidents
from drills.ledger import check_ledger
from harness import manager

Case = Callable[[Stage], None]


class Drill(NamedTuple):
    """A drill. The field ``drill`` of a mutant is the case that it must fail."""

    description: str
    in_both: Sequence[Case]
    only_semi_sync: Sequence[Case]
    mutants: Mapping[str, Mutant]

    @property
    def topologies(self) -> list[str]:
        """Return the cases that select another topology than semi-sync."""
        return [GROUP_CASE] if self.in_both else []

    @property
    def cases(self) -> dict[str, Case]:
        return {each.__name__: each for each in (*self.in_both, *self.only_semi_sync)}


DRILLS = {
    "damaged_member": Drill(
        "A damaged member is reported, avoided and rebuilt, and never overwrites a better copy",
        (
            cases.bad_page,
            cases.crashing_applier,
            cases.damaged_primary,
            cases.unreadable_file,
            cases.missing_file,
            cases.every_copy_damaged,
            cases.table_only_on_recipient,
            cases.compressed_binlogs,
            cases.differing_setting,
        ),
        (cases.reverted_primary,),
        {
            "believes_every_page": Mutant(
                "bad_page", "named", UNIT, "integrity/scan.py", "tablespaces.suspect(space, fault.page)", "pass"
            ),
        },
    ),
    "false_damage": Drill(
        f"No member is reported as damaged in {false_reports.MINUTES} minutes of full load, DDL, clones and crashes",
        (),
        (false_reports.full_load,),
        {},
    ),
    "poison_transaction": Drill(
        "A transaction stops every applier: it is applied row by row, or reported and repaired, or skipped",
        (poison.unappliable, poison.pitr_gap),
        (poison.hash_scan, poison.hash_scan_and_crash, poison.skipped, poison.two_skipped),
        {
            "stays_calm": Mutant(
                "unappliable",
                "critical",
                manager.UNIT,
                "manager/ui/severity.py",
                "= failed_candidates(cluster)",
                "= {}",
            ),
        },
    ),
    "repair": Drill(
        "The advice works, and the playbook repair ends each incident or asks for consent",
        (incidents.pairs, incidents.two_hosts_lost),
        (incidents.emptied_primary, incidents.duplicate_uuid, incidents.account_change, incidents.full_replica),
        {
            "no_way_out": Mutant(
                "two_hosts_lost", "advised", manager.UNIT, "advice/steps.py", "if other is None:", "if True:"
            ),
        },
    ),
    "undo": Drill(
        "A wrong UPDATE or DELETE is undone, and every later write is kept",
        (undo.wrong_update, undo.cascade),
        (undo.purged, undo.merge_in_one_run),
        {
            "overlooks_later_writes": Mutant(
                "wrong_update", "undone", PLAYBOOKS, "undo/plan.py", "if position > step.position)", "if position < 0)"
            ),
        },
    ),
}
TITLES = {
    "undone": "The rows are as they would be without the accident",
    "conflicts": "Conflicts are reported",
    "tidy": "No restored copy is forgotten",
    "advised": "The status has the next step",
    "blocked": "The fault has taken effect",
    "checked": "Check mode changes nothing",
    "repaired": "The playbook repair succeeds",
    "resumed": "Writes resume without an operator",
    "reported": "The status names what is wrong",
    "named": "The page check names the file and the page",
    "quiet": "No damage is reported",
    "critical": "The status is CRITICAL",
    "applied": "The transaction is applied exactly",
    "backup": "PITR is not claimed across the transaction, and a full backup starts",
    "unproven": "The promotion is not called proven",
    "no_reads": "A damaged replica serves no reads",
    "not_elected": "It is not elected",
    "moved": "Another member becomes the primary",
    "refusal": "The playbook refuses, and says why",
    "kept": "Nothing is lost or overwritten",
    "healed": "The cluster becomes whole again",
    "intact": "Every table can be read through its index",
    "round": "The round ran to completion",
}


def _round(topology: Topology, mutant: Mutant | None, seed: int, case: Case) -> Outcome:
    stage = Stage(topology, mutant, seed)
    try:
        stage.prepare()
        with contextlib.suppress(UnmetError), topology.writer() as writer:
            writer.wait_elsewhere("", 5, HEALED_WITHIN)
            case(stage)
            topology.await_whole()
            writer.wait_elsewhere("", len(writer.elsewhere("")) + 5, HEALED_WITHIN)
        if all(each["holds"] for each in stage.checks):
            stage.checks.append(kept(check_ledger(topology.cluster.access, stage.primary, writer)))
            stage.drop_tables()
    except RUN_ERRORS as error:
        stage.checks.append(trouble(f"{type(error).__name__}: {error}"))
    return stage.checks, {}


def run(name: str, asked: Sequence[str], mutant: str, seed: int = 0) -> int:
    """Run the drill and return the exit status: 0 if all checks pass."""
    drill, topology, began_at = DRILLS[name], Group() if GROUP_CASE in asked else SemiSync(), time.time()
    every, defect = drill.cases, drill.mutants.get(mutant)
    usual = [each.__name__ for each in drill.in_both] if GROUP_CASE in asked else list(every)
    names = [each for each in asked if each in every] or ([defect.drill] if defect else usual)
    version = topology.cluster.hosts.sql(topology.cluster.access.members[0].name, "SELECT VERSION()")
    play = functools.partial(_round, topology, defect, seed)
    rounds = [run_case(each, functools.partial(play, every[each]), TITLES, every[each].__doc__ or "") for each in names]
    about = {"scenario": name, "description": drill.description, "all_cases": usual, "mutant": mutant}
    return write_report(rounds, TITLES, server_version=version, began_at=began_at, **about)
