"""Delay, jitter and loss between the zones of a routed lab, applied where this machine routes between them.

Traffic within a zone, and to or from this machine, is not affected. A change keeps all connections.
"""

from __future__ import annotations

import re
import statistics

from docker.models.containers import Container

from lab import geography, hosts, router
from lab.config import Config
from lab.distance import links, netem, queueing
from lab.errors import LabError
from lab.network import Addresses

_FILE = "distance"


def apply(config: Config, where: Addresses, text: str) -> None:
    """Replace all distances.

    :raises LabError: the text is invalid, or the lab is not routed. Nothing was changed then.
    """
    places = geography.load(config, where)
    subnets = {place.zone: where.subnet(host) for host, place in places.places.items()}
    paths = {(subnets[one], subnets[other]): link for (one, other), link in links.resolve(text, places).items()}
    router.expect_possible()
    if netem.available():
        netem.apply(config, list(subnets.values()), paths)
    else:
        queueing.apply(config, where, paths)
    (config.state / _FILE).write_text(text)


def current(config: Config) -> str:
    """Return the text that was last applied."""
    path = config.state / _FILE
    return path.read_text() if path.exists() else links.NONE


def forget(config: Config) -> None:
    """Clean up after the lab is down: its rules and queueing disciplines are gone, but not the delay line."""
    queueing.stop(config)
    (config.state / _FILE).unlink(missing_ok=True)


def round_trip_ms(source: Container, address: str, count: int = 9) -> float:
    """Return the median round trip from a host to an address.

    :raises LabError: there is no answer.
    """
    output = hosts.execute(source, ["ping", "-c", str(count), "-i", "0.03", "-W", "2", address], check=False)
    times = [float(found) for found in re.findall(r"time=([\d.]+) ms", output)]
    if not times:
        raise LabError(f"{source.name} gets no answer from {address}; run: python -m lab heal")
    return statistics.median(times)
