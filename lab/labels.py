"""Labels that identify the lab, checkout and host of every Docker object."""

from __future__ import annotations

from lab.config import Config

NAME = "lossless.mysql_ha.lab"
CHECKOUT = "lossless.mysql_ha.checkout"
HOST = "lossless.mysql_ha.host"
LAYOUT = "lossless.mysql_ha.layout"
SPARE = "lossless.mysql_ha.spare"
OWNER = "lossless.mysql_ha.owner"


def labels(config: Config, host: str | None = None) -> dict[str, str]:
    found = {NAME: config.name, CHECKOUT: config.path_hash}
    if host:
        found[HOST] = host
    return found


def selector(config: Config) -> dict[str, str | list[str] | bool]:
    """Return a Docker filter that matches only this lab's objects."""
    return {"label": [f"{key}={value}" for key, value in labels(config).items()]}
