"""Start a lab: its engine, its hosts, and the distance between them."""

from __future__ import annotations

from lab import collection_tree, conda_forge, distance, engine, faults, hosts, inventory
from lab.config import Config
from lab.distance import links
from lab.progress import log_progress


def up(conf: Config) -> None:
    if conf.distance:
        links.parse(conf.distance)
    with engine.in_use():
        client = engine.ensure()
        collection_tree.ensure()
        conda_forge.ensure_mysql(conf.mysqld, conf.next_mysqld)
        hosts.up(client, conf, lambda where, names: inventory.write(conf, where, names))
    wanted = conf.distance or distance.current(conf)
    if conf.distance or wanted != links.NONE:
        distance.apply(conf, faults.open_lab(conf).where, wanted)
        log_progress(f"distance: {wanted}")
