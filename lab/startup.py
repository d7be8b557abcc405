"""Start and remove a lab: its engine, its hosts, and the distance between them."""

from __future__ import annotations

import os
from pathlib import Path

from docker import DockerClient

from lab import (
    collection_tree,
    conda_forge,
    distance,
    engine,
    faults,
    hosts,
    installation,
    inventory,
    reference,
    scratch,
)
from lab.config import Config
from lab.distance import links
from lab.errors import LabError
from lab.progress import log_progress


def up(conf: Config) -> None:
    if conf.distance:
        links.parse(conf.distance)
    with engine.in_use():
        client = engine.ensure()
        scratch.remove_abandoned(client)
        collection_tree.ensure()
        conda_forge.ensure_mysql(conf.mysqld, conf.next_mysqld)
        _settle_platform(client, conf)
        hosts.up(client, conf, lambda where, names: inventory.write(conf, where, names))
    wanted = conf.distance or distance.current(conf)
    if conf.distance or wanted != links.NONE:
        distance.apply(conf, faults.open_lab(conf).where, wanted)
        log_progress(f"distance: {wanted}")


def remove(client: DockerClient, conf: Config) -> None:
    """Remove the lab and its companions, with their data."""
    for lab in conf.with_companions():
        hosts.down(client, lab)
        distance.forget(lab)
        for file in (lab.inventory, lab.reference_marker, lab.tidy_marker):
            file.unlink(missing_ok=True)
    scratch.remove_abandoned(client)


def renew(conf: Config) -> None:
    """Replace the lab, in whatever state it is, by new hosts."""
    with engine.in_use():
        is_reference = conf.reference_marker.exists() and not conf.packages_mysql
        remove(engine.ensure(), conf)
        if is_reference:
            conf.reference_marker.touch()
        up(conf)


def _settle_platform(client: DockerClient, conf: Config) -> None:
    """Replace a drill's lab if the distribution's MySQL is needed. Refuse any other change of a lab's MySQL."""
    if conf.packages_mysql and conf.reference_marker.exists():
        log_progress("a drill has created this lab on stable Debian; replacing it, because this command needs sid")
        hosts.down(client, conf)
        conf.reference_marker.unlink()
    existing, named = hosts.containers(client, conf), os.environ.get("LAB_MYSQLD")
    is_for_drill = os.environ.get("LAB_PLATFORM") == reference.REFERENCE and not conf.dedicated
    mounts = (mount for each in existing for mount in each.attrs["Mounts"])
    has = next((Path(each["Source"]).name for each in mounts if each["Destination"] == installation.CURRENT), "")
    described = f"lab {conf.name} exists with {has or f'MySQL {reference.DISTRIBUTION_SERIES}'}"
    if not existing:
        conf.state.mkdir(parents=True, exist_ok=True)
        if is_for_drill and not conf.packages_mysql:
            conf.reference_marker.touch()
        conf.tidy_marker.unlink(missing_ok=True)
        if not conf.untidy:
            conf.tidy_marker.touch()
    elif named and has != (conf.mysqld.name if conf.mysqld else ""):
        raise LabError(f"LAB_MYSQLD={named}: {described}; run make lab-down first, or choose another LAB_NAME")
    elif is_for_drill and not named and conf.packages_mysql:
        log_progress(f"{described}, and is used as it is; for 8.4 on Debian 12, run make lab-down first")
