"""The cases of ``settings_lost``."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Iterator

from drills.core.service_mutant import Mutant, installed
from drills.operations.stage import SCHEMA, WITHIN, Stage
from harness import keeper

MUTANTS = {
    "starts_unchecked": Mutant(
        "settings_lost", "start_refused", keeper.UNIT, "startup/check.py", "return int(bool(errors))", "return 0"
    )
}
_LINK, _LATER = "/etc/mysql/my.cnf", "/etc/mysql/mysql.conf.d/zzz-drill.cnf"
_OVERRIDE = "/etc/systemd/system/mysql.service.d/zz-drill-settings.conf"
_SETTINGS = "SELECT @@super_read_only, @@gtid_mode, @@log_bin, @@sync_binlog, @@relay_log_recovery"
_SAFE = ["1", "ON", "1", "1", "0"]
_ROWS = f"SELECT COUNT(*) FROM {SCHEMA}.orders"


def _shell(stage: Stage, name: str, script: str) -> str:
    return stage.cluster.hosts.run(name, "sh", "-c", script)


@contextlib.contextmanager
def _changed(stage: Stage, name: str, change: str, undo: str) -> Iterator[None]:
    try:
        _shell(stage, name, change)
        yield
    finally:
        _shell(stage, name, undo)


def overridden(stage: Stage) -> None:
    """A later option file, a unit override and SET PERSIST each change one setting of a replica."""
    name = stage.roles()[1][0]
    change = (
        f"printf '[mysqld]\\nskip-super-read-only\\n' > {_LATER}; chmod 0644 {_LATER};"
        f" printf '[Service]\\nExecStart=\\nExecStart=/usr/sbin/mysqld --relay-log-recovery\\n' > {_OVERRIDE};"
        " systemctl daemon-reload"
    )
    undo = (
        f"systemctl stop mysql; rm -f {_LATER} {_OVERRIDE}; systemctl daemon-reload;"
        " mysql-ha-settings --reset-persisted && systemctl start mysql"
    )
    mutant = installed(stage.cluster, MUTANTS[stage.mutant]) if stage.mutant else contextlib.nullcontext()
    with mutant, _changed(stage, name, change, undo):
        stage.sql(name, "SET PERSIST_ONLY sync_binlog = 0")
        for source in (_LATER, "the unit mysql", "SET PERSIST"):
            stage.expect_warning(f"({source})")
        outcome = _shell(stage, name, "systemctl restart mysql 2>/dev/null && echo started || echo refused")
        stage.expect("start_refused", f"{name} was {outcome}", lambda: outcome == "refused")
    stage.expect("settings_kept", name, lambda: stage.sql(name, _SETTINGS).split() == _SAFE)
    stage.whole()


def link_repointed(stage: Stage) -> None:
    """my.cnf becomes what mariadb-common makes it, and the primary crashes."""
    old = stage.roles()[0]
    text = "[client]\\nsocket = /run/mysqld/mysqld.sock\\n!includedir /etc/mysql/conf.d/\\n"
    change = f"mv {_LINK} {_LINK}.drill && printf '{text}' > {_LINK} && chmod 0644 {_LINK}"
    with stage.writing(), _changed(stage, old, change, f"mv {_LINK}.drill {_LINK}"):
        stage.expect_warning("option_file_not_included")
        stage.cluster.hosts.inject(old, "mysqld_kill_no_restart")
        stage.expect("successor", f"of {old}", lambda: stage.roles()[0] in set(stage.names) - {old}, WITHIN)
        stage.cluster.hosts.revive()
        _shell(stage, old, "systemctl start mysql")
        stage.expect("settings_kept", old, lambda: stage.sql(old, _SETTINGS).split() == _SAFE)


def written_without_gtid(stage: Stage) -> None:
    """After a failover, the old primary is started by hand without GTIDs, and takes a write."""
    stage.write("CREATE TABLE orders (id INT PRIMARY KEY)")
    old = stage.roles()[0]
    _shell(stage, old, "systemctl stop mysql")
    stage.expect("successor", f"of {old}", lambda: stage.roles()[0] in set(stage.names) - {old}, WITHIN)
    by_hand = (
        f"systemctl stop {keeper.UNIT}; install -d -o mysql /run/mysqld; systemd-run --collect --unit=drill-mysqld"
        " --uid=mysql --service-type=notify /usr/sbin/mysqld --defaults-group-suffix=_lossless --gtid-mode=OFF"
        " --skip-super-read-only --skip-read-only --skip-networking"
    )
    with _changed(stage, old, by_hand, f"systemctl stop drill-mysqld; systemctl start mysql {keeper.UNIT}"):
        stage.sql(old, f"INSERT INTO {SCHEMA}.orders VALUES (1); FLUSH BINARY LOGS")
    stage.expect_warning("transactions without a GTID")
    registered = stage.sql(old, "SELECT @@rpl_semi_sync_replica_enabled")
    stage.expect("kept_out", old, lambda: registered == "0")
    refused = stage.playbooks.attempt("rejoin", mysql_ha_returning=old)
    named = re.findall(r"refusing to discard (\S+): only", refused.output)
    if stage.expect("refusal", "the row must be given up", lambda: named and stage.sql(old, _ROWS) == "1"):
        stage.playbooks.run("rejoin", mysql_ha_returning=old, mysql_ha_given_up=named[0])
    stage.whole()
    stage.expect("cloned", "on every server", lambda: {stage.sql(name, _ROWS) for name in stage.names} == {"0"})
