"""Production is copied as another cluster onto spare hosts, while it serves."""

from __future__ import annotations

import copy
import json
import time
from collections.abc import Iterator, Mapping
from typing import Any

from drills.core.checks import Check, check
from drills.disaster import application, judge
from drills.disaster.application import logs_in
from drills.disaster.stage import RESTORE, Stage, attempt, settled
from harness.archive import CONFIGURATION, Archive
from harness.backup_host import HOST
from harness.playbooks import Playbooks
from harness.second_cluster import SecondCluster
from harness.servers import Servers
from lab import existing_server
from lab import hosts as lab_hosts

NAME = "staging"
LONGEST_PAUSE = 10.0
_DUTIES = ("admin", "manager", "monitor", "reconcile", "keeper", "clone", "stream", "backup")
_CONNECTIONS = f"ss -Htn state established; grep -rhI --exclude='*.ext' '' {CONFIGURATION}"
"""The CA's ``.ext`` files list the addresses in the certificates that it issued, including the clone donor's."""
_SOURCES = "SELECT HOST FROM performance_schema.replication_connection_configuration"


def copied(stage: Stage) -> Iterator[Check]:
    staging = _hosts(stage)
    servers, production = staging.servers, stage.servers
    with stage.load() as load:
        stage.prepare(load)
        uuids = production.uuids()
        target = stage.moment(load)
        stage.archive.catch_up(production)
        began, primary = time.time(), production.primary()
        configuration, repository = stage.configuration(), stage.archive.files()
        source = {
            "mysql_ha_restore_from_cluster": stage.name,
            "mysql_ha_restore_from": HOST,
            "mysql_ha_restore_until": judge.format_time(target),
        }
        if not stage.mutant:
            yield from _overlaps(stage, staging, source)

        inventory = staging.write_inventory(stage.directory / "inventory" / "hosts.yml")
        playbooks = Playbooks(stage.directory, inventory, **source)
        playbooks.collections = stage.playbooks.collections
        done = playbooks.run(RESTORE)
        stage.facts["restores"] = [{"seconds": round(done.seconds), **done.report.get("restore", {})}]
        yield judge.reported(done.report, NAME, stage.archive.full_backups())
        yield attempt("events", lambda: judge.events(stage.shop.running_events(servers), servers.primary(), ()))
        yield settled("replicated", servers.problems, f"{len(servers.names)} members")
        yield stage.has_rows("exact", load, judge.history(uuids.values(), target), servers)
        yield attempt("identities", lambda: judge.identities(uuids.values(), servers.uuids()))
        yield attempt("application", lambda: check("application", stage.shop.problems(servers), "on every member"))
        yield attempt("accounts", lambda: _accounts(stage, servers))
        yield attempt("secrets", lambda: _secrets(stage, staging))
        yield attempt("serving", lambda: _serves(stage, staging))
        yield settled("manager", lambda: _manager_problems(stage, staging), "healthy, and a failover is possible")
        own = Archive(stage.hosts, staging.backup)
        own.wait_for_full_backup()
        yield check("backed_up", [] if own.full_backups() else ["it has none"], ", ".join(own.full_backups()))
        yield attempt("isolated", lambda: _isolated(stage, staging))

        changes = judge.repository_changes(repository, stage.archive.files())
        yield check("repository", changes + judge.changes(configuration, stage.configuration()), "unchanged")
        pause = judge.longest_pause(load.writes(), began, time.time())
        wrong = [*judge.changes(uuids, production.uuids()), *production.problems(), *stage.shop.problems(production)]
        wrong += [f"{primary} is no longer the primary"] if production.primary() != primary else []
        wrong += [f"writes paused for {pause:.1f} s"] if pause > LONGEST_PAUSE else []
        yield check("undisturbed", wrong, f"the longest pause was {pause:.1f} s")
        yield stage.has_rows("undisturbed", load, judge.history(uuids.values()))
        yield stage.archives(production)


def _hosts(stage: Stage) -> SecondCluster:
    """Create the spare hosts. Like all hosts that receive a clone, they need production's site-specific settings."""
    staging = SecondCluster(stage.hosts, NAME, 3)
    stage.cleanups.append(staging.remove)
    staging.inventory["children"]["production_backup"] = {"hosts": {HOST: staging.host(HOST)}}
    if stage.hosts.lab.config.untidy:
        containers = {name: stage.hosts.container(name) for name in ("db1", *staging.servers.names)}
        existing_server.make(stage.hosts.lab.config, containers, lab_hosts.execute)
    return staging


def _overlaps(stage: Stage, staging: SecondCluster, source: Mapping[str, Any]) -> Iterator[Check]:
    """Run with the confirmation, so that its absence cannot be the reason for the refusal."""
    production, vip = stage.servers, stage.cluster.access.address
    replica = min(set(production.names) - {production.primary()})
    with_vip, with_host = copy.deepcopy(staging.inventory), copy.deepcopy(staging.inventory)
    with_vip["vars"]["mysql_ha_vip_addresses"] = [vip]
    with_host["children"]["mysql"]["hosts"]["borrowed"] = staging.host(replica) | {"zone": "borrowed"}
    uuids = production.uuids()
    for name, changed, cause in (("vip", with_vip, vip), ("host", with_host, "borrowed")):
        inventory = staging.write_inventory(stage.directory / "inventory" / f"same_{name}.yml", changed)
        configuration = stage.configuration()
        done = Playbooks(stage.directory, inventory, **source).attempt(RESTORE, mysql_ha_restore_confirm=NAME)
        changes = [
            *judge.changes(uuids, production.uuids()),
            *judge.changes(configuration, stage.configuration()),
            *(f"{each} has data" for each in staging.servers.with_data()),
        ]
        yield judge.refused("overlap", done.status, done.output, cause, changes)


def _accounts(stage: Stage, servers: Servers) -> Check:
    """Compare the accounts with production's, apart from the replication accounts, which are named after server IDs."""

    def of(name: str) -> set[str]:
        return {each for each in stage.accounts(name) if not each.startswith("lossless_repl_")}

    return judge.accounts(of(stage.servers.primary()), {name: of(name) for name in servers.names})


def _secrets(stage: Stage, staging: SecondCluster) -> Check:
    where, directory = stage.hosts.lab.where, stage.hosts.lab.config.state / "secrets"
    ours = {duty: staging.passwords[f"mysql_ha_{duty}_password"] for duty in (*_DUTIES, "replication")}
    # The suffix is that of lab/group_vars/all.yml.
    theirs = {duty: (directory / duty).read_text().split()[0] + "+aA1" for duty in ours}
    wrong, authorities = [], set()
    for servers, own, other in ((staging.servers, ours, theirs), (stage.servers, theirs, ours)):
        primary = servers.primary()
        authorities.add(stage.hosts.run(primary, "cat", f"{CONFIGURATION}/tls/ca.pem"))
        users = {f"lossless_{duty}": duty for duty in _DUTIES}
        users |= {a.partition("@")[0]: "replication" for a in stage.accounts(primary) if a.startswith("lossless_repl_")}
        for name in servers.names:
            address = str(where.host(name))
            if not logs_in(address, "lossless_admin", own["admin"]):
                wrong.append(f"{name} rejects its own cluster's admin password")
            accepted = [user for user, duty in users.items() if logs_in(address, user, other[duty])]
            wrong += [f"{name} accepts the other cluster's password of {', '.join(accepted)}"] if accepted else []
    wrong += ["both clusters have the same CA"] if len(authorities) == 1 else []
    return check("secrets", wrong, "two CAs, and no password in common")


def _serves(stage: Stage, staging: SecondCluster) -> Check:
    insert = f"INSERT INTO {application.SCHEMA}.orders VALUES (3)"
    written = logs_in(staging.vip, application.USER, stage.shop.password, insert)
    return check("serving", [] if written else [f"{application.USER} cannot log in"], f"through {staging.vip}")


def _manager_problems(stage: Stage, staging: SecondCluster) -> list[str]:
    text = stage.hosts.run(staging.control, "mysql-ha", "--json", "status", check=False)
    clusters = json.loads(text).get("clusters", {}) if text.startswith("{") else {}
    if list(clusters) != [NAME]:
        return [f"mysql-ha status: {text[-300:]}"]
    return judge.manager_problems(clusters[NAME], staging.servers.uuids()[staging.servers.primary()])


def _isolated(stage: Stage, staging: SecondCluster) -> Check:
    """Look for production's addresses in the connections, the configuration and the replication sources."""
    addresses = {str(stage.hosts.lab.where.host(name)) for name in (*stage.servers.names, HOST)}
    addresses.add(stage.cluster.access.address)
    wrong = []
    for name in (staging.control, staging.backup, *staging.servers.names):
        text = stage.hosts.run(name, "sh", "-c", _CONNECTIONS)
        text += "\n" + stage.hosts.sql(name, _SOURCES) if name in staging.servers.names else ""
        wrong += [f"{name} uses {address}" for address in judge.mentioned(text, addresses)]
    return check("isolated", wrong, "no connection, setting or replication source has an address of production")
