# SPDX-License-Identifier: GPL-3.0-or-later
"""Moved module_utils stay importable under their old names from a module that Ansible packages and runs."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from lab import ansible_core

CHECKOUT = Path(__file__).resolve().parents[2]
UTILS = "ansible_collections.lossless.mysql_ha.plugins.module_utils"
MOVED = yaml.safe_load((CHECKOUT / "meta" / "runtime.yml").read_text())["plugin_routing"]["module_utils"]
NAMES = {
    "consistency.business": ("Limits", "Report", "run"),
    "consistency.recent": ("Recent", "Wish"),
    "consistency.report": ("failure",),
    "failover.procedure": ("Procedure", "Refused", "Report"),
}
"""Names that were imported from files that have since become packages or been split."""


def imports() -> str:
    moved = ["from {} import {}".format(*f"{UTILS}.{old}".rsplit(".", 1)) for old in MOVED]
    return "\n".join(moved + [f"from {UTILS}.{module} import {', '.join(names)}" for module, names in NAMES.items()])


@pytest.mark.extended
def test_module_can_import_every_old_name(tmp_path: Path) -> None:
    (tmp_path / "old_names.py").write_text(
        f"from ansible.module_utils.basic import AnsibleModule\n{imports()}\n"
        "AnsibleModule({}).exit_json(callables=[callable(run), callable(failure)])\n"
    )
    program = ansible_core.program("ansible")
    done = subprocess.run(
        [program, "localhost", "-i", "localhost,", "-c", "local", "-M", tmp_path, "-m", "old_names", "-o"],
        env={**os.environ, "ANSIBLE_PYTHON_INTERPRETER": sys.executable, "ANSIBLE_NOCOLOR": "1"},
        capture_output=True,
        text=True,
        check=False,
        timeout=120,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    assert json.loads(done.stdout.partition("=> ")[2])["callables"] == [True, True]


def test_redirects_point_from_removed_files_to_existing_ones() -> None:
    for old, entry in MOVED.items():
        assert not (CHECKOUT / "plugins/module_utils" / f"{old.replace('.', '/')}.py").exists(), old
        target = entry["redirect"].removeprefix("lossless.mysql_ha.").replace(".", "/")
        assert (CHECKOUT / "plugins/module_utils" / f"{target}.py").exists(), entry
