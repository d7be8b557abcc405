"""A running cluster gets a keyring and encrypts its tables. Then it loses all data directories and keyring files."""

from __future__ import annotations

import base64
import secrets
import time
from collections.abc import Iterator

from drills.core.checks import Check, check
from drills.disaster import judge
from drills.disaster.stage import Stage, settled
from drills.lifecycle import checks
from harness.backup_host import HOST
from harness.servers import DATA

_KEYRING = "/var/lib/mysql-keyring/component_keyring_file"
_SCHEMA = "drill_cards"
_FULLS = [{"name": each, "method": each, "on_calendar": "2099-01-01 00:00:00"} for each in ("clone", "mysqldump")]


def keyrings_lost(stage: Stage) -> Iterator[Check]:
    servers, playbooks, secret = stage.servers, stage.playbooks, secrets.token_hex(16)
    playbooks.variables |= {
        "mysql_ha_keyring": "file",
        "server_settings": {"innodb_redo_log_encrypt": True, "innodb_undo_log_encrypt": True},
        "backup_fulls": _FULLS,
        "mysql_ha_backup_key": base64.b64encode(secrets.token_bytes(32)).decode(),
    }
    # The key is this run's, so no later drill could read the repository.
    stage.cleanups += [
        stage.archive.wipe,
        lambda: _execute(stage, f"DROP DATABASE {_SCHEMA}; DROP TABLESPACE {_SCHEMA}"),
    ]
    with stage.load() as load:
        load.wait()
        term, began = checks.term(stage), time.time()
        yield checks.refusal(playbooks.attempt("site"), ("component_keyring_file", "lossless.mysql_ha.switchover"))
        playbooks.run("switchover")
        playbooks.run("site")
        yield checks.one_switchover(stage, term)
        yield checks.writes_continued(load, began)

        playbooks.run("backup")
        _execute(stage, f"CREATE DATABASE {_SCHEMA}; ALTER TABLE lossless_drill.ledger ENCRYPTION = 'Y'")
        _create(stage, "before_backup", secret)
        _execute(stage, f"CREATE TABLESPACE {_SCHEMA} ENCRYPTION = 'Y'")
        _execute(stage, f"CREATE TABLE {_SCHEMA}.shared (id INT PRIMARY KEY) TABLESPACE {_SCHEMA} ENCRYPTION = 'Y'")
        clone = stage.archive.take_full_backup()
        stage.hosts.run(HOST, "systemctl", "start", "lossless-mysql-ha-full@mysqldump")
        _execute(stage, "ALTER INSTANCE ROTATE INNODB MASTER KEY")
        _create(stage, "after_backup", secret)
        stage.archive.catch_up(servers)
        for backup in (max(name for name in stage.archive.full_backups() if name.endswith("-mysqldump")), clone):
            done = playbooks.attempt("restore_verification", mysql_ha_verify_backup=backup)
            yield check("verified", [f"see {done.log}"] if done.status else [], backup)

        old = servers.uuids()
        archived = stage.moment(load)
        stage.archive.catch_up(servers)
        servers.wipe()
        for name in servers.names:
            stage.hosts.run(name, "rm", _KEYRING)
        stage.restore()
        yield stage.serves(load, old)
        earlier = dict.fromkeys(old.values(), judge.Kept(through=archived))
        yield stage.has_rows("rows", load, earlier | judge.history(servers.uuids().values()))
        yield settled("replicated", servers.problems, f"{len(servers.names)} members")
        yield _is_encrypted(stage, secret)


def _execute(stage: Stage, statements: str) -> None:
    stage.hosts.sql(stage.servers.primary(), statements)


def _create(stage: Stage, table: str, secret: str) -> None:
    name = f"{_SCHEMA}.{table}"
    _execute(stage, f"CREATE TABLE {name} (id INT PRIMARY KEY, pan TEXT CHARSET ascii) ENCRYPTION = 'Y'")
    _execute(stage, f"INSERT INTO {name} VALUES (1, '{secret}')")
    stage.servers.catch_up()


def _is_encrypted(stage: Stage, secret: str) -> Check:
    """Every member reads the rows, and their files do not contain them."""
    wrong = []
    for name in stage.servers.names:
        for table in ("before_backup", "after_backup"):
            if stage.hosts.sql(name, f"SELECT pan FROM {_SCHEMA}.{table}") != secret:
                wrong.append(f"{name} lacks the row of {table}")
            if (
                stage.hosts.run(name, "grep", "-ac", secret, f"{DATA}/{_SCHEMA}/{table}.ibd", check=False).strip()
                != "0"
            ):
                wrong.append(f"{name} stores {table} unencrypted")
    return check("encrypted", wrong, "on every member, also the table created after the backup")
