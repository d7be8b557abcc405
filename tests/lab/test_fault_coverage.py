"""Every fault has a test on a real lab."""

from __future__ import annotations

import importlib
from pathlib import Path

from lab import faults

ELSEWHERE = {"isolate": ("test_lab", "test_isolated_host_accepts_only_ssh_from_this_machine")}
"""Tests that observe a fault and its healing, but do not declare it with ``covers``."""


def load(name):
    return importlib.import_module(f"tests.lab.{name}")


def declared_faults(module):
    tests = [test for name, test in vars(module).items() if name.startswith("test_")]
    marks = [mark for test in tests for mark in getattr(test, "pytestmark", ()) if mark.name == "parametrize"]
    return {name for mark in marks if mark.args[0] == "fault" for name in mark.args[1]}


def test_every_fault_has_a_test_on_a_lab():
    modules = [load(path.stem) for path in Path(__file__).parent.glob("test_*_faults.py")]
    assert all({"lab", "long"} <= {mark.name for mark in module.pytestmark} for module in modules)
    tested = {fault for fault, (module, test) in ELSEWHERE.items() if hasattr(load(module), test)}
    tested = tested.union(*map(declared_faults, modules))
    assert tested == set(faults.FAULTS), "each fault needs a test with @covers in tests/lab/test_*_faults.py"
