# SPDX-License-Identifier: GPL-3.0-or-later
"""The sync_relay_log of a backlog fetch is safe only on a replica that cannot acknowledge."""

from __future__ import annotations

import itertools

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.settings import DEFERRED_SYNC, drift


def test_only_the_deferred_value_with_semi_sync_off_is_no_drift():
    flags = ("ON", "OFF", None)
    for side, value, enabled, active in itertools.product(("replica", "slave"), (DEFERRED_SYNC, 10000), flags, flags):
        given = {f"rpl_semi_sync_{side}_enabled": enabled, f"rpl_semi_sync_{side}_status": active}
        values = {"sync_relay_log": str(value), **{name: flag for name, flag in given.items() if flag}}
        is_safe = (value, enabled, active) == (DEFERRED_SYNC, "OFF", "OFF")
        assert ("sync_relay_log" not in {each.name for each in drift(values)}) is is_safe, values
