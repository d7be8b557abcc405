# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the atomic replacement of JSON status files."""

from __future__ import annotations

from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files import atomic_json


@pytest.mark.parametrize(("pretty", "text"), [(False, '{"b": 1, "a": 2}'), (True, '{\n "a": 2,\n "b": 1\n}\n')])
def test_write_replaces_the_file(tmp_path: Path, pretty: bool, text: str) -> None:
    path = tmp_path / "status.json"
    path.write_text("old")
    with path.open() as reader:
        atomic_json.write(str(path), {"b": 1, "a": 2}, temporary=f"{path}.new", mode=0o600, pretty=pretty)
        assert reader.read() == "old"
    assert (path.read_text(), path.stat().st_mode & 0o777) == (text, 0o600)
    assert list(tmp_path.iterdir()) == [path]


def test_write_does_not_follow_a_symlink(tmp_path: Path) -> None:
    path, temporary = tmp_path / "status.json", tmp_path / "new"
    path.write_text("old")
    temporary.symlink_to(path)
    with pytest.raises(OSError, match="symbolic links"):
        atomic_json.write(str(path), {}, temporary=str(temporary), mode=0o600)
    assert path.read_text() == "old"
