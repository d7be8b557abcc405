# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation of the options of long jobs (PROGRESS_SPEC in module_utils/ansible.py)."""

from __future__ import annotations


class ModuleDocFragment:
    DOCUMENTATION = r"""
options:
  progress_every:
    description: Seconds between progress lines, at least; V(0) disables them.
    type: float
    default: 5.0
  pause_after:
    description: Seconds until the module pauses; V(0) waits for the end. Internal; set by the action plugin.
    type: float
    default: 0.0
  under_way:
    description: The state that the module returned when it paused, used to resume. Internal; set by the action plugin.
    type: dict
"""
