"""The stage of the drill cluster_month: the cluster, its load, and the manager's view of it."""

from __future__ import annotations

import contextlib
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui.client import SOCKET, Client

from drills.core.checks import Check
from harness import access
from harness.innodb_cluster import WITHIN, InnoDBCluster
from harness.manager import CONTROL_HOST
from harness.progress import log_progress
from lab.process import wait_until

_VARIABLES = {
    "mysql_ha_innodb_cluster": True,
    "mysql_ha_manager_hosts": "mysql_control",
    "manager_cluster_defaults": {"hooks": {"after": [{"name": "drill", "run": ["/bin/true"]}]}},
}
_SAMPLE_EVERY = 0.5


class Stage:
    """``samples``: the manager's write state, with the Unix time of each request that it answered."""

    def __init__(self, cluster: InnoDBCluster, place: Path) -> None:
        self.cluster, self.hosts, self.place = cluster, cluster.hosts, place
        self.writer = cluster.writer(place, connections=4, fresh_connections=1)
        self.samples: list[tuple[float, str]] = []
        self._manager = Client(f"/proc/{self.hosts.pid(CONTROL_HOST)}/root{SOCKET}")

    def prepare(self) -> None:
        """Deploy a manager with the drill's hook, unless there is one."""
        config = self.hosts.run(CONTROL_HOST, "cat", "/etc/lossless-mysql-ha/manager.json", check=False)
        if "/bin/true" not in config:
            self.play("manager")

    @contextlib.contextmanager
    def under_load(self) -> Iterator[None]:
        end = threading.Event()
        sampler = threading.Thread(target=self._sample, args=(end,), daemon=True)
        with self.writer:
            sampler.start()
            try:
                yield
            finally:
                end.set()
                sampler.join()

    def _sample(self, end: threading.Event) -> None:
        while not end.wait(_SAMPLE_EVERY):
            # Some playbooks restart the manager. judge.agrees fails without samples.
            with contextlib.suppress(HaError):
                self.samples.append((time.time(), self.status().get("writes", {}).get("state", "unknown")))

    def status(self) -> dict[str, Any]:
        """Return the manager's status of the cluster."""
        return dict(self._manager.get("api", "status")["clusters"][self.cluster.access.cluster])

    def play(self, playbook: str, **variables: Any) -> str:
        log_progress(f"running playbook {playbook}")
        return access.play(f"lossless.mysql_ha.{playbook}", **{**_VARIABLES, **variables})

    def sql(self, name: str, statement: str) -> str:
        return self.hosts.sql(name, statement)

    @property
    def primary(self) -> str:
        return self.cluster.primary()[0]

    def successors(self) -> list[str]:
        """Return the secondaries in the order in which the group would elect them."""
        return sorted(self.cluster.secondaries(), key=lambda name: self.sql(name, "SELECT @@server_uuid"))

    def acknowledged(self, after: float) -> list[float]:
        """Return the Unix times of the acknowledgements since then."""
        return [at for line in self.writer.elsewhere("") if (at := float(line["ended_wall"])) > after]

    def seconds_until(self, what: str, condition: Callable[[], object]) -> float:
        began = time.monotonic()
        wait_until(lambda: bool(condition()), deadline=WITHIN, what=what, hint=lambda: str(self.status()["reasons"]))
        return time.monotonic() - began

    def until_reported(self, name: str, words: str) -> None:
        """Wait until the manager gives a reason about this member that contains these words."""
        self.seconds_until(
            f"the manager reports '{words}' for {name}",
            lambda: any(each.startswith(f"{name}: ") and words in each for each in self.status()["reasons"]),
        )

    def until_writes(self) -> float:
        """Wait for writes that began after this call, and return for how many seconds there were none."""
        began = time.time()
        # An acknowledgement that was under way is no sign of recovery.
        self.seconds_until("writes resume", lambda: len(self.acknowledged(began + 1)) >= 20)
        return self.acknowledged(began + 1)[0] - began

    def election(self, old: str, after: float) -> dict[str, Any]:
        """Wait for the history entry of an election since that Unix time, and for its hook."""

        def last() -> dict[str, Any]:
            found = self.status().get("last_recovery") or {}
            return found if found and found["at"] > after and found["old_primary"] == old and found["hooks"] else {}

        self.seconds_until(f"the manager records the successor of {old}", last)
        return last()


Event = Callable[[Stage], Sequence[Check]]
