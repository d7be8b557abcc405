# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation of the clone options (CLONE_SPEC in module_utils/ansible.py)."""

from __future__ import annotations


class ModuleDocFragment:
    """Options of C(CLONE_SPEC)."""

    DOCUMENTATION = r"""
options:
  clone_user:
    description:
      - The account that a recipient uses to clone from its donor.
    type: str
    default: lossless_clone
  clone_password:
    description:
      - The password of O(clone_user).
    type: str
  clone_timeout:
    description:
      - Seconds for which the copy may make no progress. The module then fails but the clone continues; run the module
        again to wait for it.
    type: float
    default: 86400.0
  restart_timeout:
    description:
      - Timeout in seconds for the recipient to become reachable after its restart or a lost connection. If no
        supervisor restarts its mysqld, start it manually within this time.
      - The recovery after a complete copy gets as much more time as the copy took.
    type: float
    default: 300.0
"""
