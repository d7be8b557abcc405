"""Command line of ``python -m drills``. See --help and README.md."""

from __future__ import annotations

import argparse
import difflib
import os
import random
import signal
import subprocess
import sys
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from drills.core.drill import Drill, Options
from drills.errors import RUN_ERRORS
from drills.paths import REPORTS
from drills.registry import DRILLS, MATRIX, SOAK
from drills.scenarios import BY_NAME, SCENARIOS
from drills.steps import MANAGER, PROCEDURE
from harness.progress import log_progress
from harness.sysbench import WORKLOADS
from lab import verdict
from lab.config import CHECKOUT


def count(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def parser() -> argparse.ArgumentParser:
    top = argparse.ArgumentParser(
        "python -m drills",
        description="Inject faults and verify the outcome.",
        allow_abbrev=False,
        argument_default=argparse.SUPPRESS,
    )
    top.add_argument("name", metavar="DRILL", help="'list' shows all; 'list DRILL' its cases, mutants and options")
    top.add_argument("cases", nargs="*", metavar="CASE", default=[])
    top.add_argument("--prepare", action="store_true", help="select, start and deploy the drill's lab, as make does")
    top.add_argument("--mutant", help="inject a defect: the drill must fail")
    top.add_argument("--seed", type=int, help="default: random, printed")
    top.add_argument("--run-seed", type=int, help="replay one run of one matrix scenario")
    top.add_argument("--round-seed", type=int, help="replay one round")
    top.add_argument("--gate", action="store_true", help="run only the matrix scenarios of the release gate")
    top.add_argument("--driver", choices=("", MANAGER, PROCEDURE), help="default: manager if it runs")
    top.add_argument("--load", choices=WORKLOADS, help="add full load from sysbench")
    top.add_argument("--minutes", type=float, help="duration")
    top.add_argument("--rounds", type=count, help="rounds, power cuts or connection interruptions")
    top.add_argument("--repeat", type=count, help="runs of each matrix scenario")
    top.add_argument("--commits", type=count, help="waiting commits in the case 'thousands'")
    top.add_argument("--megabytes", type=count, help="size of a large transaction")
    top.add_argument("--delay", type=count, help="replication delay in seconds")
    return top


def _require(kind: str, names: Sequence[str], known: Collection[str], drill: str = "") -> None:
    for name in names:
        if name not in known:
            hint = "".join(f" Did you mean {each}?" for each in difflib.get_close_matches(name, known, 1))
            sys.stderr.write(f"Unknown {kind} {name}.{hint} See: make drill-list{drill and f' SCENARIO={drill}'}\n")
            raise SystemExit(2)


def select(arguments: argparse.Namespace) -> tuple[Drill, Options]:
    """Validate the command line. A name that only the fault matrix has selects that scenario."""
    given = {name: value for name, value in vars(arguments).items() if name != "prepare"}
    name, cases, mutant = given.pop("name"), given.pop("cases"), given.pop("mutant", "")
    _require("drill", [name], [*DRILLS, *BY_NAME])
    drill, cases = (DRILLS[name], cases) if name in DRILLS else (DRILLS[MATRIX], [name, *cases])
    _require("case", cases, drill.cases, drill.name)
    _require("mutant", mutant.split(), drill.mutants, drill.name)
    for option in sorted(given.keys() - drill.options.keys()):
        log_progress(f"{name} ignores {option.upper()}")
    if drill.name == MATRIX:
        if "run_seed" in given and len(cases) != 1:
            parser().error("--run-seed requires exactly one scenario name")
        layouts = {DRILLS[each].layout for each in cases if each in DRILLS} - {drill.layout}
        drill = replace(drill, layout=min(layouts, default=drill.layout))
    defaults = {option: value for option, value in drill.options.items() if value is not None}
    values = {"seed": random.SystemRandom().randrange(1 << 32), **defaults, **given}
    return drill, Options(drill.name, cases=cases, mutant=mutant, **values)


def listing(names: Sequence[str]) -> Iterator[str]:
    _require("drill", names, [*DRILLS, *BY_NAME])
    yield f"{'DRILL':34} {'LAB':12} {'NEEDS':8} DESCRIPTION"
    for drill in (DRILLS[name] for name in names or DRILLS if name in DRILLS):
        yield f"{drill.name:34} {drill.layout:12} {drill.needs:8} {drill.description}"
        if names:
            cases = [each + " (only if named)" * (each in drill.extra_cases) for each in drill.cases]
            options = [f"{name.upper()}={default or ''}" for name, default in drill.options.items()]
            for label, values in (("cases", cases), ("mutants", drill.mutants), ("options", options)):
                yield f"  {label}: {', '.join(values) or 'none'}"
    for each in SCENARIOS:
        if each.name in names or not names:
            yield f"{each.name:34} {f'matrix {each.number}' + ', gate' * each.gate:21} {each.description}"


def _prepare(drill: Drill, options: Options, argv: Sequence[str]) -> int:
    """Provide the drill's lab, and start again in its environment: the harness reads that when it is imported."""
    # The variables of the calling make are in the environment, and must not override the drill's.
    environment = {**drill.environment(os.environ, options.cases), "MAKEFLAGS": ""}
    make = ["make", "--no-print-directory", drill.prerequisite(options.cases)]
    again = [sys.executable, "-m", "drills", *(each for each in argv if each != "--prepare")]
    return subprocess.call(make, cwd=CHECKOUT, env=environment) or os.execve(sys.executable, again, environment)


def main(argv: Sequence[str]) -> int:
    arguments = parser().parse_intermixed_args(argv)
    if arguments.name == "list":
        print(*listing(arguments.cases), sep="\n")
        return 0
    drill, options = select(arguments)
    # Clean up on SIGTERM as on Ctrl-C.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        status = _prepare(drill, options, argv) if "prepare" in arguments else drill.run(options)
        if status:
            log_progress(f"{drill.name} failed")
        elif drill.name not in (MATRIX, SOAK):
            print(verdict.render(verdict.load(REPORTS / "report.json")))
        return status
    except RUN_ERRORS as error:
        log_progress(f"{type(error).__name__}: {error}")
        return 1
    except KeyboardInterrupt:
        log_progress("interrupted; the faults are healed, and the next drill repairs the cluster")
        return 130


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
