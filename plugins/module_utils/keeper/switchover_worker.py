# SPDX-License-Identifier: BSD-2-Clause
"""The keeper's part of a switchover: drain the old primary, and warm the buffer pool of the target."""

from __future__ import annotations

import contextlib
from typing import Optional

from ..drain import warm_up
from ..drain.activity import WITHIN
from ..drain.primary import Drain, Endpoints
from ..errors import HaError
from ..flow_control.override import Override
from ..housekeeping import config
from ..server import keeper_requests
from ..server.keeper_requests import DRAIN, PREPARE, WARM, Message
from ..server.session import Session
from .heartbeat import Clock, LocalState, Open, Worker

POLL_EVERY, PREPARED_POLL_EVERY = 0.5, 0.02


class SwitchoverWorker(Worker):
    """Answers ``keeper_requests``. A drain ends as soon as its request does. ``directory``: see ``Override``."""

    def __init__(
        self, local_state: LocalState, open_session: Open, clock: Clock, endpoints: Endpoints, directory: str
    ) -> None:
        super().__init__("switchover", open_session, clock)
        self._local_state, self._endpoints = local_state, endpoints
        self._old_blocks_time = Override("innodb_old_blocks_time", directory)
        self._announced_on: Optional[Session] = None
        self._answered: Optional[Message] = None
        self._drain: Optional[Drain] = None

    def run(self) -> None:
        while not self._local_state.stopped:
            try:
                self._poll()
            except HaError:
                # The observer reports a server that does not answer, and the switchover a keeper that does not.
                self._end_drain()
            self._local_state.wait_for_stop(PREPARED_POLL_EVERY if self._drain else POLL_EVERY)

    def _poll(self) -> None:
        session = self.session()
        if session is not self._announced_on:
            self._old_blocks_time.restore(self.session)
            keeper_requests.reply(session, {}, within=WITHIN)
            self._announced_on = session
        request = keeper_requests.read_request(session, within=WITHIN)
        if request is None:
            self._end_drain()
        elif request != self._answered:
            self._answered = request
            try:
                note = self._execute(session, request)
            except (HaError, KeyError, TypeError, ValueError) as error:
                note = f"its keeper failed to {request.get('step')}: {error}"
            keeper_requests.reply(session, {"id": request.get("id"), "note": note}, within=WITHIN)

    def _execute(self, session: Session, request: Message) -> str:
        if request["step"] == DRAIN:
            return self._drain.run() if self._drain else "its keeper was not prepared to drain the sessions"
        self._end_drain()
        if request["step"] == PREPARE:
            self._drain = Drain(session, self._open, self._endpoints, float(request["limit"]))
        return self._warm(session, request) if request["step"] == WARM else ""

    def _warm(self, session: Session, request: Message) -> str:
        def is_wanted() -> bool:
            return keeper_requests.read_request(session, within=WITHIN) == request

        settings = config.load()
        if settings is None:
            return ""
        # Otherwise InnoDB would evict the pages of a scan first.
        self._old_blocks_time.set(session, lambda _own: 0)
        try:
            with contextlib.closing(settings.connect_as_root()) as root:
                return warm_up.warm(root, request["indexes"], float(request["limit"]), is_wanted)
        finally:
            self._old_blocks_time.restore(self.session)

    def _end_drain(self) -> None:
        drain, self._drain = self._drain, None
        if drain is not None:
            with contextlib.suppress(HaError):  # the rules expire
                drain.close()
