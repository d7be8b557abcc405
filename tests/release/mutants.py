# SPDX-License-Identifier: GPL-3.0-or-later
"""The test that runs each drill's mutants, and the files on which its result depends.

A mutant tests a drill, not the product. So its result stands until the drill, a checker or that test changes.
"""

from __future__ import annotations

import ast
import inspect
from collections.abc import Collection, Iterator, Mapping
from pathlib import Path

from drills import registry
from lab.config import CHECKOUT

GENERIC_TEST = "tests/system/test_mutants.py"
OWN_TESTS: Mapping[str, Collection[str]] = {
    "tests/system/test_disaster_recovery.py": registry.disaster.DRILLS,
    "tests/system/test_distance_drills.py": registry.distance.DRILLS,
    "tests/system/test_forgetful_replica.py": [registry.forgetful.NAME],
    "tests/system/test_operations_drills.py": registry.operations.DRILLS,
    "tests/system/test_overload_drills.py": registry.overload.DRILLS,
    "tests/system/test_proof_withdrawn.py": [registry.withdrawal.NAME],
    "tests/system/test_reconcile.py": [registry.reconcile.NAME],
    "tests/system/test_rejoin.py": registry.comeback.DRILLS,
    "tests/system/test_restores.py": ["point_in_time"],
    "tests/system/test_routed.py": registry.routed.DRILLS,
    "tests/system/test_two_phase_commit.py": ["two_phase_commit"],
    "tests/system/test_witness_drills.py": registry.witness.DRILLS,
}
"""These also name the check that each mutant must fail."""
WITHOUT_OWN_TEST = [
    each.name for each in registry.ALL if each.mutants and not any(each.name in own for own in OWN_TESTS.values())
]
_DRILLS = CHECKOUT / "drills"
_CHECKER = "roles/drill/files"


def inputs(test: str, drills: Collection[str]) -> tuple[str, ...]:
    """Return that test, the row checker, and the code of the drills with everything in drills/ that it imports."""
    named = [each for name in drills for each in inspect.getclosurevars(registry.DRILLS[name].run).globals.values()]
    modules = [Path(inspect.getfile(each)) for each in named if inspect.ismodule(each)]
    # A family's other files include programs that it starts, and never imports.
    pending = {file for each in modules for file in ([each] if each.parent == _DRILLS else each.parent.glob("*.py"))}
    found: set[Path] = set()
    while pending:
        found |= pending
        pending = {each for file in pending for each in _imported(file)} - found
    return (test, _CHECKER, *sorted(str(file.relative_to(CHECKOUT)) for file in found))


def _imported(file: Path) -> Iterator[Path]:
    for node in ast.parse(file.read_text()).body:
        if isinstance(node, ast.ImportFrom) and (node.module or "").startswith(_DRILLS.name):
            module = CHECKOUT.joinpath(*str(node.module).split("."))
            candidates = (module, *(module / each.name for each in node.names))
            yield from filter(Path.exists, (each.with_suffix(".py") for each in candidates))
