"""Command line of ``python -m drills``. See --help and README.md."""

from __future__ import annotations

import argparse
import random
import signal
import sys
from collections.abc import Sequence

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError

from drills import alerts, matrix, routed, soak
from drills.backup import run as backup
from drills.balancer import run as balancer
from drills.balancer.cases import CASES as BALANCER_CASES
from drills.balancer.cases import MUTANTS as BALANCER_MUTANTS
from drills.comeback import run as comeback
from drills.comeback.rewind import COMMITS
from drills.disaster import run as disaster
from drills.distance import mutants as distance_mutants
from drills.distance import run as distance
from drills.errors import DrillError
from drills.group import month
from drills.group import run as group
from drills.large import MEGABYTES
from drills.lifecycle import run as lifecycle
from drills.read_replicas import run as read_replicas
from drills.reconcile import run as reconcile
from drills.reconcile.cases import CASES, Options
from drills.reconcile.mutants import MUTANTS
from drills.scenarios import BY_NAME, GATE, SCENARIOS
from drills.steps import MANAGER, PROCEDURE
from drills.two_phase import mutants
from drills.two_phase import run as two_phase
from drills.unattended import run as unattended
from drills.witness import run as witness
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.hosts import Hosts
from harness.progress import log_progress
from lab.errors import LabError


def parser() -> argparse.ArgumentParser:
    top = argparse.ArgumentParser(prog="python -m drills", description="Inject faults and verify the outcome.")
    commands = top.add_subparsers(dest="command", required=True, metavar="COMMAND")
    matrix_parser = commands.add_parser("matrix", help="run the scenarios of the fault matrix")
    matrix_parser.add_argument("names", nargs="*", metavar="SCENARIO", help="scenarios to run (default: all)")
    matrix_parser.add_argument("--gate", action="store_true", help=f"run only the {len(GATE)} release gate scenarios")
    matrix_parser.add_argument("--repeat", type=int, default=1, metavar="N", help="runs per scenario (default 1)")
    matrix_parser.add_argument("--run-seed", type=int, help="replay one run of one scenario")
    matrix_parser.add_argument(
        "--megabytes", type=int, default=MEGABYTES, help=f"size of a large transaction (default {MEGABYTES})"
    )
    soak_parser = commands.add_parser("soak", help="inject random faults until the time limit or the first violation")
    soak_parser.add_argument("--minutes", type=float, default=30.0, help="default 30")
    soak_parser.add_argument("--round-seed", type=int, help="replay one round")
    two_phase_parser = commands.add_parser(
        "two_phase_commit", help="kill -9 mysqld, then compare its rows with a binlog replay"
    )
    two_phase_parser.add_argument("--rounds", type=int, default=two_phase.ROUNDS, help=f"default {two_phase.ROUNDS}")
    two_phase_parser.add_argument("--round-seed", type=int, help="replay one round, on a new server")
    two_phase_parser.add_argument(
        "--mutant", choices=mutants.NAMES, default="", help="inject a defect: the drill must fail"
    )
    two_phase_parser.add_argument("--seed", type=int, help="session seed (default: random, printed)")
    for name, drill in comeback.DRILLS.items():
        rejoin_parser = commands.add_parser(name, help=drill.description.partition(":")[0])
        rejoin_parser.add_argument("cases", nargs="*", metavar="CASE", help=f"default: all of {', '.join(drill.cases)}")
        rejoin_parser.add_argument(
            "--commits", type=int, default=COMMITS, help=f"waiting commits in the case 'thousands' (default {COMMITS})"
        )
        rejoin_parser.add_argument(
            "--mutant", choices=drill.mutants, default="", help="inject a defect: the drill must fail"
        )
    reconcile_parser = commands.add_parser(
        reconcile.NAME, help="plant differences under load and verify that the consistency check finds them"
    )
    reconcile_parser.add_argument("cases", nargs="*", metavar="CASE", help=f"default: all of {', '.join(CASES)}")
    reconcile_parser.add_argument(
        "--delay",
        type=int,
        default=Options.delay,
        help="replication delay of the case 'delayed', in seconds (default 30)",
    )
    reconcile_parser.add_argument(
        "--minutes", type=float, default=Options.minutes, help="duration of the case 'delayed' (default 60)"
    )
    reconcile_parser.add_argument(
        "--rounds", type=int, default=Options.rounds, help="rounds of the case 'clean' (default 20)"
    )
    reconcile_parser.add_argument(
        "--mutant", choices=list(MUTANTS), default="", help="inject a defect: its case must fail"
    )
    for name, backup_drill in backup.DRILLS.items():
        backup_parser = commands.add_parser(name, help=backup_drill.description)
        backup_parser.add_argument(
            "cases", nargs="*", metavar="CASE", help=f"default: all of {', '.join(backup_drill.cases)}"
        )
        backup_parser.add_argument(
            "--rounds", type=int, default=backup.CUTS, help=f"connection interruptions (default {backup.CUTS})"
        )
        backup_parser.add_argument("--seed", type=int, help="default: random, printed")
        backup_parser.add_argument(
            "--mutant", choices=list(backup_drill.mutants), default="", help="inject a defect: the drill must fail"
        )
    for name, (description, rounds) in disaster.DRILLS.items():
        disaster_parser = commands.add_parser(name, help=description)
        disaster_parser.add_argument("cases", nargs="*", metavar="CASE", help=f"default: first of {', '.join(rounds)}")
        disaster_parser.add_argument("--seed", type=int, help="default: random, printed")
        disaster_parser.add_argument(
            "--mutant", choices=disaster.mutants_of(name), default="", help="inject a defect: the drill must fail"
        )
    for name, (description, _cases) in lifecycle.DRILLS.items():
        commands.add_parser(name, help=description).add_argument("--seed", type=int, help="default: random, printed")
    for name, (description, events) in unattended.DRILLS.items():
        if name in unattended.ALONE:
            commands.add_parser(name, help=events[name].description)
            continue
        unattended_parser = commands.add_parser(name, help=description)
        unattended_parser.add_argument("cases", nargs="*", metavar="CASE", help=f"default: all of {', '.join(events)}")
    for name, (description, cases) in group.DRILLS.items():
        group_parser = commands.add_parser(name, help=description)
        group_parser.add_argument("cases", nargs="*", metavar="CASE", help=f"default: all of {', '.join(cases)}")
        group_parser.add_argument(
            "--mutant",
            choices=list(group.MUTANTS.get(name, ())),
            default="",
            help="inject a defect: the drill must fail",
        )
    month_parser = commands.add_parser(month.NAME, help=month.DESCRIPTION)
    month_parser.add_argument("cases", nargs="*", metavar="CASE", help=f"default: all of {', '.join(month.EVENTS)}")
    month_parser.add_argument(
        "--mutant", choices=list(month.MUTANTS), default="", help="inject a defect: the drill must fail"
    )
    for name, broken in routed.DRILLS.items():
        routed_parser = commands.add_parser(name, help=BY_NAME[name].description)
        routed_parser.add_argument("--seed", type=int, help="default: random, printed")
        routed_parser.add_argument(
            "--mutant", choices=list(broken), default="", help="inject a defect: the drill must fail"
        )
    for name, distance_drill in distance.DRILLS.items():
        distance_parser = commands.add_parser(name, help=distance_drill.description)
        distance_parser.add_argument(
            "cases", nargs="*", metavar="CASE", help=f"default: all of {', '.join(distance_drill.cases)}"
        )
        distance_parser.add_argument(
            "--mutant", choices=distance_mutants.of(name), default="", help="inject a defect: the drill must fail"
        )
    read_replicas_parser = commands.add_parser(read_replicas.NAME, help=read_replicas.DESCRIPTION)
    read_replicas_parser.add_argument(
        "--mutant", choices=list(read_replicas.MUTANTS), default="", help="inject a defect: the drill must fail"
    )
    for name, witness_drill in witness.DRILLS.items():
        witness_parser = commands.add_parser(name, help=witness_drill.description)
        witness_parser.add_argument(
            "cases", nargs="*", metavar="CASE", help=f"default: all of {', '.join(witness_drill.layouts)}"
        )
        witness_parser.add_argument(
            "--rounds", type=int, default=witness.CUTS, help=f"power cuts in witness_torn (default {witness.CUTS})"
        )
        witness_parser.add_argument("--seed", type=int, help="default: random, printed")
        witness_parser.add_argument(
            "--mutant", choices=witness_drill.mutants, default="", help="inject a defect: the drill must fail"
        )
    balanced = commands.add_parser(balancer.NAME, help=balancer.DESCRIPTION)
    balanced.add_argument("cases", nargs="*", metavar="CASE", help=f"default: all of {', '.join(BALANCER_CASES)}")
    balanced.add_argument(
        "--mutant", choices=list(BALANCER_MUTANTS), default="", help="inject a defect: the drill must fail"
    )
    for command in (matrix_parser, soak_parser):
        command.add_argument("--seed", type=int, help="session seed (default: random, printed)")
        command.add_argument(
            "--driver", choices=("", MANAGER, PROCEDURE), default="", help="default: manager if it runs"
        )
    commands.add_parser(alerts.NAME, help=alerts.DESCRIPTION)
    commands.add_parser("list", help="list the scenarios of the fault matrix")
    return top


def main(arguments: Sequence[str] | None = None) -> int:
    top = parser()
    options = top.parse_args(arguments)
    if options.command == "list":
        for scenario in SCENARIOS:
            print(
                f"{scenario.number:3} {scenario.name:34} {'gate' if scenario.gate else '    '} {scenario.description}"
            )
        return 0
    if options.command == "matrix":
        unknown = [name for name in options.names if name not in BY_NAME]
        if unknown:
            top.error(f"unknown scenario {', '.join(unknown)}; run: python -m drills list")
        if options.repeat < 1 or options.megabytes < 1:
            top.error("--repeat and --megabytes must be at least 1")
        if options.run_seed is not None and len(options.names) != 1:
            top.error("--run-seed requires exactly one scenario name")
    if options.command == "two_phase_commit" and options.rounds < 1:
        top.error("--rounds must be at least 1")
    if options.command in comeback.DRILLS:
        unknown = [name for name in options.cases if name not in comeback.DRILLS[options.command].cases]
        if unknown or options.commits < 1:
            top.error(f"unknown case {', '.join(unknown)}" if unknown else "--commits must be at least 1")
    if options.command in backup.DRILLS:
        unknown = [name for name in options.cases if name not in backup.DRILLS[options.command].cases]
        if unknown:
            top.error(f"unknown case {', '.join(unknown)}")
    if options.command in disaster.DRILLS:
        unknown = [name for name in options.cases if name not in disaster.DRILLS[options.command].cases]
        if unknown:
            top.error(f"unknown case {', '.join(unknown)}")
    if options.command in distance.DRILLS:
        unknown = [name for name in options.cases if name not in distance.DRILLS[options.command].cases]
        if unknown:
            top.error(f"unknown case {', '.join(unknown)}")
    if options.command in group.DRILLS:
        unknown = [name for name in options.cases if name not in group.DRILLS[options.command][1]]
        if unknown:
            top.error(f"unknown case {', '.join(unknown)}")
    if options.command in witness.DRILLS:
        unknown = [name for name in options.cases if name not in witness.DRILLS[options.command].layouts]
        if unknown or options.rounds < 1:
            top.error(f"unknown case {', '.join(unknown)}" if unknown else "--rounds must be at least 1")
    if options.command == month.NAME:
        unknown = [name for name in options.cases if name not in month.EVENTS]
        if unknown:
            top.error(f"unknown case {', '.join(unknown)}")
    if options.command == reconcile.NAME:
        unknown = [name for name in options.cases if name not in CASES]
        if unknown or options.rounds < 1 or options.delay < 1:
            top.error(f"unknown case {', '.join(unknown)}" if unknown else "--rounds and --delay must be at least 1")
    if options.command in unattended.DRILLS and options.command not in unattended.ALONE:
        unknown = [name for name in options.cases if name not in unattended.DRILLS[options.command][1]]
        if unknown:
            top.error(f"unknown case {', '.join(unknown)}")
    if options.command == balancer.NAME:
        unknown = [name for name in options.cases if name not in BALANCER_CASES]
        if unknown:
            top.error(f"unknown case {', '.join(unknown)}")
    asked = getattr(options, "seed", None)
    seed = random.SystemRandom().randrange(1 << 32) if asked is None else asked
    # Clean up on SIGTERM as on Ctrl-C.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        if options.command == "two_phase_commit":
            return two_phase.run(Hosts(), options.rounds, seed, round_seed=options.round_seed, mutant=options.mutant)
        if options.command == month.NAME:
            return month.run(options.cases, options.mutant)
        if options.command in group.DRILLS:
            return group.run(options.command, options.cases, options.mutant)
        if options.command in disaster.DRILLS:
            return disaster.run(options.command, options.cases, seed, options.mutant)
        if options.command in lifecycle.DRILLS:
            return lifecycle.run(options.command, seed)
        if options.command in distance.DRILLS:
            return distance.run(options.command, options.cases, options.mutant)
        cluster = Cluster.open()
        if options.command == read_replicas.NAME:
            return read_replicas.run(cluster, options.mutant)
        if options.command in witness.DRILLS:
            return witness.run(cluster, options.command, options.cases, options.rounds, seed, options.mutant)
        if options.command in comeback.DRILLS:
            return comeback.run(cluster, options.command, options.cases, commits=options.commits, mutant=options.mutant)
        if options.command in backup.DRILLS:
            return backup.run(cluster, options.command, options.cases, options.rounds, seed, options.mutant)
        if options.command == reconcile.NAME:
            wanted = Options(options.delay, options.minutes, options.rounds)
            return reconcile.run(cluster, options.cases, wanted, options.mutant)
        if options.command in unattended.ALONE:
            return unattended.run(cluster, [options.command], options.command)
        if options.command in unattended.DRILLS:
            return unattended.run(cluster, options.cases, options.command)
        if options.command in routed.DRILLS:
            return routed.run(cluster, options.command, seed, options.mutant)
        if options.command == balancer.NAME:
            return balancer.run(cluster, options.cases, options.mutant)
        if options.command == alerts.NAME:
            return alerts.run(cluster)
        if options.command == "soak":
            return soak.run(cluster, options.minutes, seed, options.driver, options.round_seed)
        chosen = [BY_NAME[name] for name in options.names] or list(GATE if options.gate else SCENARIOS)
        return matrix.run(
            cluster, chosen, options.repeat, seed, options.driver, options.run_seed, megabytes=options.megabytes
        )
    except (HarnessError, DrillError, HaError, LabError) as error:
        log_progress(f"{type(error).__name__}: {error}")
        return 1
    except KeyboardInterrupt:
        log_progress("interrupted; the faults are healed, and the next session repairs the cluster")
        return 130


if __name__ == "__main__":
    sys.exit(main())
