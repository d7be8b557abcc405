# SPDX-License-Identifier: GPL-3.0-or-later
"""Make Ansible pack and compile each source file once per test run, instead of once per playbook or task.

Each installation of the collection has its own packs, so that a file that the package lacks is still missed.
"""

from __future__ import annotations

import hashlib
import os
from pathlib import Path

import quick_python
from ansible import constants
from ansible.executor import module_common
from ansible.plugins.callback import CallbackBase
from ansible.utils.collection_loader import _collection_finder


def _compile_plugin(source, filename, **options):
    encoded = source.encode() if isinstance(source, str) else source
    return quick_python.cached(encoded, filename, lambda: compile(source, filename, **options))


# The collection loader ignores bytecode files, and each task imports its plugins in a new process.
_collection_finder.compile = _compile_plugin
module_common._ANSIBALLZ_CODE += f"\nexec({Path(quick_python.__file__).read_text()!r}, {{}})\n"
# The default of 1 ms keeps the controller busy while it waits for a host.
constants.DEFAULT_INTERNAL_POLL_INTERVAL = 0.01


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "packed_once"

    def v2_playbook_on_start(self, playbook: object) -> None:
        installation = hashlib.sha256(repr(constants.COLLECTIONS_PATHS).encode()).hexdigest()
        kept, own = Path(os.environ["PACKED_ONCE"], installation), Path(constants.DEFAULT_LOCAL_TMP, "ansiballz_cache")
        kept.mkdir(exist_ok=True)
        if not own.exists():
            own.symlink_to(kept)
