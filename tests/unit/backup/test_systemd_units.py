# SPDX-License-Identifier: GPL-3.0-or-later
"""The systemd units of the backup host."""

from __future__ import annotations

from pathlib import Path

TEMPLATES = Path(__file__).resolve().parents[3] / "roles" / "backup" / "templates"


def test_units_wait_for_repository_mount() -> None:
    """Before the mount, a service would create a second repository or fail permanently with a configuration error."""
    units = {path.name: path.read_text().partition("[Service]")[0] for path in TEMPLATES.glob("*.service.j2")}
    assert units
    line = "\nRequiresMountsFor=\"{{ backup_directory | replace('%', '%%') }}\"\n"
    assert [name for name, unit in units.items() if line not in unit] == []
