# SPDX-License-Identifier: GPL-3.0-or-later
"""Only a mysqld that handles SIGALRM gets one."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.freed_space import is_safe_to_wake


@pytest.mark.parametrize(
    ("program", "caught", "is_safe"),
    [("mysqld", "00000001000024e8", True), ("mysqld", "00000001000004e8", False), ("sshd", "00000001000024e8", False)],
)
def test_signal_would_end_any_other_process(tmp_path, program, caught, is_safe):
    for number in ("7", "9"):
        (tmp_path / number).mkdir()
    (tmp_path / "7" / "comm").write_text(f"{program}\n")
    (tmp_path / "9" / "status").write_text(f"Name:\trpl_rca_io\nTgid:\t7\nSigCgt:\t{caught}\n")
    assert is_safe_to_wake(9, tmp_path) is is_safe
