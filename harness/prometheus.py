"""Debian's Prometheus, unpacked under build/ because installing the package would start a service."""

from __future__ import annotations

import shutil
import subprocess
import tempfile

from lab.config import CHECKOUT

MONITORING = CHECKOUT / "extensions" / "monitoring"
_UNPACK_DIR = CHECKOUT / "build" / "prometheus"


def program(name: str) -> str:
    """Return the path of ``prometheus`` or ``promtool``, downloading it if necessary."""
    path = shutil.which(name) or str(_UNPACK_DIR / "usr" / "bin" / name)
    if not shutil.which(path):
        # Before Debian 13 one package has both.
        fetch = f"{{ apt-get download {name} || apt-get download prometheus; }}"
        with tempfile.TemporaryDirectory() as place:
            script = f'{fetch} || {{ apt-get update && {fetch}; }} && dpkg --extract ./*.deb "$0"'
            subprocess.run(["sh", "-c", script, str(_UNPACK_DIR)], cwd=place, check=True, capture_output=True)
    return path
