"""The ansible-core that drills and tests run: the pinned one, or the one that ANSIBLE_CORE selects."""

from __future__ import annotations

import fcntl
import os
import re
import subprocess
import sys
from pathlib import Path

from lab.config import CHECKOUT
from lab.errors import LabError
from lab.progress import log_progress

OLDEST, NEWEST = "2.16", "newest"
_PROGRAMS = ("ansible", "ansible-doc", "ansible-galaxy", "ansible-inventory", "ansible-playbook", "ansible-test")


def selected() -> str:
    """Return a series such as 2.16, or "newest"; empty for the pinned release."""
    series = os.environ.get("ANSIBLE_CORE", "")
    if not re.fullmatch(rf"|2\.[0-9]+|{NEWEST}", series):
        raise LabError(f"ANSIBLE_CORE is {series!r}; it must be a series such as {OLDEST}, or {NEWEST}")
    return series


def python_version(series: str) -> str:
    """Return the controller's Python: the oldest supported one for the oldest Ansible, and a new one for the newest."""
    if not series:
        return f"{sys.version_info.major}.{sys.version_info.minor}"
    return "3.14" if series == NEWEST else "3.10" if int(series[2:]) < 18 else "3.13"


def ensure(series: str) -> Path:
    """Install a series with a Python of its own into build/ansible-core-SERIES, and return that directory.

    Its ``programs`` has only Ansible's commands, so that it can lead the PATH without hiding python or openssl.
    """
    from lab import conda_forge

    prefix = CHECKOUT / "build" / f"ansible-core-{series}"
    with Path(__file__).open("rb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not all((prefix / "programs" / name).exists() for name in _PROGRAMS):
            conda_forge.ensure(prefix.name, f"python {python_version(series)}.*", "pip")
            wanted = "ansible-core" if series == NEWEST else f"ansible-core=={series}.*"
            log_progress(f"installing {wanted}")
            command = [str(prefix / "bin/python"), "-m", "pip", "install", "-qq", wanted, "PyMySQL"]
            if subprocess.run(command, check=False).returncode:
                raise LabError(f"cannot install {wanted}, for the reason above; check ANSIBLE_CORE and the network")
            _use_released_requirements(prefix)
            (prefix / "programs").mkdir(exist_ok=True)
            for name in _PROGRAMS:
                (prefix / "programs" / name).unlink(missing_ok=True)
                (prefix / "programs" / name).symlink_to(f"../bin/{name}")
    return prefix


def _use_released_requirements(prefix: Path) -> None:
    """Let ansible-test take everything from the package index, instead of source archives on other sites."""
    for path in prefix.glob("lib/*/site-packages/ansible_test/_data/requirements/sanity.*.txt"):
        path.write_text(re.sub(r" @ https://\S+", "", path.read_text()))


def program(name: str) -> str:
    """Return the path of a command: Ansible's from the selected series, any other from the virtual environment."""
    if selected() and name in _PROGRAMS:
        return str(ensure(selected()) / "programs" / name)
    return str(Path(sys.executable).with_name(name))


def search_path() -> str:
    """Return a PATH that finds the same commands as ``program``."""
    directories = (os.path.dirname(program("ansible")), os.path.dirname(sys.executable), os.environ["PATH"])
    return os.pathsep.join(dict.fromkeys(directories))


if __name__ == "__main__":
    try:
        program("ansible")
    except LabError as error:
        raise SystemExit(str(error)) from error
