# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the environment of hook programs."""

from __future__ import annotations

from ansible_collections.lossless.mysql_ha.plugins.module_utils.services.hook_environment import hook_environment


def test_variables_are_prefixed_and_nothing_is_inherited() -> None:
    assert hook_environment({"term": 0, "members": ["db1", "db2"], "old": None, "summary": "a\0b"}) == {
        "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
        "LC_ALL": "C.UTF-8",
        "LOSSLESS_MYSQL_HA_TERM": "0",
        "LOSSLESS_MYSQL_HA_MEMBERS": "db1\ndb2",
        "LOSSLESS_MYSQL_HA_OLD": "",
        "LOSSLESS_MYSQL_HA_SUMMARY": "ab",
    }
