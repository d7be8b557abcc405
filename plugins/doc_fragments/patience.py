# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation of the timeout options (TIMEOUT_SPEC in module_utils/ansible.py)."""

from __future__ import annotations


class ModuleDocFragment:
    """Options of C(TIMEOUT_SPEC)."""

    DOCUMENTATION = r"""
options:
  statement_timeout:
    description:
      - Timeout in seconds for one statement, or for reading the state of one server.
    type: float
    default: 15.0
  stall_timeout:
    description:
      - Number of seconds without progress after which a replica that is catching up is considered stalled. There is no
        time limit while it makes progress.
    type: float
    default: 60.0
"""
