"""MySQL Router with connection sharing, on the application host of a semi-sync lab."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

from harness.access import Endpoint
from harness.paths import WORK
from harness.playbooks import Playbooks

WRITER = Endpoint("127.0.0.1", 6546)


@contextlib.contextmanager
def sharing() -> Iterator[None]:
    playbooks = Playbooks(WORK / "router", mysql_ha_connection_sharing=True)
    playbooks.run("router", router_instances=[{"name": "sharing", "port": WRITER.port}])
    try:
        yield
    finally:
        playbooks.run("router", router_instances=[{"name": "sharing", "state": "absent"}])
