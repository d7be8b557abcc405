# SPDX-License-Identifier: BSD-2-Clause
"""Output formats of a consistency report. The name below is re-exported for released imports."""

from .as_failure import failure

__all__ = ["failure"]
