# SPDX-License-Identifier: BSD-2-Clause
"""The modes that compare recently changed rows. The names below are re-exported for released imports."""

from .prepare import Recent, Wish, before, since, younger

__all__ = ["Recent", "Wish", "before", "since", "younger"]
