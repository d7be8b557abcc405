"""The registry of all faults by name."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from lab.faults import clients, clock, disk, host, keeper, mysqld, network, places, power, replication, shutdown
from lab.faults.target import Target


@dataclass(frozen=True)
class Fault:
    """A fault's inject and heal functions, its description, and the options that it takes."""

    inject: Callable[[Target], None]
    heal: Callable[[Target], None]
    description: str
    takes: tuple[str, ...] = ()


def nothing_to_heal(target: Target) -> None:
    """Do nothing: the fault is irreversible or clears itself."""


def _of_a_place(fault: places.PlaceFault) -> Fault:
    cut = f"cut the host's whole {fault.level} off from the rest of a routed lab and from this machine"
    return Fault(fault.inject, fault.heal, f"{cut}; {'then stop all its hosts' if fault.lost else 'its hosts run on'}")


FAULTS: dict[str, Fault] = {
    **{fault.name: _of_a_place(fault) for fault in places.FAULTS},
    "host_frozen": Fault(
        host.host_frozen,
        host.heal_host_frozen,
        "pause every process of the host (docker pause); its kernel still answers ARP, ping and TCP handshakes",
    ),
    "host_gone": Fault(
        host.host_gone,
        power.heal,
        "stop the host at once (docker kill), including its addresses; unlike in a power loss, written data survives",
    ),
    "disk_hung": Fault(
        disk.disk_hung, disk.heal_disk_hung, "freeze the file system of the data directory: every write to it waits"
    ),
    "disk_slow": Fault(
        disk.disk_slow,
        disk.heal_disk_slow,
        f"limit the host to {disk.SLOW_WRITES_PER_SECOND} writes a second on its data disk",
    ),
    "power_loss": Fault(
        power.power_loss,
        power.heal,
        "stop the host, and those of --also, at one instant and discard their unsynced writes; --tail tears or zeroes "
        "the ends of their logs (needs LAB_COMPANION=power)",
        ("also", "tail"),
    ),
    "disk_lost": Fault(
        power.disk_lost, power.heal, "power_loss unless the host is off, then replace its data disk by an empty one"
    ),
    "isolate": Fault(
        network.isolate,
        network.heal_isolate,
        "drop all traffic of the host except SSH from this machine, so that Ansible still reaches it",
    ),
    "isolate_all": Fault(network.isolate_all, network.heal_isolate, "drop all traffic of the host"),
    "cut": Fault(
        network.cut,
        network.heal_cut,
        "partition the host from --peer, in one or both directions (out: drop what HOST sends; in: what it receives)",
        ("peer", "direction"),
    ),
    "hang": Fault(
        mysqld.hang, mysqld.heal_hang, "SIGSTOP to mysqld: the kernel accepts connections, but mysqld does not respond"
    ),
    "disk_full": Fault(disk.disk_full, disk.heal_disk_full, "fill the file system of the data directory completely"),
    "mysqld_kill": Fault(
        mysqld.mysqld_kill, mysqld.heal_mysqld, "kill -9 mysqld; systemd restarts it as configured in its unit"
    ),
    "mysqld_kill_no_restart": Fault(
        mysqld.mysqld_kill_no_restart,
        mysqld.heal_mysqld,
        "kill -9 mysqld with Restart=no: it stays down until healed",
    ),
    "slow_applier": Fault(
        replication.slow_applier,
        replication.heal_applier,
        "hold FLUSH TABLES WITH READ LOCK for --percent of every second: the receiver keeps up and "
        "acknowledges while the applier lags (on a primary, writers are slowed)",
        ("percent",),
    ),
    "shutdown_while_commits_wait": Fault(
        shutdown.shutdown_while_commits_wait,
        shutdown.heal_shutdown,
        "replication_cut, then the statement SHUTDOWN as soon as a remote client's COMMIT waits; down until healed",
    ),
    "mysqld_stop": Fault(
        mysqld.mysqld_stop,
        mysqld.heal_mysqld_stop,
        "systemctl stop, including the unit's pre-stop steps; mysqld stays down until healed",
    ),
    "replication_cut": Fault(
        network.replication_cut,
        network.heal_replication_cut,
        "partition this database host from the other database hosts; applications and managers still reach all of them",
    ),
    "announcement_lost": Fault(
        network.announcement_lost,
        network.heal_announcement_lost,
        "drop VIP announcements (gratuitous ARP, unsolicited neighbor advertisements) that arrive at this host",
    ),
    "address_at_boot": Fault(
        network.address_at_boot,
        network.heal_address_at_boot,
        "configure the first VIP statically on this host from its next boot, without a lease",
    ),
    "keeper_killed": Fault(
        keeper.keeper_killed,
        keeper.heal_keeper_killed,
        "kill -9 the keeper, with no restart and no cleanup by its unit: only the kernel expires the lease",
    ),
    "keeper_frozen": Fault(
        keeper.keeper_frozen, keeper.heal_keeper_frozen, "SIGSTOP to the keeper, until its watchdog restarts it"
    ),
    "ruleset_flushed": Fault(
        keeper.ruleset_flushed, nothing_to_heal, "delete every nftables table except the lab's and Docker's"
    ),
    "ruleset_at_boot": Fault(
        keeper.ruleset_at_boot,
        keeper.heal_ruleset_at_boot,
        "save the nftables ruleset while the write port is open, and load it at every boot",
    ),
    "applier_error": Fault(
        replication.applier_error,
        replication.heal_applier_error,
        "make the applier fail at its next change to --table; the receiver keeps running and acknowledging",
        ("table",),
    ),
    "replication_filter": Fault(
        replication.replication_filter,
        replication.heal_replication_filter,
        "filter out the schema of --table: the replica receives and acknowledges its changes but does not apply them",
        ("table",),
    ),
    "errant_transaction": Fault(
        replication.errant_transaction,
        nothing_to_heal,
        "commit an errant transaction on this server; healing does not remove it",
    ),
    "semi_sync_off": Fault(
        replication.semi_sync_off,
        replication.heal_semi_sync_off,
        "disable semi-sync on the primary, which makes replication asynchronous",
    ),
    "connections_exhausted": Fault(
        clients.connections_exhausted,
        clients.heal_connections_exhausted,
        "hold max_connections connections open (error 1040)",
    ),
    "local_clients": Fault(
        clients.local_clients,
        clients.heal_local_clients,
        f"run clients on the host that write to {clients.CLIENTS_TABLE} and log acknowledged commits "
        f"in {clients.CLIENTS_NOTES}",
    ),
    "long_transaction": Fault(
        clients.long_transaction,
        clients.heal_long_transaction,
        "hold a transaction on --table open",
        ("table",),
    ),
    "authentication_cache_cold": Fault(
        clients.authentication_cache_cold, nothing_to_heal, "flush the server's caching_sha2_password cache"
    ),
    "applier_held": Fault(
        replication.applier_held,
        replication.heal_applier,
        "hold FLUSH TABLES WITH READ LOCK continuously: transactions are received but never applied",
    ),
    "clock_step": Fault(
        clock.clock_step,
        clock.heal_clock_step,
        "shift the clock of mysqld and the collection's services by --seconds, using libfaketime; the first step "
        "and healing restart them, so use --seconds 0 before and after a step of running services",
        ("seconds",),
    ),
}
"""In healing order: a host must be reachable and running before anything on it can be healed, and healing
``clock_step`` restarts its services."""
