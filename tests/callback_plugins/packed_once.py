# SPDX-License-Identifier: GPL-3.0-or-later
"""Make Ansible pack and compile each source file once per test run, instead of once per playbook or task.

Each installation of the collection has its own packs, so that a file that the package lacks is still missed.
"""

from __future__ import annotations

import hashlib
import importlib
import os
import sys
from pathlib import Path

from ansible import constants
from ansible.executor import module_common
from ansible.plugins.callback import CallbackBase
from ansible.utils.collection_loader import _collection_finder

# Only build/venv has it installed; the environments of ANSIBLE_CORE do not.
sys.path.append(str(Path(__file__).parents[1]))
quick_python = importlib.import_module("quick_python")
sys.path.pop()


def _compile_plugin(source, filename, **options):
    encoded = source.encode() if isinstance(source, str) else source
    return quick_python.cached(encoded, filename, lambda: compile(source, filename, **options))


# The collection loader ignores bytecode files, and each task imports its plugins in a new process.
_collection_finder.compile = _compile_plugin
_SPEED_UP = f"\nexec({Path(quick_python.__file__).read_text()!r}, {{}})\n"
if hasattr(module_common, "_ANSIBALLZ_CODE"):
    module_common._ANSIBALLZ_CODE += _SPEED_UP
elif hasattr(module_common, "ACTIVE_ANSIBALLZ_TEMPLATE"):  # before ansible-core 2.19
    _MAIN = "\nif __name__ == '__main__':"
    module_common.ACTIVE_ANSIBALLZ_TEMPLATE = module_common.ACTIVE_ANSIBALLZ_TEMPLATE.replace(
        _MAIN, _SPEED_UP.replace("%", "%%") + _MAIN
    )
# The default of 1 ms keeps the controller busy while it waits for a host.
constants.DEFAULT_INTERNAL_POLL_INTERVAL = 0.01


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "packed_once"

    def v2_playbook_on_start(self, playbook: object) -> None:
        if "PACKED_ONCE" not in os.environ:  # a directory for the packs, which several playbooks share
            return
        installation = hashlib.sha256(repr((constants.__file__, constants.COLLECTIONS_PATHS)).encode()).hexdigest()
        kept, own = Path(os.environ["PACKED_ONCE"], installation), Path(constants.DEFAULT_LOCAL_TMP, "ansiballz_cache")
        kept.mkdir(exist_ok=True)
        if not own.exists():
            own.symlink_to(kept)
