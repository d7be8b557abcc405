# SPDX-License-Identifier: BSD-2-Clause
"""Tell the other hosts what a long pre-start check is doing. It answers on the admin port, which mysqld has not opened.

Anyone can read that answer, so it has only fixed phrases.
"""

from __future__ import annotations

import threading
import time

from ..server.restart_loop import answer_with
from ..server.state import IN_PRE_START_CHECK, Member

_QUIET_FOR, _ANSWER_FOR = 5.0, 0.25


class Progress:
    """A context in which this host answers with ``phase``."""

    def __init__(self, own: Member) -> None:
        self.phase = "starting"
        self._address = {"admin_address": own.host, "admin_port": str(own.port)}
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._answer, daemon=True)

    def __enter__(self) -> Progress:
        self._thread.start()
        return self

    def __exit__(self, *_exception: object) -> None:
        self._ended.set()
        self._thread.join()

    def _answer(self) -> None:
        began = time.monotonic()
        self._ended.wait(_QUIET_FOR)
        while not self._ended.is_set():
            message = f"{IN_PRE_START_CHECK}, which has run for {time.monotonic() - began:.0f} s and is {self.phase}"
            answer_with(self._address, message, _ANSWER_FOR)
