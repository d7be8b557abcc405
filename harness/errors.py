"""The error that aborts a drill or benchmark."""

from __future__ import annotations


class HarnessError(Exception):
    """A failure that needs an operator; the one-line message says what to do."""
