# SPDX-License-Identifier: BSD-2-Clause
"""Verifying the checksums of a witness's older files, a little at a time. There can be too many for its start."""

from __future__ import annotations

import os
import time
from typing import Iterator

from ..errors import HaError
from ..server.state import ON
from . import segment
from .core import Witness
from .tail import File

PAUSE = 600.0
"""Seconds between two passes. The first begins at the start."""
_WHILE_RECEIVING, _WHILE_IDLE = 0.005, 0.1
"""Seconds of work in one poll."""


class Scrub:
    def __init__(self, witness: Witness) -> None:
        self._witness = witness
        self._steps = self._verify_all()
        self._due = 0.0

    def poll(self) -> None:
        now = time.monotonic()
        if now < self._due:
            return
        until = now + (_WHILE_RECEIVING if self._witness.progress.state == ON else _WHILE_IDLE)
        for _step in self._steps:
            if time.monotonic() > until:
                return
        self._steps, self._due = self._verify_all(), now + PAUSE

    def _verify_all(self) -> Iterator[None]:
        for file in self._witness.tail.view.files[:-1]:
            yield from self._verify(file)

    def _verify(self, file: File) -> Iterator[None]:
        tail, gtids = self._witness.tail, []
        try:
            with open(tail.path(file), "rb") as cached:
                os.posix_fadvise(cached.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            with tail.reading(file) as stream:
                for each in segment.transactions(stream, segment.read_head(stream).end, file.size, verify=True):
                    gtids.append(each.gtid)
                    yield
            cause = "a checksum is wrong, or its end is missing"
        except (HaError, OSError) as error:
            cause = str(error)
        view = tail.view
        if file in view.files:
            missing = view.through(view.files.index(file)) - file.previous - segment.as_set(gtids)
            if missing:
                tail.report_damage(file, cause)
