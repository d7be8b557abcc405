# SPDX-License-Identifier: GPL-3.0-or-later
"""Defects that the simulation must find, each applied to the product for the duration of a test."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper import fence_plan, lease, missed_failover
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import auto_repair
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import errant
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication.plan import Planner
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import ServerState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology import durability, forgotten, proof

from .scenario import WITH_DISK_FAULTS, WITH_WITNESSES
from .seams import Change, everywhere


@dataclasses.dataclass(frozen=True)
class Mutant:
    """``failure``: a pattern for ``History.finding``. ``seed``: where the search starts; this seed found it last."""

    changes: Callable[[], list[Change]]
    failure: str
    seed: int


def _readmits_a_leaving_replica() -> list[Change]:
    """A semi-sync replica that becomes a read replica is locked out and readmitted in turn."""
    return [(Planner, "_is_leaving", lambda self, state: False)]


def _repoints_only_read_replicas() -> list[Change]:
    """A semi-sync replica that missed a failover stays with the old primary: neither manager nor keeper acts."""
    original = auto_repair.replicas_to_repoint

    def read_replicas(term: Any, *arguments: Any) -> tuple[str, ...]:
        return tuple(name for name in original(term, *arguments) if name in {m.name for m in term.read_replicas})

    return [*everywhere(original, read_replicas), (missed_failover, "missed_term", lambda *arguments: None)]


def _quorum_one_too_small() -> list[Change]:
    original = durability.freeze_required
    return everywhere(original, lambda n, k: max(original(n, k) - 1, 1))


def counts_on_k_copies() -> list[Change]:
    """The proof counts on k copies of a commit. Few generated scenarios show that, so it has its own."""
    return everywhere(durability.guaranteed_copies, lambda k: k)


def _lease_outlives_its_evidence() -> list[Change]:
    original = lease.evidence
    return everywhere(original, lambda facts, timing: original(facts, dataclasses.replace(timing, lease=2.0)))


def _never_fences() -> list[Change]:
    return [(fence_plan, "_demoted_by", lambda facts, seen: None)]


def _does_not_archive() -> list[Change]:
    return everywhere(errant.archive, lambda *arguments, **options: "nowhere")


def _overlooks_sidecars() -> list[Change]:
    """What only a sidecar witness has received does not count as received."""
    return [(ServerState, "received", ServerState.stored)]


def trusts_settings() -> list[Change]:
    """Every replica with the right settings counts as having what it acknowledged."""
    return [(forgotten, "examine", lambda member, inherited: forgotten.Finding("settings"))]


def ignores_the_manager() -> list[Change]:
    """The elected server need not have what the manager saw committed."""
    original = proof.prove
    return everywhere(original, lambda *arguments: original(*arguments[:5]))


MUTANTS = {
    "kept_from_settings": Mutant(lambda: [*trusts_settings(), *ignores_the_manager()], r"lost: ", WITH_DISK_FAULTS + 5),
    "readmits_a_leaving_replica": Mutant(_readmits_a_leaving_replica, r"endless: no end after .*LockOut", 73),
    "repoints_only_read_replicas": Mutant(_repoints_only_read_replicas, r"operator: .*--limit mysql_control", 133),
    "quorum_one_too_small": Mutant(_quorum_one_too_small, r"lost: ", 163),
    "lease_outlives_its_evidence": Mutant(_lease_outlives_its_evidence, r"lease: ", 6),
    "never_fences": Mutant(_never_fences, r"not_fenced: ", 6),
    "does_not_archive": Mutant(_does_not_archive, r"discarded: .* unarchived", 93),
    "overlooks_sidecars": Mutant(_overlooks_sidecars, r"lost: ", WITH_WITNESSES + 683),
}
