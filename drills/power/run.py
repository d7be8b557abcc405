"""Run the rounds of the drill power_loss, and write its report."""

from __future__ import annotations

import functools
import json
import random
import shutil
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from drills.core.checks import Check, check, passed
from drills.core.rounds import run_case, write_report
from drills.errors import DrillError
from drills.group.judge import kept
from drills.ledger import check_ledger
from drills.paths import REPORTS
from drills.power import cuts, deployment, judge
from drills.power.mutants import MUTANTS
from drills.power.stage import Site, Stage
from harness import access, witnesses
from harness.cluster import Cluster
from harness.hosts import Hosts
from harness.playbooks import Playbooks
from harness.progress import log_progress
from lab.faults import tails

NAME = "power_loss"
DESCRIPTION = "Hosts lose power and their unsynced writes under load; no commit is lost, and no operator is needed"
ROUNDS = 20
CASES = (*deployment.CASES, *{**cuts.SEMI_SYNC, **cuts.GROUP})
EXTRA_CASES = deployment.CASES[1:]
_CUTS = {deployment.GROUP: cuts.GROUP, deployment.MEMORY: cuts.CONTROL}
_Result = tuple[list[Check], dict[str, Any]]


def schedule(asked: Sequence[str], rounds: int, seed: int, mutant: str = "") -> tuple[str, list[tuple[str, str]]]:
    """Return the case, and the cut and the kind of tail of each round. A cut gets another kind each time. Pure.

    :raises DrillError: the names do not fit together.
    """
    case, *others = [name for name in asked if name in deployment.CASES] or [deployment.DISK]
    known = _CUTS.get(case, cuts.SEMI_SYNC)
    names = [MUTANTS[mutant].cut] if mutant else [name for name in asked if name != case] or list(known)
    if others or set(names) - set(known):
        raise DrillError(f"name one of {', '.join(deployment.CASES)}; the cuts of {case} are {', '.join(known)}")
    if case == deployment.MEMORY:
        return case, [(names[0], tails.LOST)]
    turns = (divmod(number, len(names)) for number in range(rounds))
    return case, [(names[index], tails.KINDS[(seed + turn + index) % len(tails.KINDS)]) for turn, index in turns]


def run(asked: Sequence[str], count: int, seed: int, mutant: str = "") -> int:
    """Run the drill and return the exit status: 0 if all checks pass."""
    case, planned = schedule(asked, count, seed, mutant)
    directory, known = REPORTS / NAME / case, _CUTS.get(case, cuts.SEMI_SYNC)
    shutil.rmtree(directory, ignore_errors=True)
    log_progress(f"{NAME}: {case}, seed {seed}")
    backups = any(known[name] is cuts.backup for name, _tail in planned)
    playbooks = deployment.ensure(case, directory, backups=backups)
    site = _open(case)
    version, began_at = site.hosts.sql(site.databases[0], "SELECT VERSION()"), time.time()
    deployment.record(site.hosts, case, intact=False)
    if mutant:
        MUTANTS[mutant].inject(site)
    rounds = []
    for number, (name, tail) in enumerate(planned, 1):
        label = f"{number:02}_{name}_{tail}"
        rng = random.Random(f"{seed}/{number}")
        work = functools.partial(_round, site, known[name], directory / label, tail, rng)
        rounds.append(run_case(label, work, judge.TITLES))
        if not passed(rounds[-1]):
            log_progress("the lab is left as it is, for inspection; the next run recreates it")
            break
    else:
        deployment.record(site.hosts, case, intact=case != deployment.MEMORY and not mutant)
        if backups:
            rounds.append(run_case("restore", functools.partial(_restore, playbooks), judge.TITLES))
    return write_report(
        rounds,
        judge.TITLES,
        scenario=NAME,
        description=DESCRIPTION,
        all_cases=[],
        settings={"seed": seed, "case": case},
        mutant=mutant,
        server_version=version,
        began_at=began_at,
    )


def _open(case: str) -> Site:
    cluster, group = Cluster(access.read(), Hosts()), case == deployment.GROUP
    site = Site(cluster if group else witnesses.acknowledging(cluster, case), group)
    site.until_whole()
    access.play("account.yml", bench_primary=site.servers.primary())
    return site


def _round(site: Site, cut: cuts.Cut, place: Path, tail: str, rng: random.Random) -> _Result:
    place.mkdir(parents=True)
    stage = Stage(site, place, tail, rng)
    with stage.writer:
        stage.write(rng.randint(100, 140))
        rows = _add_encrypted_row(stage)
        checks = list(cut(stage))
        if cut is cuts.primary_disk_lost or not all(each["holds"] for each in checks):
            return checks, _facts(stage)
        began = time.monotonic()
        stage.switch_on(*stage.everything)
        stage.write(20)
    site.until_whole()
    whole_after = time.monotonic() - began
    gaps = [f"the binlog archive has a gap before {each}" for each in site.archive_gaps()]
    checked = check_ledger(site.cluster.access, site.servers.primary(), stage.writer)
    counts = {name: int(site.hosts.sql(name, f"SELECT COUNT(*) FROM {cuts.SECRETS}")) for name in site.databases}
    facts = {**_facts(stage), **checked["counts"], "longest_pause_ms": checked["outage"]["largest_gap_ms"]}
    checks += [
        check("whole", gaps, f"after {whole_after:.0f} s, with {len(facts['damaged'])} damaged tails"),
        judge.group_proven(list(_proofs(stage))) if site.group else judge.proven(site.recoveries(stage.began_at)),
        kept(checked),
        judge.decrypted(counts, rows),
    ]
    return checks, facts


def _add_encrypted_row(stage: Stage) -> int:
    """Add a row to the encrypted table, and return how many it has."""
    create = f"CREATE TABLE IF NOT EXISTS {cuts.SECRETS} (id INT AUTO_INCREMENT PRIMARY KEY) ENCRYPTION = 'Y'"
    add = f"INSERT INTO {cuts.SECRETS} VALUES (); SELECT COUNT(*) FROM {cuts.SECRETS}"
    return int(stage.hosts.sql(stage.primary, f"{create}; {add}"))


def _facts(stage: Stage) -> dict[str, Any]:
    return {
        "skew_ms": round(1000 * max(each.skew for each in stage.outages), 1),
        "damaged": [str(path) for each in stage.outages for path in each.damaged],
    }


def _proofs(stage: Stage) -> Iterator[dict[str, Any]]:
    """Yield the proofs that the group services have journaled in this round."""
    for name in stage.site.databases:
        for journal in stage.site.path(name).glob(cuts.JOURNALS):
            records = map(json.loads, journal.read_text().split("\n")[:-1])
            yield from (each["proof"] for each in records if each["what"] == "recovery" and each["at"] > stage.began_at)


def _restore(playbooks: Playbooks) -> _Result:
    done = playbooks.attempt("restore_verification")
    return [check("restored", [f"see {done.log}"] if done.status else [], f"{done.seconds:.0f} s")], {}
