# SPDX-License-Identifier: BSD-2-Clause
"""Find every obstacle to migrating a server outside the inventory into the cluster. Pure."""

from __future__ import annotations

import dataclasses
import re
from typing import Collection, Iterator, Mapping, Optional, Sequence

from ..backup.manifest import CLONE, MYSQLDUMP
from ..group.preflight import check_tables
from ..group.state import SINGLE_PRIMARY, Tables
from ..server.account_hosts import is_host_name
from ..server.dialect import Dialect, version_tuple
from ..server.unfit_tables import UnfitTables, check_engines, listed
from ..upgrade import checks as upgrade
from ..upgrade.series import series_between
from . import settings
from .obstacle import UNCHECKED, Obstacle

_TO_SEE_ALL_OBJECTS = ("SELECT", "SHOW VIEW", "TRIGGER", "EVENT")
PRIVILEGES = (
    *_TO_SEE_ALL_OBJECTS,
    *("PROCESS", "FLUSH_TABLES", "REPLICATION CLIENT", "REPLICATION SLAVE"),
    *("CREATE TEMPORARY TABLES", "BACKUP_ADMIN", "XA_RECOVER_ADMIN", "SYSTEM_VARIABLES_ADMIN"),
)
"""What the account on the source needs: to copy it, to replicate from it, and to make it read-only."""
_GTID_MODES = ("OFF", "OFF_PERMISSIVE", "ON_PERMISSIVE", "ON")
_MANAGED_PLUGINS = re.compile("rpl_semi_sync_.*|clone|auth_socket|group_replication|keyring_.*")
_RUN = "Run on the source:"


@dataclasses.dataclass(frozen=True)
class SourceFacts:
    """The facts that were read from the migration's source. Table and account names are quoted for SQL.

    :param account: that of the migration; ``privileges``: its global ones.
    :param settings: its normalized values of ``settings.DEFAULTS``.
    :param plugins: the loaded plugins and components, and whether each is stored in the data directory.
    :param missing_here: the plugins whose library the backup host's MySQL lacks, if that is installed.
    :param filters: its binlog filters; ``replica_filters``: its global replication filters.
    :param hosts: the host part of each account that is not locked.
    :param bypassing: the accounts that fencing does not stop, each with the statements that change that.
    :param upgrade: read only if the cluster runs a newer release.
    :param unread: the error for each fact that could not be read.
    """

    version: str
    account: str = ""
    privileges: Collection[str] = PRIVILEGES
    variables: Mapping[str, str] = dataclasses.field(default_factory=dict)
    settings: Mapping[str, str] = dataclasses.field(default_factory=dict)
    plugins: Mapping[str, bool] = dataclasses.field(default_factory=dict)
    missing_here: Sequence[str] = ()
    not_innodb: Sequence[str] = ()
    without_primary_key: Sequence[str] = ()
    with_floats: Sequence[str] = ()
    filters: Sequence[str] = ()
    replica_filters: Sequence[str] = ()
    replicates: bool = False
    has_term: bool = False
    has_events: bool = False
    has_time_zones: bool = False
    hosts: Mapping[str, str] = dataclasses.field(default_factory=dict)
    bypassing: Mapping[str, Sequence[str]] = dataclasses.field(default_factory=dict)
    upgrade: Optional[upgrade.Facts] = None
    unread: Mapping[str, str] = dataclasses.field(default_factory=dict)


@dataclasses.dataclass(frozen=True)
class Target:
    """A member, as it runs or as it will be deployed.

    :param version: a release, a series for its newest release, or empty if it is unknown.
    :param options: as ``my_print_defaults`` prints them.
    :param plugins: None until it has the data, like ``has_time_zones``.
    """

    name: str
    version: str
    server_id: int = 0
    settings: Mapping[str, str] = dataclasses.field(default_factory=dict)
    options: Sequence[str] = ()
    plugins: Optional[Collection[str]] = None
    has_time_zones: Optional[bool] = None

    @property
    def release(self) -> tuple[int, ...]:
        return version_tuple(f"{self.version}.999")


def expected_version(planned: str, installed_here: str) -> str:
    """Replace a series with the backup host's release of it. A mirror need not offer the vendor's newest release."""
    return installed_here if installed_here.startswith(f"{planned}.") else planned


def find_obstacles(
    source: SourceFacts,
    targets: Sequence[Target],
    method: str,
    *,
    copies: bool,
    replicates_back: bool,
    is_group: bool = False,
) -> list[Obstacle]:
    """Return every obstacle. ``copies``: the source is still to be copied, with ``method``."""
    found = [
        *_access(source, replicates_back),
        *_binlog(source),
        *_topology(source, targets),
        *_tables(source, is_group),
    ]
    found += _method(source, method) if copies else ()
    found += check_as_replica(source) if replicates_back else ()
    found += settings.compare(source.settings, {each.name: each.settings for each in targets})
    found += _accounts(source)
    for target in targets:
        own = (*_versions(source, target, method, copies), *_server_objects(source, target, method))
        found += [each for each in own if each not in found]
    return found


def _access(source: SourceFacts, replicates_back: bool) -> Iterator[Obstacle]:
    yield from check_privileges(source, replicates_back)
    if any(each not in source.privileges for each in _TO_SEE_ALL_OBJECTS):
        yield Obstacle("NOT CHECKED: the objects that the account cannot see", "Grant its privileges.", code=UNCHECKED)
    for fact, error in source.unread.items():
        yield Obstacle(f"NOT CHECKED: {fact} ({error})", "Fix that error.", code=UNCHECKED)


def check_privileges(source: SourceFacts, replicates_back: bool) -> Iterator[Obstacle]:
    # A rollback enables the events, whoever their definers are.
    definers = ("SYSTEM_USER", Dialect(version_tuple(source.version)).set_definer_privilege)
    back = ("RELOAD", "REPLICATION_SLAVE_ADMIN", *(definers if source.has_events else ()))
    missing = [each for each in (*PRIVILEGES, *(back if replicates_back else ())) if each not in source.privileges]
    if missing:
        grant = f"GRANT {', '.join(missing)} ON *.* TO {source.account}"
        yield Obstacle(f"the account {source.account} lacks privileges", _RUN, [grant])


def _binlog(source: SourceFacts) -> Iterator[Obstacle]:
    variables = source.variables
    if variables.get("log_bin") == "OFF":
        yield Obstacle("the source has no binlog", "Remove skip_log_bin from its option files, and restart it.")
    for name, value in (("binlog_format", "ROW"), ("binlog_row_image", "FULL")):
        if variables.get(name, value) != value:
            fix = "Run this on the source, and let the applications reconnect:"
            yield Obstacle(f"the source needs {name}={value}", fix, [f"SET PERSIST {name} = '{value}'"])
    modes = _GTID_MODES[_GTID_MODES.index(variables.get("gtid_mode", "ON")) + 1 :]
    if modes:
        yield Obstacle(
            "the source needs gtid_mode=ON",
            "Run each statement on the source and its replicas before the next. If one reports ongoing transactions,"
            " repeat it. To find statements that GTIDs forbid, set enforce_gtid_consistency to WARN beforehand:",
            ["SET PERSIST enforce_gtid_consistency = ON", *(f"SET PERSIST gtid_mode = {mode}" for mode in modes)],
        )
    if source.filters:
        problem = f"the source's binlog is filtered: {', '.join(source.filters)}"
        yield Obstacle(problem, "Remove the filters from its option files, and restart it.")


def _topology(source: SourceFacts, targets: Sequence[Target]) -> Iterator[Obstacle]:
    if source.replicates:
        yield Obstacle(
            "the source replicates from other servers, so making it read-only would not stop the writes",
            "Name the primary, and stop any replication into it.",
        )
    if source.has_term:
        yield Obstacle(
            "the source has been a member of a cluster of this collection",
            "Use replace_server to move that cluster, or drop the schema lossless_ha if it is left over.",
        )
    if source.variables.get("server_id") == "0":
        yield Obstacle("the source serves no replica with server_id=0", _RUN, ["SET PERSIST server_id = 1"])
    for each in targets:
        if each.server_id and source.variables.get("server_id") == str(each.server_id):
            yield Obstacle(f"{each.name} has the source's server_id", "Set another mysql_ha_server_id for it.")


def _tables(source: SourceFacts, is_group: bool) -> Iterator[Obstacle]:
    """Yield what the cluster's topology refuses, with the statements that fix it."""
    tables = Tables(not_innodb=tuple(source.not_innodb), without_key=tuple(source.without_primary_key))
    reasons = (
        check_tables(tables, SINGLE_PRIMARY) if is_group else check_engines(UnfitTables(not_innodb=tables.not_innodb))
    )
    refused = {each.code for each in reasons}
    if "tables_not_innodb" in refused:
        yield Obstacle(
            f"tables are not InnoDB: {listed(source.not_innodb)}",
            "Convert them on the source, which blocks writes to each meanwhile:",
            [f"ALTER TABLE {table} ENGINE = InnoDB" for table in source.not_innodb],
        )
    if "tables_without_primary_key" in refused:
        key = "my_row_id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT INVISIBLE PRIMARY KEY"
        yield Obstacle(
            f"tables have no primary key, which an InnoDB Cluster needs: {listed(source.without_primary_key)}",
            "Add one on the source. If a table has no AUTO_INCREMENT column or partitions, an invisible one works:",
            [f"ALTER TABLE {table} ADD COLUMN {key}" for table in source.without_primary_key],
        )


def _method(source: SourceFacts, method: str) -> Iterator[Obstacle]:
    if method == CLONE and "clone" not in source.plugins:
        yield Obstacle("CLONE needs its plugin on the source", _RUN, ["INSTALL PLUGIN clone SONAME 'mysql_clone.so'"])
    if method == CLONE and source.missing_here:
        yield Obstacle(
            f"CLONE needs the libraries of the source's plugins on the backup host: {', '.join(source.missing_here)}",
            "Install the source's edition of MySQL, use a dump, or if they are not needed run on the source:",
            [f"UNINSTALL PLUGIN {name}" for name in source.missing_here],
        )
    if method == MYSQLDUMP and source.with_floats:
        yield Obstacle(
            f"mysqldump would round FLOAT values to six digits in {listed(source.with_floats)}",
            "Set mysql_ha_source_method to clone or mydumper.",
        )


def check_as_replica(source: SourceFacts) -> Iterator[Obstacle]:
    """Yield the obstacles to replicating from the cluster."""
    enabled = [
        name
        for name, value in source.variables.items()
        if re.fullmatch("rpl_semi_sync_.*_enabled", name) and value == "ON"
    ]
    if enabled:
        yield Obstacle(
            "with semi-sync, the source would acknowledge the cluster's commits or block its own applier",
            _RUN,
            [f"SET PERSIST {name} = OFF" for name in enabled],
        )
    if source.replica_filters or source.variables.get("replica_skip_errors", "OFF") != "OFF":
        yield Obstacle(
            "as a replica, the source would skip changes",
            "Remove the options replicate_* and replica_skip_errors from its option files, and restart it.",
        )


def _accounts(source: SourceFacts) -> Iterator[Obstacle]:
    for account, statements in source.bypassing.items():
        yield Obstacle(
            f"fencing does not stop {account}, which has SUPER, CONNECTION_ADMIN or SYSTEM_USER",
            "If an application uses it, run these statements on the source.",
            statements,
            name=account,
        )
    named = [account for account, host in source.hosts.items() if is_host_name(host)]
    if named and source.variables.get("skip_name_resolve") == "OFF":
        yield Obstacle(
            f"the members resolve no host names, so these accounts cannot log in: {listed(named)}",
            "Give each an address or a subnet on the source, with RENAME USER.",
            name="host_names",
        )


def _versions(source: SourceFacts, target: Target, method: str, copies: bool) -> Iterator[Obstacle]:
    ours, theirs = target.release, version_tuple(source.version)
    if not ours:
        fix = "Install MySQL there, or set mysql_ha_install_from to a vendor's repository."
        yield Obstacle(f"NOT CHECKED: the release of {target.name}, which is unknown", fix, code=UNCHECKED)
        return
    if ours < theirs:
        problem = f"the source runs {source.version}, newer than the cluster's {target.version}"
        yield Obstacle(problem, "Install that release or a later one.")
        return
    crossed = series_between(theirs, ours)
    if len(crossed) > 1:
        yield Obstacle(
            f"MySQL does not support replication from {source.version} to {target.version}",
            f"Migrate to {crossed[0].name}, and upgrade the cluster afterwards.",
            name="upgrade_path_unsupported",
        )
    if copies and method == CLONE and not Dialect(ours).clone_compatible(theirs):
        version = target.version if target.version.count(".") > 1 else f"presumably the newest {target.version}"
        yield Obstacle(
            f"CLONE needs the same series, and before 8.0.37 the same release ({source.version}, {version})",
            "Install the source's release and upgrade afterwards, or set mysql_ha_source_method to mydumper.",
        )
    if source.upgrade is not None:
        facts = dataclasses.replace(source.upgrade, options=target.options)
        # A dump builds its indexes anew.
        facts = facts if method == CLONE else dataclasses.replace(facts, spatial_indexes=())
        reasons = [reason for series in crossed for reason in upgrade.check_data(facts, series)]
        reasons += upgrade.check_release(facts, ours)
        for each in reasons:
            fix = each.next_step.replace("On the primary", "On the source").replace(", and run site", "")
            yield Obstacle(each.message, fix, name=each.code, code=each.code)


def _server_objects(source: SourceFacts, target: Target, method: str) -> Iterator[Obstacle]:
    """Yield what a dump leaves out, and the plugins that only the source's option files load."""
    for name, stored in source.plugins.items():
        loaded = stored and method == CLONE if target.plugins is None else name in target.plugins
        if not loaded and not _MANAGED_PLUGINS.fullmatch(name):
            yield Obstacle(
                f"the plugin or component {name} does not come with the data",
                "Load it on every member: a plugin with plugin_load_add in an option file, a component with INSTALL"
                " COMPONENT.",
                name=name,
            )
    if source.has_time_zones and not (method == CLONE if target.has_time_zones is None else target.has_time_zones):
        yield Obstacle(
            "a dump lacks the time zone tables, without which CONVERT_TZ() returns NULL",
            "Once the members replicate, load them again on the source with mysql_tzinfo_to_sql.",
            name="time_zone_tables",
        )
