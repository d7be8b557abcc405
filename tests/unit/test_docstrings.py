# SPDX-License-Identifier: GPL-3.0-or-later
"""Every docstring under plugins/ starts with a summary, not with a field or directive. The source is only parsed."""

from __future__ import annotations

import ast
import re
from pathlib import Path

import pytest

CHECKOUT = Path(__file__).resolve().parents[2]
# ":raises X:", ".. note::", "``name``: ..." and "``a``, ``b``: ...".
FIELD = re.compile(r":|\.\. |``[^`]+``(, ``[^`]+``)*:")


def lines_without_summary(source: str) -> list[int]:
    """Return the line numbers of the docstrings that start with a field or directive."""
    found = []
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Module | ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef):
            text = ast.get_docstring(node) or ""
            # A module's summary may start with the name of its command. Elsewhere, a leading name is a field.
            if FIELD.match(text) or (text.startswith("``") and not isinstance(node, ast.Module)):
                found.append(node.body[0].lineno)
    return sorted(found)


def test_plugin_docstrings_start_with_a_summary() -> None:
    paths = sorted((CHECKOUT / "plugins").rglob("*.py"))
    assert paths
    found = [
        f"{path.relative_to(CHECKOUT)}:{line}"
        for path in paths
        for line in lines_without_summary(path.read_text(encoding="utf-8"))
    ]
    assert not found, f"Start these docstrings with a sentence that says what the thing is or does: {found}"


@pytest.mark.parametrize(
    ("source", "lines"),
    [
        ('def read():\n    """:raises OSError:"""', [2]),
        ('def read():\n    """\n    :param path: the file.\n    """', [2]),
        ('class Tracker:\n    """``checkpoint``: the newest one."""', [2]),
        ('class Audit:\n    """``report`` is None at first."""', [2]),
        ('"""``a``, ``b``: two files."""', [1]),
        ('""".. note:: Pure."""', [1]),
        ('"""``mysql-ha``, the CLI."""', []),
        ('def read():\n    """Read ``path``.\n\n    :raises OSError:\n    """', []),
        ("def read():\n    pass", []),
    ],
)
def test_only_docstrings_without_a_summary_are_reported(source: str, lines: list[int]) -> None:
    assert lines_without_summary(source) == lines
