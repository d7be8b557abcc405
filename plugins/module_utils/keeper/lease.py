# SPDX-License-Identifier: BSD-2-Clause
"""Decide whether this host may hold a VIP or the write port now. Pure: facts and the time in, an action out.

The lease means that k semi-sync replicas were replicating from this server a short time ago. There are two kinds of
evidence:

* an acknowledged commit: the primary's heartbeat returned, so they were replicating at the time *before it was sent*.
  It does not count if an unregistered session may have acknowledged it (``foreign_ack``);
* without such a commit, the answers of the replicas themselves (``lease_quorum``). A large transaction or a global
  read lock delays every commit, and is no reason to disconnect clients.

A failover must first stop the receivers of n-k+1 of them, after which neither kind of evidence is possible. The VIP is
therefore released at most one lease after the receivers stop, whatever hangs meanwhile, and without any need to reach
this host. The loop may carry out a release as a ``suspension`` first, in which the VIP serves nothing either.

``decide`` guarantees the following for any input (``tests/unit/keeper`` checks this, also against mutated copies):

1. the VIP is acquired, kept or renewed only while that *evidence* is at most one lease old, and this server was seen
writable and named by the latest term at most one lease ago. The replicas' answers count only for the membership record
under which they were collected, and only after a heartbeat of this term was acknowledged;
2. it is acquired only on a heartbeat, and a layer-2 VIP only after a recent probe that no other host answered;
3. it is not acquired on an overdue lease, because a server that barely keeps up would make it flap;
4. a VIP that is held without such evidence is released by the next decision; one that is not held is never released;
5. a clock jump makes evidence too old or puts it in the future; both count as no evidence.
"""

from __future__ import annotations

import dataclasses
import math
from typing import Optional

from ..topology.lineage import was_forced_since
from .lease_quorum import Confirmation

NOTHING = "nothing"
PROBE = "probe"
WAIT = "wait"
TAKE = "take"
HOLD = "hold"
RENEW = "renew"
RELEASE = "release"

NOBODY = "nobody"
CANDIDATE = "candidate"
ENTITLED = "entitled"

KERNEL_LATENESS = 1.0
"""Seconds by which the kernel may be late in removing an address whose lifetime has expired.

net/ipv4/devinet.c and net/ipv6/addrconf.c check lifetimes at most once a second. Measured: 0.4 s.
"""

SLOW_PROBE_EVERY = 0.5
"""Seconds between probes once another host has kept the VIP for longer than any keeper could."""


PROBE_MAX_AGE = 0.1
"""Seconds for which an unanswered probe stays valid after it ends. Another host may take the VIP in the meantime, but a
busy host may be a few ticks late.
"""


@dataclasses.dataclass(frozen=True)
class Timing:
    """The lease timing, in seconds.

    ``failover_notice``: the shortest time for which a primary must be unresponsive before a failover may start.
    """

    tick: float = 0.02
    heartbeat_interval: float = 0.5
    lease: float = 1.5
    probe_wait: float = 0.03
    failover_notice: float = 2.0

    @property
    def bound(self) -> float:
        """Return how long after the last evidence a running keeper may still hold the VIP."""
        return self.lease + self.tick

    @property
    def kernel_bound(self) -> float:
        """Return the same bound for a killed or frozen keeper. The kernel counts whole seconds and may be late."""
        return self.lease + 1.0 + KERNEL_LATENESS

    @property
    def suspension(self) -> float:
        """Return for how long connections are suspended after the lease, before they are reset."""
        return min(2 * self.heartbeat_interval, 1.0)

    @property
    def commit_margin(self) -> float:
        """Return how long a heartbeat's commit may take, so that one late heartbeat still does not end the lease."""
        return self.lease - 2 * self.heartbeat_interval - self.tick

    @property
    def doubt_after(self) -> float:
        """Return the age at which a lease is overdue, because a heartbeat was missed."""
        return 2 * self.heartbeat_interval

    @property
    def ask_after(self) -> float:
        """Return the age of the last heartbeat at which the next is late and the semi-sync replicas are polled."""
        return 1.2 * self.heartbeat_interval


def problems(timing: Timing) -> tuple[str, ...]:
    """Return the problems with this timing; empty if it is consistent. Each starts with the name of a setting.

    ``2 heartbeat_interval + tick <= lease``: one late heartbeat must not release the VIP. ``lease + tick <
    failover_notice``: the old primary must release the VIP before another server is promoted.
    """
    found = []
    for field in dataclasses.fields(timing):
        value = getattr(timing, field.name)
        if not (math.isfinite(value) and value > 0):
            found.append(f"{field.name} is {value}: it must be a number of seconds greater than 0")
    if found:
        return tuple(found)
    if timing.tick > timing.heartbeat_interval:
        found.append(
            f"tick ({timing.tick} s) must not be longer than heartbeat_interval ({timing.heartbeat_interval} s)"
        )
    least = 2 * timing.heartbeat_interval + timing.tick
    if least > timing.lease:
        found.append(
            f"lease ({timing.lease} s) must be at least 2 heartbeat_interval + tick ({least:g} s),"
            " or one late heartbeat would release the VIP"
        )
    if timing.bound >= timing.failover_notice:
        found.append(
            f"lease + tick ({timing.bound:g} s) must be shorter than failover_notice ({timing.failover_notice} s),"
            " or a new primary could be promoted before the old one has released the VIP"
        )
    if timing.probe_wait > timing.lease - timing.heartbeat_interval:
        found.append(
            f"probe_wait ({timing.probe_wait} s) must not be longer than lease - heartbeat_interval"
            f" ({timing.lease - timing.heartbeat_interval:g} s), or the lease could expire during the probe"
        )
    return tuple(found)


@dataclasses.dataclass(frozen=True)
class LocalStatus:
    """The last observation of the local server. ``asked_at``: the local clock before the query was sent.

    ``writable``: neither read-only nor offline. ``term`` is ``None`` if there is no membership record yet; ``k``,
    ``revision`` and ``primary_uuid`` are from that record.
    """

    asked_at: float
    server_uuid: str
    writable: bool
    term: Optional[int] = None
    revision: int = 0
    primary_uuid: str = ""
    k: int = 1
    offline: bool = False
    super_read_only: bool = False


@dataclasses.dataclass(frozen=True)
class Beat:
    """A heartbeat whose commit returned. ``sent_at``: the local clock before the statement was sent.

    ``source_active`` and ``wait_count`` are from the row itself, and show how many acknowledgements its commit awaited.
    ``doubted``: one of them may be foreign. ``undoubted_at`` is then the ``sent_at`` of the last heartbeat that counts.
    """

    sent_at: float
    server_uuid: str
    term: int
    sequence: int = 0
    source_active: bool = True
    wait_count: int = 1
    doubted: bool = False
    undoubted_at: float = -math.inf

    @property
    def evidence_at(self) -> float:
        return self.undoubted_at if self.doubted else self.sent_at

    def proves(self, k: int) -> bool:
        """Return whether this commit proves that k semi-sync replicas are replicating."""
        return k == 0 or (self.source_active and self.wait_count >= k)


def doubt(beat: Beat, previous: Optional[Beat]) -> Beat:
    """Return a heartbeat that a foreign session may have acknowledged. It neither renews nor shortens the lease."""
    fields = ("server_uuid", "term", "source_active", "wait_count")
    if previous is None or any(getattr(previous, name) != getattr(beat, name) for name in fields):
        return dataclasses.replace(beat, doubted=True)
    return dataclasses.replace(beat, doubted=True, undoubted_at=previous.evidence_at)


@dataclasses.dataclass(frozen=True)
class Facts:
    """Everything known at ``now``.

    ``gone``: why the local server has refused connections since ``seen``. ``confirmation``: the result of polling
    the semi-sync replicas. ``peer_term``: the newest term in which a peer has named another primary.
    """

    now: float
    seen: Optional[LocalStatus] = None
    beat: Optional[Beat] = None
    gone: str = ""
    stopping: bool = False
    confirmation: Optional[Confirmation] = None
    peer_term: int = 0


@dataclasses.dataclass(frozen=True)
class Probe:
    """A network probe for the VIP. ``other_mac``: the MAC address of another host that answered."""

    started_at: float
    other_mac: str = ""


@dataclasses.dataclass(frozen=True)
class AddressState:
    """The state of one VIP on this host.

    ``renewed_from``: the time of the evidence from which its kernel lifetime was computed. ``rival_at``: when a host
    (``rival``) last announced the VIP while this host held it. ``conflict_since``: since when every probe has been
    answered by another host.
    """

    held: bool = False
    renewed_from: float = -math.inf
    probe: Optional[Probe] = None
    rival_at: Optional[float] = None
    rival: str = ""
    conflict_since: Optional[float] = None


@dataclasses.dataclass(frozen=True)
class Claim:
    """This host's claim to the lease. ``code`` is a stable identifier, ``text`` is for display.

    ``standing``: ``nobody`` (not a writable primary), ``candidate`` (primary without a lease) or ``entitled`` (has it).
    """

    standing: str
    code: str
    text: str


@dataclasses.dataclass(frozen=True)
class Decision:
    action: str
    code: str
    text: str


def _age(now: float, then: float, limit: float) -> Optional[float]:
    """Return the age of evidence; ``None`` if it exceeds the limit or is in the future."""
    age = now - then
    return age if 0.0 <= age <= limit else None


def evidence(facts: Facts, timing: Timing) -> Optional[float]:
    """Return the latest time, within the lease, at which k semi-sync replicas were known to replicate from here."""
    seen, beat, confirmation = facts.seen, facts.beat, facts.confirmation
    if seen is None or beat is None or (beat.server_uuid, beat.term) != (seen.server_uuid, seen.term):
        return None
    moments = [beat.evidence_at]
    if confirmation is not None and (confirmation.server_uuid, confirmation.revision) == (
        seen.server_uuid,
        seen.revision,
    ):
        moments.append(confirmation.at)
    return max((at for at in moments if _age(facts.now, at, timing.lease) is not None), default=None)


def claim(facts: Facts, timing: Timing) -> Claim:
    """Return this host's claim to the lease."""
    candidate = _candidate(facts, timing)
    if candidate.standing == NOBODY:
        return candidate
    seen, beat = facts.seen, facts.beat
    if seen is None:
        raise AssertionError("a candidate has always been observed")
    if beat is None or beat.server_uuid != seen.server_uuid or beat.term != seen.term:
        return Claim(CANDIDATE, "no_lease", f"no heartbeat of term {seen.term} has been acknowledged yet")
    since = facts.now - beat.sent_at
    at = evidence(facts, timing)
    # With semi-sync off, no commit waits for an acknowledgement, so a late heartbeat has another cause.
    if not beat.proves(seen.k) and (at is not None or not beat.source_active):
        return Claim(
            CANDIDATE,
            "not_acknowledged",
            f"commits return without {seen.k} acknowledgement(s): semi-sync is"
            f" {'on' if beat.source_active else 'off'} and waits for {beat.wait_count}",
        )
    if beat.doubted:
        text = "an unregistered session may have acknowledged the last heartbeat"
        if at is None:
            return Claim(CANDIDATE, "lease_expired", f"{text}, and too few semi-sync replicas confirm their connection")
        return Claim(ENTITLED, "lease_vouched", f"primary of term {seen.term}; {text}, but enough members replicate")
    if at is None:
        return Claim(
            CANDIDATE,
            "lease_expired",
            f"no commit has been acknowledged for {since:.2f} s (lease {timing.lease:g} s), and too few semi-sync"
            " replicas confirm that they are connected: they are down or stopped, or this server hangs",
        )
    if at != beat.sent_at and facts.confirmation is not None:
        return Claim(
            ENTITLED,
            "lease_vouched",
            f"primary of term {seen.term}; no commit has returned for {since:.1f} s, but enough semi-sync replicas are"
            f" connected ({', '.join(facts.confirmation.by)}): a large transaction, a global lock or a full disk is"
            " delaying commits",
        )
    return Claim(
        ENTITLED,
        "lease_young",
        f"primary of term {seen.term}, heartbeat {beat.sequence} acknowledged, sent {since * 1000:.0f} ms ago",
    )


def _candidate(facts: Facts, timing: Timing) -> Claim:
    """Return whether the local server is the writable primary of the latest term, by its last observation."""
    seen = facts.seen
    if facts.stopping:
        return Claim(NOBODY, "stopping", "the keeper is stopping")
    if facts.gone:
        return Claim(NOBODY, "server_gone", f"mysqld is down: {facts.gone}")
    if seen is None:
        return Claim(NOBODY, "starting", "the local server has not answered yet")
    if _age(facts.now, seen.asked_at, timing.lease) is None:
        return Claim(
            NOBODY, "server_silent", f"the local server has not answered for {facts.now - seen.asked_at:.2f} s"
        )
    if seen.term is None:
        return Claim(NOBODY, "no_term", "the local server has no membership record: replication is not set up")
    if seen.primary_uuid != seen.server_uuid:
        return Claim(NOBODY, "not_primary", f"term {seen.term} names another primary ({seen.primary_uuid})")
    if not seen.writable:
        return Claim(NOBODY, "read_only", "the local server is read-only or offline")
    if was_forced_since(seen.term, facts.peer_term):
        return Claim(NOBODY, "superseded", f"another server was promoted by force: a peer has term {facts.peer_term}")
    return Claim(CANDIDATE, "primary", f"primary of term {seen.term}")


def heartbeat_term(facts: Facts, timing: Timing) -> Optional[int]:
    """Return the term to write heartbeats in, or ``None``. Only the writable primary of the latest term writes them."""
    if _candidate(facts, timing).standing != CANDIDATE or facts.seen is None:
        return None
    return facts.seen.term


def should_poll_replicas(facts: Facts, timing: Timing) -> bool:
    """Return whether to poll the replicas: this server has a heartbeat of this term, but a late or doubted one."""
    seen, beat = facts.seen, facts.beat
    if _candidate(facts, timing).standing != CANDIDATE or seen is None or beat is None:
        return False
    ours = (beat.server_uuid, beat.term) == (seen.server_uuid, seen.term)
    return ours and (beat.doubted or facts.now - beat.sent_at > timing.ask_after)


def stable_until(facts: Facts, timing: Timing) -> float:
    """Return until when time alone changes neither the claim nor the need to poll the replicas."""
    code = claim(facts, timing).code
    if facts.seen is None or code not in ("not_primary", "lease_young"):
        return facts.now
    late_at = facts.beat.sent_at + timing.ask_after if facts.beat and code == "lease_young" else math.inf
    return min(facts.seen.asked_at + timing.lease, late_at)


def decide(facts: Facts, address: AddressState, timing: Timing, *, probe_first: bool = True) -> Decision:
    """Decide the action for one VIP or the write port. The table in ``roles/vip/README.md`` documents this function.

    :param probe_first: probe the network before acquiring it. Only a layer-2 VIP can be probed.
    """
    own_claim = claim(facts, timing)
    if address.held:
        at = evidence(facts, timing)
        if own_claim.standing != ENTITLED or at is None:
            return Decision(RELEASE, own_claim.code, own_claim.text)
        rival = _rival(facts, address, timing)
        if rival:
            return Decision(RELEASE, "rival", rival)
        return Decision(RENEW if at > address.renewed_from else HOLD, own_claim.code, own_claim.text)
    if own_claim.standing == NOBODY:
        return Decision(NOTHING, own_claim.code, own_claim.text)
    probe = address.probe
    if own_claim.standing == CANDIDATE:
        # Probe once per claim, while the first heartbeat is in flight, so that the lease need not wait for the probe.
        return Decision(WAIT if probe or not probe_first else PROBE, own_claim.code, own_claim.text)
    if facts.beat is None or not 0 <= facts.now - facts.beat.sent_at <= timing.doubt_after:
        # Enough to keep the VIP but not to acquire it: it would soon have to be released again, possibly to a rival.
        return Decision(WAIT, "lease_overdue", f"{own_claim.text}: the next heartbeat is overdue")
    if not probe_first:
        return Decision(TAKE, own_claim.code, own_claim.text)
    if probe is None:
        return Decision(PROBE, own_claim.code, own_claim.text)
    since = _age(facts.now, probe.started_at, math.inf)
    # Use the same sum as ``loop`` does for its next wake-up, or rounding would cost a tick.
    if since is not None and facts.now < probe.started_at + timing.probe_wait:
        return Decision(WAIT, own_claim.code, own_claim.text)
    if probe.other_mac:
        text = f"{probe.other_mac} answers for the VIP"
        if address.conflict_since is not None and facts.now - address.conflict_since > timing.kernel_bound:
            text += (
                f", longer than any keeper could hold it ({timing.kernel_bound:g} s):"
                " another host uses this address; find it by its MAC address"
            )
            if since is not None and since < SLOW_PROBE_EVERY:
                return Decision(WAIT, "stranger_stays", text)
            return Decision(PROBE, "stranger_stays", text)
        return Decision(PROBE, "stranger", text + "; waiting for it to release the VIP")
    if since is None or since > timing.probe_wait + PROBE_MAX_AGE:
        return Decision(PROBE, own_claim.code, own_claim.text)
    return Decision(TAKE, own_claim.code, f"{own_claim.text}, no other host answered the probe")


def _rival(facts: Facts, address: AddressState, timing: Timing) -> str:
    """Return why to yield to another host: its announcement is newer than our evidence, which is overdue."""
    at = evidence(facts, timing)
    if at is None or address.rival_at is None or not address.rival_at > at:
        return ""
    since = facts.now - at
    if since <= timing.doubt_after:
        return ""
    return f"{address.rival} announced the VIP and the local heartbeat is overdue ({since:.2f} s)"


def kernel_lifetime(now: float, evidence_at: float, timing: Timing) -> int:
    """Return the VIP's kernel lifetime in whole seconds. It ends with the lease or at most a second later."""
    return max(1, math.ceil(timing.lease - max(now - evidence_at, 0.0)))
