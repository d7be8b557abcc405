# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Action plugin that shows the progress of a cluster restore, and keeps the passwords from the backup host."""

from __future__ import annotations

import functools

from ansible.module_utils.common.validation import check_type_dict
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import password_hash
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.accounts import STREAM
from ansible_collections.lossless.mysql_ha.plugins.plugin_utils.progress_action import ProgressAction


class ActionModule(ProgressAction):
    """Calls the module repeatedly until its step has finished."""

    PROGRESS_LABEL = "restore"
    _settings = ()

    def _run_until_finished(self, task_vars):
        result = super()._run_until_finished(task_vars)
        if result.get("code") == "password_hashes_needed":
            self._settings = result["evidence"]["settings"]
            result = super()._run_until_finished(task_vars)
        return result

    def _execute_module(self, *args, module_args=None, **kwargs):
        """Send hashes instead of passwords, except that of the archiver, which the backup host has anyway."""
        arguments = dict(module_args or self._task.args)
        passwords = check_type_dict(arguments.pop("passwords", None) or {})
        if arguments.get("state") == "archived" and STREAM in passwords:
            arguments["passwords"] = {STREAM: passwords[STREAM]}
        elif arguments.get("state") == "restored" and passwords:
            arguments["password_hashes"] = {
                duty: _hashes(str(password), tuple(self._settings)) for duty, password in passwords.items() if password
            }
        return super()._execute_module(*args, module_args=arguments, **kwargs)


@functools.cache
def _hashes(password, settings):
    return [password_hash.compute(password, each) for each in (password_hash.new_setting(), *settings)]
