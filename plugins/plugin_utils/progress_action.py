# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Base class for action plugins that show the progress of a long-running module.

A module produces output only when it ends. A long-running module therefore returns every few seconds with the state
that it needs to continue (``under_way``) and a progress line. The plugin prints the line and calls the module again
until it has finished; it makes no decisions. ``Display`` output appears immediately in ansible-playbook, and AWX
records it in the job output.
"""

from __future__ import annotations

from ansible.plugins.action import ActionBase
from ansible.utils.display import Display


class ProgressAction(ActionBase):
    """Action plugin that calls the task's module repeatedly until it has finished.

    ``PROGRESS_LABEL`` starts each progress line. ``FIRST_CALL_KEYS`` are the result keys kept from the first call,
    because the last call reports only the outcome. ``ACCUMULATED_KEYS`` are the lists that every call appends to.
    """

    PROGRESS_LABEL = ""
    FIRST_CALL_KEYS = ()
    ACCUMULATED_KEYS = ("warnings",)
    _supports_check_mode = True
    _supports_async = True

    def run(self, tmp=None, task_vars=None):
        """Run the module to completion and return the task's result."""
        result = super().run(tmp, task_vars)
        wrap_async = self._task.async_val and not self._connection.has_native_async
        if wrap_async:
            result.update(self._execute_module(task_vars=task_vars, wrap_async=True))
            return result
        result.update(self._run_until_finished(task_vars))
        self._remove_tmp_path(self._connection._shell.tmpdir)
        return result

    def _run_until_finished(self, task_vars):
        arguments = dict(self._task.args)
        arguments["pause_after"] = self._progress_interval(arguments)
        result = self._execute_module(module_args=arguments, task_vars=task_vars)
        first = result
        added = {name: list(result.get(name, [])) for name in self.ACCUMULATED_KEYS}
        while result.get("under_way") and not result.get("failed"):
            self._show_progress(result, task_vars)
            result = self._execute_module(
                module_args={**arguments, "under_way": result["under_way"]}, task_vars=task_vars
            )
            for name in self.ACCUMULATED_KEYS:
                added[name] += result.get(name, [])
        if result is first:
            return result
        kept = {name: first[name] for name in self.FIRST_CALL_KEYS if name in first}
        return {**result, **kept, **added}

    @staticmethod
    def _progress_interval(arguments):
        """Return the progress interval in seconds. The module itself rejects a value that is not a number."""
        try:
            return max(float(arguments.get("progress_every", 5.0)), 0.0)
        except (TypeError, ValueError):
            return 5.0

    def _show_progress(self, result, task_vars):
        host = (task_vars or {}).get("inventory_hostname", "?")
        Display().display(f"{self.PROGRESS_LABEL}: [{host}]: {result['progress']['line']}")
