"""The lab's error type."""

from __future__ import annotations


class LabError(Exception):
    """An expected failure; the one-line message gives the cause and the next step."""
