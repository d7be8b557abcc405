"""Build the archive for Galaxy, which requires the address of the repository. ``galaxy.yml`` has none."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path
from urllib.parse import urlsplit

import yaml

from lab import ansible_core

from .checkout_tools import CHECKOUT, files


def web_address(remote: str) -> str:
    """Return the web address of a Git remote, without credentials; empty for a local one."""
    parts = urlsplit(re.sub(r"^([^/:]+):(?!//)/?", r"ssh://\1/", remote.strip()))
    if parts.scheme not in ("http", "https", "ssh", "git") or not parts.hostname:
        return ""
    is_web = parts.scheme.startswith("http")
    site = f"{parts.scheme}://{parts.netloc.rpartition('@')[2]}" if is_web else f"https://{parts.hostname}"
    return site + parts.path.rstrip("/").removesuffix(".git")


def build(repository: str, directory: Path) -> Path:
    """Build a copy of the checkout with this address, and return the archive."""
    metadata = {**yaml.safe_load((CHECKOUT / "galaxy.yml").read_text()), "repository": repository}
    with tempfile.TemporaryDirectory() as copy:
        for name in files():
            Path(copy, name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(CHECKOUT / name, Path(copy, name), follow_symlinks=False)
        Path(copy, "galaxy.yml").write_text(yaml.safe_dump(metadata))
        command = [ansible_core.program("ansible-galaxy"), "collection", "build", "--force", copy]
        subprocess.run([*command, "--output-path", str(directory)], stdin=subprocess.DEVNULL, check=True)
    return directory / "{namespace}-{name}-{version}.tar.gz".format(**metadata)


def main() -> None:
    given = os.environ.get("REPOSITORY")
    remote = subprocess.run(
        ["git", "ls-remote", "--get-url"], cwd=CHECKOUT, capture_output=True, text=True, check=False
    )
    repository = web_address(given or remote.stdout)
    if not repository:
        cause = f"REPOSITORY is {given!r}, which is no URL" if given else "this checkout has no remote with a URL"
        raise SystemExit(
            f"Cannot build the archive: Galaxy requires the address of the repository, and {cause}."
            " Run: make archive REPOSITORY=https://HOST/PATH"
        )
    print(f"repository: {repository}", flush=True)
    build(repository, CHECKOUT / "build" / "archive")


if __name__ == "__main__":
    main()
