"""Run the deployed services from the library of an earlier commit, for comparisons on the same servers."""

from __future__ import annotations

import contextlib
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path

from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper.config import PATH as KEEPER_CONFIG
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import PATH as MANAGER_CONFIG

from harness import configuration, keeper, manager, released
from harness.cluster import Cluster

CURRENT = "current"
HEALTH_UNIT = "lossless-mysql-ha-health"
_UNRELEASED_KEYS = ("max_write_stall", "failure_timeout", "warm_up_timeout")
_LIBRARY = Path("/usr/lib/lossless-mysql-ha-baseline")


def _units(cluster: Cluster) -> dict[str, tuple[str, ...]]:
    servers = {member.name: (keeper.UNIT, HEALTH_UNIT) for member in cluster.access.members}
    return {manager.CONTROL_HOST: (manager.UNIT,), **servers}


def use(cluster: Cluster, release: str) -> None:
    """Restart the services with the current library, or else with the installed baseline."""
    for host, units in _units(cluster).items():
        for unit in units:
            drop_in = Path(f"/run/systemd/system/{unit}.service.d/baseline.conf")
            write = f"mkdir -p {drop_in.parent}; printf '[Service]\\nEnvironment=PYTHONPATH={_LIBRARY}\\n' >{drop_in}"
            cluster.hosts.run(host, "sh", "-ec", f"rm -f {drop_in}" if release == CURRENT else write)
        # Not a restart, in which a keeper would leave its connections to a release that cannot resume them.
        cluster.hosts.run(
            host, "sh", "-ec", 'systemctl stop "$@"; systemctl daemon-reload; systemctl start "$@"', "-", *units
        )
    cluster.repair()


@contextlib.contextmanager
def installed(cluster: Cluster, commit: str, newer_keys: Sequence[str] = ()) -> Iterator[None]:
    """Install that commit's library, and remove the configuration keys that it would refuse."""
    with tempfile.TemporaryDirectory() as directory:
        plugins = (released.export(commit, Path(directory, _LIBRARY.name)) / "plugins").relative_to(directory)
        archive = subprocess.run(["tar", "-cC", directory, str(plugins)], capture_output=True, check=True).stdout
    removed = dict.fromkeys((*_UNRELEASED_KEYS, *newer_keys))
    try:
        for host in _units(cluster):
            cluster.hosts.container(host).put_archive(str(_LIBRARY.parent), archive)
        servers = [member.name for member in cluster.access.members]
        with (
            configuration.changed(cluster.hosts, servers, KEEPER_CONFIG, removed),
            configuration.changed(cluster.hosts, [manager.CONTROL_HOST], MANAGER_CONFIG, removed),
        ):
            yield
    finally:
        use(cluster, CURRENT)
        for host in _units(cluster):
            cluster.hosts.run(host, "rm", "-rf", str(_LIBRARY))
