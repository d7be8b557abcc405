"""Debian's Prometheus, unpacked under build/ because installing the package would start a service."""

from __future__ import annotations

import shutil
import tempfile
from pathlib import Path

from lab import apt
from lab.config import CHECKOUT

MONITORING = CHECKOUT / "extensions" / "monitoring"
_UNPACK_DIR = CHECKOUT / "build" / "prometheus"


def program(name: str) -> str:
    """Return the path of ``prometheus`` or ``promtool``, downloading it if necessary."""
    path = shutil.which(name) or str(_UNPACK_DIR / "usr" / "bin" / name)
    if not shutil.which(path):
        with tempfile.TemporaryDirectory() as place:
            # Before Debian 13 one package has both.
            apt.download([name, "prometheus"], Path(place))
            apt.run("dpkg", "--extract", str(next(Path(place).glob("*.deb"))), str(_UNPACK_DIR))
    return path
