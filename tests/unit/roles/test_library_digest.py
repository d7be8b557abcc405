# SPDX-License-Identifier: GPL-3.0-or-later
"""The digest by which the roles decide whether to install the services' library."""

from __future__ import annotations

import io
import tarfile

import pytest
from ansible_collections.lossless.mysql_ha.plugins.lookup import library_archive
from ansible_collections.lossless.mysql_ha.plugins.module_utils.host import library


@pytest.mark.parametrize(
    ("damage", "same"),
    [
        (lambda file: None, True),
        (lambda file: file.with_name("of_an_earlier_release.py").write_text(""), True),
        (lambda file: file.write_text("changed"), False),
        (lambda file: file.chmod(0o666), False),
        (lambda file: file.unlink(), False),
    ],
)
def test_the_digest_shows_whether_the_library_is_installed(tmp_path, damage, same):
    source, installed = tmp_path / "source", tmp_path / "installed"
    (source / "keeper").mkdir(parents=True)
    (source / "keeper/lease.py").write_text("code")
    assert library.installed_digest(str(installed)) == ""
    with tarfile.open(fileobj=io.BytesIO(library_archive.archive(source))) as archive:
        for member in (each for each in archive if each.isfile()):
            path = installed / member.name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(archive.extractfile(member).read())
            path.chmod(member.mode)
    damage(installed / library_archive.PREFIX / "keeper/lease.py")
    assert (library.installed_digest(str(installed)) == library.digest(library_archive.contents(source))) is same
