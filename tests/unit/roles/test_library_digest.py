# SPDX-License-Identifier: GPL-3.0-or-later
"""The installation of the services' library, and the digest by which the roles decide on it."""

from __future__ import annotations

import io
import tarfile

import pytest
from ansible_collections.lossless.mysql_ha.plugins.lookup import library_archive
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.host import library
from ansible_collections.lossless.mysql_ha.plugins.module_utils.host.library_install import install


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
    (source / "keeper/lease.py").write_text("code = 'é'\r\n", encoding="utf-8")
    assert library.installed_digest(str(installed)) == ""
    archive = library_archive.inline(library_archive.archive(source))
    assert install(archive, str(installed), dry=True) and not installed.exists()
    install(archive, str(installed), dry=False)
    file, digest = (
        installed / library_archive.PREFIX / "keeper/lease.py",
        library.digest(library_archive.contents(source)),
    )
    damage(file)
    assert (library.installed_digest(str(installed)) == digest) is same
    assert install(archive, str(installed), dry=False) == ([] if same else [str(file)])
    assert library.installed_digest(str(installed)) == digest


def packed(name, kind=tarfile.REGTYPE):
    buffer, member = io.BytesIO(), tarfile.TarInfo(name)
    member.type = kind
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        archive.addfile(member)
    return library_archive.inline(buffer.getvalue())


@pytest.mark.parametrize(
    "archive",
    ["", "/tmp/library.tar", packed("a.py")[:-8], packed("../a.py"), packed("/a.py"), packed("a.py", tarfile.SYMTYPE)],
    ids=["empty", "a path", "truncated", "parent", "absolute", "link"],
)
def test_invalid_archive_is_refused_before_any_change(tmp_path, archive):
    with pytest.raises(HaError) as raised:
        install(archive, str(tmp_path / "library"), dry=False)
    assert raised.value.code == "invalid_archive" and not list(tmp_path.iterdir())
