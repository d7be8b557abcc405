# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Action plugin that shows the progress of a step of a migration."""

from __future__ import annotations

from ansible_collections.lossless.mysql_ha.plugins.plugin_utils.progress_action import ProgressAction


class ActionModule(ProgressAction):
    """Calls the module repeatedly until its step has finished."""

    PROGRESS_LABEL = "migration"
