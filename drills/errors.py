"""The error for a drill that could not run, and therefore proved nothing."""

from __future__ import annotations

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError

from harness.errors import HarnessError
from lab.errors import LabError


class DrillError(Exception):
    """A failure of the drill runner, never of the collection."""


RUN_ERRORS = (HarnessError, DrillError, HaError, LabError)
