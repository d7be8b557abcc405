"""Keeper faults: process killed or stopped; nftables rules flushed or restored from a saved ruleset."""

from __future__ import annotations

from lab.errors import LabError
from lab.faults import units
from lab.faults.target import Target

UNIT = "lossless-mysql-ha-keeper.service"
NO_CLEANUP = f"/run/systemd/system/{UNIT}.d/zz-lab-no-cleanup.conf"
SAVED_RULESET = "/etc/lab-ruleset.nft"
RULESET_UNIT = "lab-ruleset.service"

_TABLES = "nft list tables | grep -Ev '^table (netdev lab_.*|ip6? nat)$'"
"""Lists all tables except those of the lab's faults and of Docker's DNS."""
_RESTORE = f"""\
[Unit]
Before=network-online.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/sbin/nft -f {SAVED_RULESET}
[Install]
WantedBy=multi-user.target
"""


def keeper_killed(target: Target) -> None:
    """Kill the keeper without restart or cleanup, so that only the kernel can expire the lease."""
    pid = _running_pid(target)
    units.write(target, NO_CLEANUP, "[Service]\nRestart=no\nExecStopPost=\n")
    units.signal_and_wait(target, UNIT, pid, "KILL")


def heal_keeper_killed(target: Target) -> None:
    if target.running and units.remove(target, NO_CLEANUP):
        target.run("systemctl", "reset-failed", UNIT, check=False)
        target.run("systemctl", "start", UNIT)


def keeper_frozen(target: Target) -> None:
    units.signal_and_wait(target, UNIT, _running_pid(target), "STOP")


def heal_keeper_frozen(target: Target) -> None:
    if target.running:
        units.resume(target, UNIT)


def _running_pid(target: Target) -> int:
    pid = units.main_pid(target, UNIT)
    if not pid:
        raise LabError(f"the keeper is not running on {target.host}; deploy it first: make deployed")
    return pid


def ruleset_flushed(target: Target) -> None:
    """Delete the tables in one nftables transaction, as a firewall reload does."""
    target.expect_running()
    flush = f"""tables=$({_TABLES}) || exit 0; echo "$tables" | sed 's/^/delete /' | nft -f - && echo flushed"""
    if target.run("sh", "-c", flush) != "flushed":
        raise LabError(f"{target.host} has no nftables rules to flush; is the write port enabled?")


def ruleset_at_boot(target: Target) -> None:
    """Save the current ruleset, including the lease, and load it at every boot."""
    target.expect_running()
    target.run("sh", "-c", f"{_TABLES} | while read -r table; do nft list $table; done >{SAVED_RULESET}")
    if "elements" not in target.run("cat", SAVED_RULESET):
        raise LabError(f"the ruleset of {target.host} holds no lease; choose the host whose write port is open")
    # A file that nft rejects would leave the host without any rules, and the fault without effect.
    target.run("unshare", "--net", "nft", "-f", SAVED_RULESET)
    units.write(target, f"/etc/systemd/system/{RULESET_UNIT}", _RESTORE)
    target.run("systemctl", "enable", RULESET_UNIT)


def heal_ruleset_at_boot(target: Target) -> None:
    if target.running and target.run("sh", "-c", f"rm {SAVED_RULESET} 2>/dev/null && echo saved", check=False):
        target.run("systemctl", "disable", "--now", RULESET_UNIT, check=False)
        units.remove(target, f"/etc/systemd/system/{RULESET_UNIT}")
