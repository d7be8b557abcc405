# SPDX-License-Identifier: GPL-3.0-or-later
"""Replace functions of ``time`` for the test's own thread. A thread left by an earlier test must not move its clock."""

from __future__ import annotations

import threading
import time


def replace_time(monkeypatch, **fakes):
    own = threading.current_thread()

    def in_own_thread(fake, real):
        def call(*arguments):
            return (fake if threading.current_thread() is own else real)(*arguments)

        return call

    for name, fake in fakes.items():
        monkeypatch.setattr(time, name, in_own_thread(fake, getattr(time, name)))
