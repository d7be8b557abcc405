"""The error for a drill that could not run, and therefore proved nothing."""

from __future__ import annotations


class DrillError(Exception):
    """A failure of the drill runner, never of the collection."""
