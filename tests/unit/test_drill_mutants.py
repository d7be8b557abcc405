# SPDX-License-Identifier: GPL-3.0-or-later
"""The drills' mutants still fit the code that they patch. Otherwise only a drill in the lab would notice a rename."""

from __future__ import annotations

import importlib
import inspect
import pkgutil
from typing import Any

import pytest

from drills.backup import broken, broken_restore
from drills.core import service_mutant
from drills.reconcile import mutants
from lab.config import CHECKOUT


def patches_of(drill: str, name: str) -> list[mutants.Patch]:
    """Return a mutant's patches without applying them."""
    if drill == "restore":
        mutant = broken_restore.MUTANTS[name]
        owner, _dot, attribute = f"{broken_restore._LIBRARY}.{mutant.name}".rpartition(".")
        return [(pkgutil.resolve_name(owner), attribute, mutant.instead)]
    if drill == "archiver":
        patcher = broken.MUTANTS[name]()
        return [(patcher.getter(), patcher.attribute, patcher.new)]
    return mutants.MUTANTS[name].patches()


def rejected_keywords(target: Any, replacement: Any) -> list[str]:
    """Return the target's keyword-only parameters that the replacement does not accept."""
    accepted = inspect.signature(replacement).parameters.values()
    if any(each.kind is each.VAR_KEYWORD for each in accepted):
        return []
    names = {each.name for each in accepted if each.kind in (each.KEYWORD_ONLY, each.POSITIONAL_OR_KEYWORD)}
    parameters = inspect.signature(target).parameters.values()
    return [each.name for each in parameters if each.kind is each.KEYWORD_ONLY and each.name not in names]


@pytest.mark.parametrize(
    ("drill", "name"),
    [
        *(("restore", name) for name in broken_restore.MUTANTS),
        *(("archiver", name) for name in broken.MUTANTS),
        *(("reconcile", name) for name in mutants.MUTANTS),
    ],
)
def test_patch_target_exists_and_replacement_accepts_its_keywords(drill: str, name: str) -> None:
    patches = patches_of(drill, name)
    assert patches
    for owner, attribute, replacement in patches:
        target = getattr(owner, attribute)
        assert callable(replacement) == callable(target), f"{attribute}: only one of target and replacement is callable"
        if callable(target):
            assert rejected_keywords(target, replacement) == [], attribute


def service_mutants() -> set[service_mutant.Mutant]:
    """Return those that any module of the drills defines, as a constant or in a table."""
    found = set()
    for file in CHECKOUT.glob("drills/**/*.py"):
        if "service_mutant" in file.read_text():
            module = importlib.import_module(".".join(file.relative_to(CHECKOUT).with_suffix("").parts))
            for value in vars(module).values():
                candidates = value.values() if isinstance(value, dict) else [value]
                found |= {each for each in candidates if isinstance(each, service_mutant.Mutant)}
    return found


def test_every_service_mutant_matches_the_library_once() -> None:
    found = service_mutants()
    assert found
    for mutant in found:
        text = (CHECKOUT / "plugins/module_utils" / mutant.path).read_text()
        assert text.count(mutant.old) == 1, mutant
        compile(text.replace(mutant.old, mutant.new), mutant.path, "exec")
