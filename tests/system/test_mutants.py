# SPDX-License-Identifier: GPL-3.0-or-later
"""The mutants of the drills that have no test file of their own."""

from __future__ import annotations

import pytest

from drills.registry import DRILLS
from tests.release.mutants import WITHOUT_OWN_TEST

from .test_witness_drills import drill

pytestmark = [pytest.mark.long, pytest.mark.timeout(7200)]


@pytest.mark.parametrize("name", WITHOUT_OWN_TEST)
def test_every_mutant_fails_a_check(name):
    """The check ``round`` does not count: it fails whenever a drill cannot run to its end."""
    for mutant in DRILLS[name].mutants:
        status, report = drill(f"SCENARIO={name}", f"MUTANT={mutant}")
        failed = {each["name"] for each in report["checks"] if each["holds"] is False}
        assert status and failed - {"round"}, (mutant, report["reasons"])
