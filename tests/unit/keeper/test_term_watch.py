# SPDX-License-Identifier: GPL-3.0-or-later
"""A restarted keeper knows of a forced promotion that its host has seen before."""

from types import SimpleNamespace

from ansible_collections.lossless.mysql_ha.plugins.module_utils.files import forced_term
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.heartbeat import LocalState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.term_watch import TermWatch


def test_the_stored_term_holds_until_the_server_has_another_term(tmp_path):
    def peer_term_in(term):
        seen, state = SimpleNamespace(term=term, server_uuid="a", primary_uuid="b"), LocalState(lambda: None)
        state.read = lambda: (seen,)
        TermWatch(state, None, None, None, str(tmp_path)).update()
        return state.peer_term(seen)

    assert peer_term_in(4) == 0
    forced_term.store(str(tmp_path), "a", 0, 3004)
    assert peer_term_in(4) == 3004
    assert peer_term_in(1004) == 0, "an operator has forced this server in turn"
