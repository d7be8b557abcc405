"""The archive passes the program with which Galaxy and Automation Hub check an upload."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from . import galaxy_archive
from .checkout_tools import run

# Installed beside the virtual environment, which has its other dependencies, because it pins old releases of those.
IMPORTER = ("galaxy-importer==0.4.44", "ansible-builder>=3,<4", "markdown<4", "nh3<1")


@pytest.mark.long
def test_galaxy_importer_accepts_the_archive(workplace: Path, tmp_path: Path) -> None:
    """Its ansible-lint step only warns, and a stricter one is a gate already."""
    repository = "https://git.example.org/mysql_ha"
    archive = galaxy_archive.build(repository, tmp_path)
    run(["pip", "install", "-qq", "--no-deps", "--no-compile", "--target", tmp_path / "importer", *IMPORTER])
    settings = {
        "PYTHONPATH": str(tmp_path / "importer"),
        "GALAXY_IMPORTER_RUN_ANSIBLE_LINT": "no",
        "GALAXY_IMPORTER_CHECK_REQUIRED_TAGS": "yes",
    }
    output = run(["python", "-m", "galaxy_importer.main", archive], cwd=tmp_path, environment=settings)
    print(output)
    assert "completed successfully" in output and "WARNING" not in output and "ERROR" not in output
    assert json.loads((tmp_path / "importer_result.json").read_text())["metadata"]["repository"] == repository


@pytest.mark.parametrize(
    ("remote", "address"),
    [
        ("git@example.org:team/ha.git\n", "https://example.org/team/ha"),
        ("ssh://git@example.org:2222/team/ha.git", "https://example.org/team/ha"),
        ("https://token@example.org:8443/team/ha.git/", "https://example.org:8443/team/ha"),
        ("/srv/git/ha.git", ""),
        ("file:///srv/git/ha.git", ""),
        ("", ""),
    ],
)
def test_remote_becomes_a_web_address_without_credentials(remote: str, address: str) -> None:
    assert galaxy_archive.web_address(remote) == address
