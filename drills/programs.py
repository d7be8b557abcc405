"""The drill role's programs, which evaluate runs independently of the collection and use top-level imports."""

from __future__ import annotations

import sys

from harness.program import FILES

sys.path.append(str(FILES))

import checker
import drill_common
import report as single
import report_findings as findings
import report_frame as frame
import report_page as page

__all__ = ["checker", "drill_common", "findings", "frame", "page", "single"]
