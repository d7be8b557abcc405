"""The lab's SSH key pair. It is stored in build/ and gives access only to the lab."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

from lab import apt
from lab.config import Config
from lab.process import run


def ensure(config: Config) -> str:
    """Make the key pair if there is none; return the public key."""
    if not (shutil.which("ssh") and shutil.which("ssh-keygen")):
        apt.install(["openssh-client"])
    config.ssh_key.parent.mkdir(parents=True, exist_ok=True)
    if not config.ssh_key.exists():
        command = ["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", config.name, "-f", str(config.ssh_key)]
        run(command, timeout=30, hint=f"remove {config.ssh_key.parent} and run this again")
    return config.ssh_key.with_suffix(".pub").read_text()


def control_path_dir(config: Config) -> Path:
    """Return this lab's directory for SSH control sockets. It is short because a socket path has at most 108 bytes."""
    return Path("/tmp") / f".{config.name}-cp"


def forget(config: Config) -> None:
    """Close Ansible's persistent SSH connections and delete the known host keys; the next lab has new hosts."""
    directory = control_path_dir(config)
    if directory.is_dir():
        for socket in directory.iterdir():
            close = ["ssh", "-O", "exit", "-o", f"ControlPath={socket}", "lab"]
            subprocess.run(close, check=False, capture_output=True, stdin=subprocess.DEVNULL, timeout=10)
        shutil.rmtree(directory, ignore_errors=True)
    (config.ssh_key.parent / "known_hosts").unlink(missing_ok=True)


def options(config: Config) -> list[str]:
    """Return ssh options that leave the user's known_hosts untouched."""
    return [
        "-o",
        "StrictHostKeyChecking=no",
        "-o",
        f"UserKnownHostsFile={config.ssh_key.parent / 'known_hosts'}",
        "-o",
        "LogLevel=ERROR",
    ]
