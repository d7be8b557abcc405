# SPDX-License-Identifier: GPL-3.0-or-later
"""The man page and bash completion of ``mysql-ha`` are generated from its parser: run with LOSSLESS_REWRITE=1."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

import pytest
import shtab
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import cli
from argparse_manpage.manpage import Manpage

SHARE = Path(__file__).parents[3] / "roles" / "manager" / "files" / "share"
COMPLETION = "bash-completion/completions/mysql-ha"


def manual(parser):
    page = Manpage(
        parser, _data={"project_name": "lossless.mysql_ha", "description": "control the MySQL failover manager"}
    )
    page.date = ""
    return str(page)


@pytest.mark.parametrize(("name", "make"), [("man/man1/mysql-ha.1", manual), (COMPLETION, shtab.complete)])
def test_generated_file_matches_parser(name, make, monkeypatch):
    monkeypatch.setenv("COLUMNS", "100")
    made = make(cli.parser()).rstrip() + "\n"
    if os.environ.get("LOSSLESS_REWRITE"):
        (SHARE / name).write_text(made)
    assert (SHARE / name).read_text() == made, __doc__


def test_bash_completes_an_operation():
    script = 'source "$0"; COMP_WORDS=(mysql-ha member br); COMP_CWORD=2; _shtab_mysql_ha; echo "${COMPREPLY[@]}"'
    assert subprocess.check_output(["bash", "-c", script, SHARE / COMPLETION], text=True).split() == ["bring-back"]
