# SPDX-License-Identifier: GPL-3.0-or-later
"""Ansible packs a module with all that it imports once for each playbook; with this, once for each run of the tests.

Each installation of the collection has its own packs, so that a file that the package lacks is still missed.
"""

from __future__ import annotations

import hashlib
import os
from pathlib import Path

from ansible import constants
from ansible.plugins.callback import CallbackBase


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
