# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Action plugin that displays the progress of a backup or a verification that systemd runs."""

from __future__ import annotations

from ansible_collections.lossless.mysql_ha.plugins.plugin_utils.progress_action import ProgressAction


class ActionModule(ProgressAction):
    """Calls the module repeatedly until the unit has ended."""

    PROGRESS_LABEL = "backup"
