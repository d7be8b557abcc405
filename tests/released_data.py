# SPDX-License-Identifier: GPL-3.0-or-later
"""Data that releases have stored, and that is kept outside the project (tests/README.md)."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

DIRECTORY = Path(os.environ.get("RELEASED_DATA", Path(__file__).resolve().parents[2] / "shared/released"))
required = pytest.mark.skipif(not DIRECTORY.is_dir(), reason=f"{DIRECTORY} does not exist; set RELEASED_DATA")


def stored_by(release: str) -> Path:
    return DIRECTORY / f"stored-{release}"
