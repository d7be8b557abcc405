# SPDX-License-Identifier: GPL-3.0-or-later
"""A test that fails on the lab shows the failed task, and how to repeat it."""

from __future__ import annotations

from pathlib import Path

from tests.conftest import repeat_command
from tests.system.playbooks import end

OUTPUT = """TASK [Compare the result] *****
ok: [db1] => {}
fatal: [db2]: FAILED! =>
    msg: Expected "1", got "0".
skipping: [db3]

TASK [Clean up] *****
fatal: [db1]: FAILED! => {}
...ignoring
ok: [db3]

PLAY RECAP *****
"""


def test_message_has_only_the_failed_task():
    assert end(OUTPUT) == 'TASK [Compare the result]\nfatal: [db2]: FAILED! =>\n    msg: Expected "1", got "0".'


def test_command_has_the_seed_with_which_the_lab_was_created(tmp_path, monkeypatch):
    (tmp_path / "seed").write_text("446142")
    for name, value in {"LAB_STATE_DIR": str(tmp_path), "LAB_SEED": "0", "LAB_UNTIDY": "yes"}.items():
        monkeypatch.setenv(name, value)
    command = repeat_command(Path("tests/system/test_drill.py"), False)
    assert command.endswith("""LAB_SEED=446142 make system PYTEST_ARGS="-k test_drill.py\"""")
