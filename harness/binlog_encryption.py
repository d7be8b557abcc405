"""Verify that a lab with LAB_BINLOG_ENCRYPTION really writes encrypted logs."""

from __future__ import annotations

from harness.cluster import Cluster
from harness.errors import HarnessError

_ENCRYPTED = "fd62696e"
_NEWEST = """cd "$0" && for index; do
    [ -s "$index" ] || continue
    file=$(tail -n 1 "$index") && echo "$file $(od -An -N4 -tx1 "$file" | tr -d ' ')"
done"""
_NEWEST_OF_WITNESS = """for file in $(ls /var/lib/lossless-mysql-ha-witness/witness.* 2>/dev/null | tail -n 1); do
    echo "$file $(od -An -N4 -tx1 "$file" | tr -d ' ')"
done"""


def require_if_configured(cluster: Cluster) -> int:
    """Read the magic number of each server's newest binlog, relay log and sidecar file. Return their number."""
    hosts, count = cluster.hosts, 0
    if not hosts.lab.config.binlog_encryption:
        return 0
    for member in cluster.access.members:
        paths = hosts.sql(member.name, "SELECT @@datadir, @@log_bin_index, @@relay_log_index").split()
        found = hosts.run(member.name, "sh", "-c", _NEWEST, *paths).splitlines()
        found += hosts.run(member.name, "sh", "-c", _NEWEST_OF_WITNESS).splitlines()
        plain = [line.split()[0] for line in found if not line.endswith(_ENCRYPTED)]
        if plain or not found:
            raise HarnessError(
                f"LAB_BINLOG_ENCRYPTION=yes, but {' and '.join(plain) or 'the binlog'} on {member.name} is not"
                " encrypted. If the lab was deployed without it, run make lab-down first"
            )
        count += len(found)
    return count
