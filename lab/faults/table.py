"""All faults: by name, what each does, and its way back."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from lab.faults import clients, clock, disk, host, keeper, mysqld, network, replication, shutdown
from lab.faults.target import Target


@dataclass(frozen=True)
class Fault:
    """A fault: how it is done, how it is undone, what it is."""

    inject: Callable[[Target], None]
    heal: Callable[[Target], None]
    description: str
    takes: tuple[str, ...] = ()


def nothing_to_heal(target: Target) -> None:
    """What this did cannot be undone, or undoes itself."""


FAULTS: dict[str, Fault] = {
    "host_frozen": Fault(
        host.host_frozen,
        host.heal_host_frozen,
        "every process of the host stands still (docker pause); its kernel still answers ARP, ping and TCP's handshake",
    ),
    "host_gone": Fault(
        host.host_gone,
        host.heal_host_gone,
        "the host stops at once (docker kill), addresses and all; not a power loss: what was written to files survives",
    ),
    "isolate": Fault(
        network.isolate,
        network.heal_isolate,
        "nothing in or out of the host but SSH from this machine, so that Ansible still reaches it",
    ),
    "isolate_all": Fault(network.isolate_all, network.heal_isolate, "nothing at all in or out of the host"),
    "cut": Fault(
        network.cut,
        network.heal_cut,
        "the link to --peer, in one direction (out: what HOST sends is lost; in: what it should receive) or both",
        ("peer", "direction"),
    ),
    "hang": Fault(
        mysqld.hang, mysqld.heal_hang, "SIGSTOP to mysqld: connections are accepted by the kernel, nobody answers"
    ),
    "disk_full": Fault(
        disk.disk_full, disk.heal_disk_full, "not one block is free on the file system of the data directory"
    ),
    "clock_step": Fault(
        clock.clock_step,
        clock.heal_clock_step,
        "mysqld (and the collection's own services) see the clock --seconds off, by libfaketime; the first step "
        "restarts them: for a step while they run, inject --seconds 0 first",
        ("seconds",),
    ),
    "mysqld_kill": Fault(
        mysqld.mysqld_kill, mysqld.heal_mysqld, "kill -9 of mysqld; systemd starts it again as its unit says"
    ),
    "mysqld_kill_no_restart": Fault(
        mysqld.mysqld_kill_no_restart,
        mysqld.heal_mysqld,
        "kill -9 of mysqld with Restart=no: it stays dead until healed",
    ),
    "slow_applier": Fault(
        replication.slow_applier,
        replication.heal_applier,
        "a client holds FLUSH TABLES WITH READ LOCK for --percent of every second: the receiver keeps up and "
        "acknowledges, the applier does not (nor do writers, on a primary)",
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
        "systemctl stop: with whatever the unit does before; it stays down until healed",
    ),
    "replication_cut": Fault(
        network.replication_cut,
        network.heal_replication_cut,
        "nothing between this database host and the others; applications and managers reach all of them",
    ),
    "announcement_lost": Fault(
        network.announcement_lost,
        network.heal_announcement_lost,
        "this host does not hear announcements of the virtual addresses (gratuitous ARP, unsolicited advertisement)",
    ),
    "address_at_boot": Fault(
        network.address_at_boot,
        network.heal_address_at_boot,
        "from its next boot on the first virtual address stands on this host for ever, by nobody's lease",
    ),
    "keeper_killed": Fault(
        keeper.keeper_killed,
        keeper.heal_keeper_killed,
        "kill -9 of the keeper, with no restart and no cleanup by its unit: only the kernel ends the lease",
    ),
    "keeper_frozen": Fault(
        keeper.keeper_frozen, keeper.heal_keeper_frozen, "SIGSTOP to the keeper, until its watchdog restarts it"
    ),
    "ruleset_flushed": Fault(
        keeper.ruleset_flushed, nothing_to_heal, "every nftables table is deleted, except the lab's and Docker's"
    ),
    "ruleset_at_boot": Fault(
        keeper.ruleset_at_boot,
        keeper.heal_ruleset_at_boot,
        "the nftables ruleset is saved while the write port is open, and loaded at every boot",
    ),
    "applier_error": Fault(
        replication.applier_error,
        replication.heal_applier_error,
        "the applier stops with an error at its next change of --table; the receiver goes on and acknowledges",
        ("table",),
    ),
    "replication_filter": Fault(
        replication.replication_filter,
        replication.heal_replication_filter,
        "a replica receives, acknowledges and does not apply what is written into the schema of --table",
        ("table",),
    ),
    "errant_transaction": Fault(
        replication.errant_transaction,
        nothing_to_heal,
        "a transaction that only this server has; healing does not take it away",
    ),
    "semi_sync_off": Fault(
        replication.semi_sync_off,
        replication.heal_semi_sync_off,
        "the primary no longer waits for acknowledgements: asynchronous from now on",
    ),
    "connections_exhausted": Fault(
        clients.connections_exhausted,
        clients.heal_connections_exhausted,
        "max_connections clients stay connected (error 1040)",
    ),
    "local_clients": Fault(
        clients.local_clients,
        clients.heal_local_clients,
        f"clients on the host itself write into {clients.CLIENTS_TABLE} and note in {clients.CLIENTS_NOTES} "
        "what was acknowledged",
    ),
    "long_transaction": Fault(
        clients.long_transaction,
        clients.heal_long_transaction,
        "a client holds a transaction on --table open",
        ("table",),
    ),
    "authentication_cache_cold": Fault(
        clients.authentication_cache_cold, nothing_to_heal, "the server's cache of caching_sha2_password is empty"
    ),
    "applier_held": Fault(
        replication.applier_held,
        replication.heal_applier,
        "the same lock held without a break: received, never applied",
    ),
}
"""In the order in which they are healed: a host has to run before what is inside it can be mended."""
