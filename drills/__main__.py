"""Command line of ``python -m drills``. See --help and README.md."""

from __future__ import annotations

import argparse
import random
import signal
import sys
from collections.abc import Collection, Sequence

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError

from drills import alerts, forgetful, matrix, routed, soak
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
from drills.lifecycle import journey
from drills.lifecycle import run as lifecycle
from drills.operations import run as operations
from drills.overload import run as overload
from drills.power import mutants as power_mutants
from drills.power import run as power
from drills.read_replicas import run as read_replicas
from drills.reconcile import run as reconcile
from drills.reconcile.cases import CASES, Options
from drills.reconcile.mutants import MUTANTS
from drills.scenarios import BY_NAME, GATE, SCENARIOS
from drills.steps import MANAGER, PROCEDURE
from drills.two_phase import mutants
from drills.two_phase import run as two_phase
from drills.unattended import run as unattended
from drills.withdrawal import run as withdrawal
from drills.withdrawal.incident import CASES as WITHDRAWAL_CASES
from drills.witness import run as witness
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.hosts import Hosts
from harness.progress import log_progress
from harness.sysbench import WORKLOADS
from lab.errors import LabError


def parser() -> argparse.ArgumentParser:
    top = argparse.ArgumentParser(prog="python -m drills", description="Inject faults and verify the outcome.")
    commands = top.add_subparsers(dest="command", required=True, metavar="COMMAND")

    def add(
        name: str,
        description: str,
        cases: Collection[str] = (),
        mutant_names: Collection[str] | None = None,
        *,
        seed: bool = False,
        default_cases: str = "all",
    ) -> argparse.ArgumentParser:
        command = commands.add_parser(name, help=description)
        if cases:
            default = f"default: {default_cases} of {', '.join(cases)}"
            command.add_argument("cases", nargs="*", metavar="CASE", help=default)
            command.set_defaults(known_cases=cases)
        if mutant_names is not None:
            must_fail = "inject a defect: the drill must fail"
            command.add_argument("--mutant", choices=list(mutant_names), default="", help=must_fail)
        if seed:
            command.add_argument("--seed", type=int, help="default: random, printed")
        return command

    matrix_parser = add("matrix", "run the scenarios of the fault matrix", seed=True)
    matrix_parser.add_argument("names", nargs="*", metavar="SCENARIO", help="scenarios to run (default: all)")
    matrix_parser.add_argument("--gate", action="store_true", help=f"run only the {len(GATE)} release gate scenarios")
    matrix_parser.add_argument("--load", choices=WORKLOADS, default="", help="add full load from sysbench")
    matrix_parser.add_argument("--run-seed", type=int, help="replay one run of one scenario")
    _add_count(matrix_parser, "--repeat", 1, "runs per scenario")
    _add_count(matrix_parser, "--megabytes", MEGABYTES, "size of a large transaction")
    soak_parser = add("soak", "inject random faults until the time limit or the first violation", seed=True)
    soak_parser.add_argument("--minutes", type=float, default=30.0, help="default 30")
    soak_parser.add_argument("--round-seed", type=int, help="replay one round")
    for command in (matrix_parser, soak_parser):
        command.add_argument(
            "--driver", choices=("", MANAGER, PROCEDURE), default="", help="default: manager if it runs"
        )
    command = add(
        "two_phase_commit", "kill -9 mysqld, then compare its rows with a binlog replay", (), mutants.NAMES, seed=True
    )
    command.add_argument("--round-seed", type=int, help="replay one round, on a new server")
    _add_count(command, "--rounds", two_phase.ROUNDS, "rounds")
    for name, drill in comeback.DRILLS.items():
        command = add(name, drill.description.partition(":")[0], drill.cases, drill.mutants)
        _add_count(command, "--commits", COMMITS, "waiting commits in the case 'thousands'")
    command = add(
        reconcile.NAME, "plant differences under load and verify that the consistency check finds them", CASES, MUTANTS
    )
    command.add_argument(
        "--minutes", type=float, default=Options.minutes, help="duration of the case 'delayed' (default 60)"
    )
    _add_count(command, "--delay", Options.delay, "replication delay of the case 'delayed', in seconds")
    _add_count(command, "--rounds", Options.rounds, "rounds of the case 'clean'")
    for name, backup_drill in backup.DRILLS.items():
        command = add(name, backup_drill.description, backup_drill.cases, backup_drill.mutants, seed=True)
        _add_count(command, "--rounds", backup.CUTS, "connection interruptions")
    for name, (description, rounds) in disaster.DRILLS.items():
        add(name, description, rounds, disaster.mutants_of(name), seed=True, default_cases="first")
    for name, (description, rounds) in lifecycle.DRILLS.items():
        add(name, description, rounds, seed=True, default_cases="first")
    add(journey.NAME, journey.DESCRIPTION)
    for name, (description, events) in unattended.DRILLS.items():
        if name in unattended.ALONE:
            add(name, events[name].description)
        else:
            add(name, description, events)
    for name, (description, cases) in group.DRILLS.items():
        add(name, description, cases, group.MUTANTS.get(name, ()))
    add(forgetful.NAME, forgetful.DESCRIPTION, forgetful.CASES, forgetful.MUTANTS)
    for name, (description, overload_cases) in overload.DRILLS.items():
        add(name, description, overload_cases, overload.mutants_of(name))
    for name, operation in operations.DRILLS.items():
        add(name, operation.description, operation.cases, operation.mutants)
    add(month.NAME, month.DESCRIPTION, month.EVENTS, month.MUTANTS)
    for name, broken in routed.DRILLS.items():
        add(name, BY_NAME[name].description, (), broken, seed=True)
    for name, distance_drill in distance.DRILLS.items():
        add(name, distance_drill.description, distance_drill.cases, distance_mutants.of(name))
    add(read_replicas.NAME, read_replicas.DESCRIPTION, (), read_replicas.MUTANTS)
    for name, witness_drill in witness.DRILLS.items():
        command = add(name, witness_drill.description, witness_drill.layouts, witness_drill.mutants, seed=True)
        _add_count(command, "--rounds", witness.CUTS, "power cuts in witness_torn")
    add(withdrawal.NAME, withdrawal.DESCRIPTION, WITHDRAWAL_CASES, withdrawal.MUTANTS)
    command = add(power.NAME, power.DESCRIPTION, power.CASES, power_mutants.MUTANTS, seed=True, default_cases="first")
    _add_count(command, "--rounds", power.ROUNDS, "rounds")
    add(balancer.NAME, balancer.DESCRIPTION, BALANCER_CASES, BALANCER_MUTANTS)
    add(alerts.NAME, alerts.DESCRIPTION)
    add("list", "list the scenarios of the fault matrix")
    return top


def _add_count(command: argparse.ArgumentParser, option: str, default: int, meaning: str) -> None:
    def count(text: str) -> int:
        if int(text) < 1:
            command.error(f"{option} must be at least 1")
        return int(text)

    command.add_argument(option, type=count, default=default, metavar="N", help=f"{meaning} (default {default})")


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
        if options.run_seed is not None and len(options.names) != 1:
            top.error("--run-seed requires exactly one scenario name")
    unknown = [name for name in getattr(options, "cases", ()) if name not in options.known_cases]
    if unknown:
        top.error(f"unknown case {', '.join(unknown)}")
    asked = getattr(options, "seed", None)
    seed = random.SystemRandom().randrange(1 << 32) if asked is None else asked
    # Clean up on SIGTERM as on Ctrl-C.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        if options.command == "two_phase_commit":
            return two_phase.run(Hosts(), options.rounds, seed, round_seed=options.round_seed, mutant=options.mutant)
        if options.command == power.NAME:
            return power.run(options.cases, options.rounds, seed, options.mutant)
        if options.command == month.NAME:
            return month.run(options.cases, options.mutant)
        if options.command in group.DRILLS:
            return group.run(options.command, options.cases, options.mutant)
        if options.command in disaster.DRILLS:
            return disaster.run(options.command, options.cases, seed, options.mutant)
        if options.command in lifecycle.DRILLS:
            return lifecycle.run(options.command, options.cases, seed)
        if options.command == journey.NAME:
            return journey.run(lifecycle.TITLES)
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
        if options.command == forgetful.NAME:
            return forgetful.run(cluster, options.cases, options.mutant)
        if options.command in operations.DRILLS:
            return operations.run(cluster, options.command, options.cases, options.mutant)
        if options.command in overload.DRILLS:
            return overload.run(cluster, options.command, options.cases, options.mutant)
        if options.command == withdrawal.NAME:
            return withdrawal.run(cluster, options.cases, options.mutant)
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
            cluster, chosen, options.repeat, seed, options.driver, options.run_seed, options.megabytes, options.load
        )
    except (HarnessError, DrillError, HaError, LabError) as error:
        log_progress(f"{type(error).__name__}: {error}")
        return 1
    except KeyboardInterrupt:
        log_progress("interrupted; the faults are healed, and the next session repairs the cluster")
        return 130


if __name__ == "__main__":
    sys.exit(main())
