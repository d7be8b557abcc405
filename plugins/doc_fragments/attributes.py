# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Attribute documentation shared by all modules of the collection."""

from __future__ import annotations


class ModuleDocFragment:
    """Default attributes. A module overrides C(support) and C(details) where it differs."""

    DOCUMENTATION = r"""
options: {}
attributes:
  check_mode:
    description: Can run in check mode, and returns the planned changes without making them.
    support: full
  diff_mode:
    description: In diff mode, returns the state before and after as short texts. They contain no secrets.
    support: full
  idempotent:
    description: A second run with the same options changes nothing and reports no change.
    support: full
  platform:
    description: Platforms on which the module can run.
    platforms: posix
    support: full
requirements:
  - Python 3.9 or later and PyMySQL 1.0.2 or later (with the C(cryptography) package) on the host that runs the module
"""

    # List this fragment before the one above in a module: the first fragment takes precedence.
    INFO_MODULE = r"""
options: {}
attributes:
  check_mode:
    support: full
    details: The module is read-only, and behaves the same in check mode.
  diff_mode:
    support: N/A
    details: The module makes no changes.
  idempotent:
    support: full
    details: The module makes no changes.
"""
