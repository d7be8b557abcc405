# SPDX-License-Identifier: BSD-2-Clause
"""Business assertions. The names below are re-exported for released imports."""

from .check import Limits, Report, run

__all__ = ["Limits", "Report", "run"]
