# SPDX-License-Identifier: BSD-2-Clause
"""The steps of convergence. Each makes one change, so that a run can be killed between any two. Pure.

A step names the server on which it acts (``name``, ``server_uuid``), and the executor verifies that identity on the
acting connection. ``sentence`` describes the step to the operator. The class names appear in results, so they must not
change.
"""

from __future__ import annotations

import dataclasses
from typing import Union

from ..gtid import EMPTY, GtidSet
from ..server.state import TermRow

NEW_DESCRIPTION = "members' names, addresses or locations"
"""The reason for a membership record that keeps the semi-sync replicas and k."""


@dataclasses.dataclass(frozen=True)
class OpenForAdministration:
    """Set super_read_only off and read_only on: the administration account can write, applications cannot."""

    name: str
    server_uuid: str

    @property
    def sentence(self) -> str:
        return f"allow only the administration account to write on {self.name}"


@dataclasses.dataclass(frozen=True)
class CreateSchema:
    name: str
    server_uuid: str
    upgrade: bool = False

    @property
    def sentence(self) -> str:
        return f"{'upgrade' if self.upgrade else 'create'} the schema lossless_ha on {self.name}"


@dataclasses.dataclass(frozen=True)
class Disarm:
    """Disable source-side semi-sync on a replica where no client is waiting. If enabled, it blocks the applier."""

    name: str
    server_uuid: str

    @property
    def sentence(self) -> str:
        return f"disable source-side semi-sync on {self.name}: it is not the primary"


@dataclasses.dataclass(frozen=True)
class StopAcknowledging:
    """Disable replica-side semi-sync and restart the receiver, which would otherwise keep acknowledging."""

    name: str
    server_uuid: str
    why: str
    restart: bool = True

    @property
    def sentence(self) -> str:
        return f"disable replica-side semi-sync on {self.name}: {self.why}"


@dataclasses.dataclass(frozen=True)
class LockOut:
    """On the primary, lock unclaimed replication accounts and kill their dump threads."""

    name: str
    server_uuid: str
    accounts: tuple[str, ...]
    members: tuple[str, ...]

    @property
    def sentence(self) -> str:
        return f"lock {', '.join(self.accounts)} on {self.name}, so that {', '.join(self.members)} cannot acknowledge"


@dataclasses.dataclass(frozen=True)
class Readmit:
    name: str
    server_uuid: str
    account: str
    member: str

    @property
    def sentence(self) -> str:
        return f"unlock {self.account} on {self.name}, so that {self.member} can replicate"


@dataclasses.dataclass(frozen=True)
class Clone:
    """Replace a server's data with a donor's. ``wipes`` describes what is overwritten; "" for an empty server.

    ``registered``: it is still in the membership record, which the primary cannot change without it.
    """

    name: str
    server_uuid: str
    donor: str
    donor_uuid: str
    donor_host: str
    donor_port: int
    wipes: str = ""
    registered: bool = False

    @property
    def sentence(self) -> str:
        lost = f", overwriting {self.wipes} (it is listed in expendable)" if self.wipes else ""
        return f"clone {self.name} from {self.donor}{lost}"


@dataclasses.dataclass(frozen=True)
class TakeOver:
    """Make a surviving server the primary of a new term, without acknowledgement. It stays read-only."""

    name: str
    server_uuid: str
    row: TermRow

    @property
    def sentence(self) -> str:
        rest = ", and register the empty servers" if self.row.n else ""
        return f"make {self.name} the primary of term {self.row.term}, unproven{rest}"


@dataclasses.dataclass(frozen=True)
class EndWaitingCommits:
    """Make a blocked server read-only. Its waiting commits complete only after their clients were disconnected."""

    name: str
    server_uuid: str

    @property
    def sentence(self) -> str:
        return f"disconnect the clients of {self.name}, disable semi-sync there, and make it read-only"


@dataclasses.dataclass(frozen=True)
class StopReceivers:
    """Stop the receivers of this member and of ``others`` at once: one that is connecting takes seconds to stop."""

    name: str
    server_uuid: str
    others: tuple[str, ...] = ()

    @property
    def sentence(self) -> str:
        return f"stop the receiver of {', '.join((self.name, *self.others))}"


@dataclasses.dataclass(frozen=True)
class CatchUp:
    """Apply these transactions without any delay: from the server's own logs, or from ``donor``."""

    name: str
    server_uuid: str
    gtids: GtidSet
    donor: str = ""

    @property
    def sentence(self) -> str:
        return f"apply {len(self.gtids)} transactions on {self.name}, from {self.donor or 'its own logs'}"


@dataclasses.dataclass(frozen=True)
class Repoint:
    """Re-point a replica to the primary. ``wait``: wait until the receiver is connected.

    ``base``: where a witness continues if it has received less. It does not count when steps are compared.
    """

    name: str
    server_uuid: str
    primary: str
    user: str
    acknowledge: bool
    why: str
    wait: bool = True
    base: GtidSet = dataclasses.field(default=EMPTY, compare=False)

    @property
    def sentence(self) -> str:
        return f"re-point {self.name} to {self.primary} as {self.user}: {self.why}"


@dataclasses.dataclass(frozen=True)
class ResetWitness:
    """Empty an unregistered witness, or the sidecar witness of this server. Errant transactions are archived."""

    name: str
    server_uuid: str
    why: str

    @property
    def sentence(self) -> str:
        return f"empty the witness on {self.name}, and archive its errant transactions there: {self.why}"


@dataclasses.dataclass(frozen=True)
class SetDelay:
    """Change SOURCE_DELAY while the receiver runs, which keeps the relay logs."""

    name: str
    server_uuid: str
    seconds: int

    @property
    def sentence(self) -> str:
        if not self.seconds:
            return f"remove the replication delay of {self.name}"
        return f"set the replication delay of {self.name} to {self.seconds} s"


@dataclasses.dataclass(frozen=True)
class SetAside:
    """Stop replication on a read replica that has errant transactions; see ``repoint.stop_errant_replica``."""

    name: str
    server_uuid: str
    gtids: GtidSet

    @property
    def sentence(self) -> str:
        return f"stop replication on {self.name}: it has errant transactions ({self.gtids})"


@dataclasses.dataclass(frozen=True)
class GoOnline:
    """Clear offline_mode on a fenced, read-only server.

    On a replica this happens once it replicates from the primary; on the primary, before any replica can connect.
    """

    name: str
    server_uuid: str
    primary: str

    @property
    def sentence(self) -> str:
        why = "it is the primary" if self.name == self.primary else f"it replicates from {self.primary}"
        return f"unfence {self.name} (offline_mode off): {why}"


@dataclasses.dataclass(frozen=True)
class StartThreads:
    name: str
    server_uuid: str
    what: str

    @property
    def sentence(self) -> str:
        return f"start the {self.what} on {self.name}"


@dataclasses.dataclass(frozen=True)
class StopThreads:
    """Stop the applier and the receiver.

    ``clients``: how many semi-sync replicas, including this one, must be connected to the primary so that its commits
    continue without it; 0 if no commit depends on this replica.
    """

    name: str
    server_uuid: str
    primary: str
    clients: int = 0

    @property
    def sentence(self) -> str:
        return f"stop the receiver and the applier on {self.name}"


@dataclasses.dataclass(frozen=True)
class WaitVerified:
    """Wait for the consistency check that a rewound server's own host runs against the primary."""

    name: str
    server_uuid: str
    primary: str

    @property
    def sentence(self) -> str:
        return f"wait until the rewound server {self.name} is verified against {self.primary}"


@dataclasses.dataclass(frozen=True)
class WaitConnected:
    name: str
    server_uuid: str
    primary: str

    @property
    def sentence(self) -> str:
        return f"wait until {self.name} is connected to {self.primary}"


@dataclasses.dataclass(frozen=True)
class WaitReceived:
    """Wait until a replica has received what the primary has executed. Until then its ACKs would only delay commits.

    ``applied``: also wait until it has executed that. Until then a failover to it would take as long.
    """

    name: str
    server_uuid: str
    primary: str
    gtids: GtidSet
    applied: bool = False

    @property
    def sentence(self) -> str:
        how = "applied" if self.applied else "received"
        return f"wait until {self.name} has {how} what {self.primary} has committed"


@dataclasses.dataclass(frozen=True)
class Acknowledge:
    """Enable replica-side semi-sync and restart the receiver. Only if registered, or before the first registration.

    ``by_sidecar``: its sidecar witness acknowledges in its place.
    """

    name: str
    server_uuid: str
    by_sidecar: bool = False

    @property
    def sentence(self) -> str:
        if self.by_sidecar:
            return f"let the sidecar witness of {self.name} acknowledge"
        return f"enable replica-side semi-sync on {self.name}"


@dataclasses.dataclass(frozen=True)
class Arm:
    """Enable source-side semi-sync on the primary: k acknowledgements, AFTER_SYNC, no timeout."""

    name: str
    server_uuid: str
    k: int

    @property
    def sentence(self) -> str:
        return (
            f"make {self.name} wait for {self.k} acknowledgement{'s' if self.k != 1 else ''} (AFTER_SYNC, no timeout)"
        )


@dataclasses.dataclass(frozen=True)
class WriteTerm:
    """Append a membership record, once ``holders`` have received everything that the primary has committed.

    ``row.no_tx_base`` is the observed counter of unacknowledged commits. The executor reads it before and after that
    wait, and writes only if it is unchanged. ``holders``: the names of the members of ``row`` that must have
    everything. ``remove_source``: then remove the primary's own replication channel. Until the record is written, that
    channel is the only sign that it is due (``situation.is_demoted``).
    """

    name: str
    server_uuid: str
    row: TermRow
    holders: tuple[str, ...]
    what: str
    remove_source: bool = False

    @property
    def sentence(self) -> str:
        return (
            f"once {', '.join(self.holders)} received all commits of {self.name}, write"
            f" membership record {self.row.term}.{self.row.revision}: {self.what}"
        ) + (f"; then remove the replication channel of {self.name}" if self.remove_source else "")


@dataclasses.dataclass(frozen=True)
class AllowWrites:
    name: str
    server_uuid: str

    @property
    def sentence(self) -> str:
        return f"allow writes on {self.name}"


Step = Union[
    OpenForAdministration,
    CreateSchema,
    Disarm,
    StopAcknowledging,
    LockOut,
    Readmit,
    Clone,
    TakeOver,
    EndWaitingCommits,
    StopReceivers,
    CatchUp,
    Repoint,
    ResetWitness,
    SetDelay,
    SetAside,
    GoOnline,
    StartThreads,
    StopThreads,
    WaitConnected,
    WaitVerified,
    WaitReceived,
    Acknowledge,
    Arm,
    WriteTerm,
    AllowWrites,
]
