"""Export of the pip settings to a file, for a program that runs with a clean environment and another HOME."""

from __future__ import annotations

import configparser
from collections.abc import Mapping
from pathlib import Path


def write_for(home: Path, environment: Mapping[str, str]) -> Path:
    """Write ``~/.config/pip/pip.conf`` under ``home``: the user's settings, overridden by the environment."""
    settings = configparser.RawConfigParser()
    user_home = Path(environment.get("HOME", "/nonexistent"))
    settings.read(
        [
            user_home / ".pip" / "pip.conf",
            Path(environment.get("XDG_CONFIG_HOME", user_home / ".config")) / "pip" / "pip.conf",
            environment.get("PIP_CONFIG_FILE", "/nonexistent"),
        ]
    )
    if not settings.has_section("global"):
        settings.add_section("global")
    proxy = environment.get("https_proxy") or environment.get("HTTPS_PROXY")
    if proxy:
        settings.set("global", "proxy", proxy)
    for name in sorted(environment):
        if name.startswith("PIP_") and name not in {"PIP_CONFIG_FILE", "PIP_REQUIRE_VIRTUALENV"}:
            settings.set("global", name[4:].lower().replace("_", "-"), environment[name])
    target = home / ".config" / "pip" / "pip.conf"
    target.parent.mkdir(parents=True, exist_ok=True)
    target.touch(mode=0o600)
    with target.open("w", encoding="utf-8") as out:
        settings.write(out)
    return target
