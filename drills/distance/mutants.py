"""The mutants of the distance drills: a defect in the library that the hosts' services run, and the check it fails."""

from __future__ import annotations

from collections.abc import Mapping

from drills.core.service_mutant import Mutant
from harness import keeper, manager

MUTANTS: Mapping[str, Mutant] = {
    # A failover needs every replica, instead of n-k+1.
    "every_replica_required": Mutant(
        "zone_lost",
        "resumed",
        manager.UNIT,
        "topology/durability.py",
        "return max(n - guaranteed_copies(k) + 1, 1)",
        "return n",
    ),
    # The primary waits only for its neighbor, and its heartbeat reports the configured count instead of the real one.
    "one_acknowledgement": Mutant(
        "city_lost",
        "no_acknowledged_transaction_lost",
        keeper.UNIT,
        "server/schema.py",
        "@@GLOBAL.rpl_semi_sync_source_wait_for_replica_count,",
        "2,",
        "SET GLOBAL rpl_semi_sync_source_wait_for_replica_count = 1",
    ),
    # One connected replica renews the lease, instead of k.
    "lease_on_one_replica": Mutant(
        "city_partitioned",
        "port_closed",
        keeper.UNIT,
        "keeper/lease_quorum.py",
        "if len(moments) < row.k:\n        return None\n    most_recent = sorted(moments, reverse=True)[: row.k]",
        "if not moments:\n        return None\n    most_recent = [max(moments)]",
    ),
    # The manager lowers k although nobody allowed it.
    "lowers_k_alone": Mutant(
        "two_cities",
        "stalled",
        manager.UNIT,
        "manager/recover.py",
        "lower_k=config.lower_k,",
        'lower_k="to_remaining",',
    ),
}


def of(drill: str) -> list[str]:
    return [name for name, mutant in MUTANTS.items() if mutant.drill == drill]
