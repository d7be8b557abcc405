"""The database hosts and the backup host are wiped. Only the off-site copy and the operator's files remain."""

from __future__ import annotations

import base64
import secrets
import time
from collections.abc import Iterable, Iterator

from drills.core.checks import Check
from drills.disaster import judge
from drills.disaster.judge import Kept
from drills.disaster.object_store import REMOTE, ObjectStore
from drills.disaster.stage import Stage, settled
from harness.archive import CONFIGURATION
from harness.backup_host import HOST
from harness.progress import log_progress
from lab.process import wait_until

BOUND = 60
"""The off-site RPO bound in seconds. It is below the default to shorten the quiet period."""
_KEY = "backup.key"
_SETTINGS = {
    "backup_offsite_remote": REMOTE,
    "backup_key_file": f"{CONFIGURATION}/{_KEY}",
    "mysql_ha_backup_key": "",
    "backup_offsite_rpo": BOUND,
    "backup_offsite_on_calendar": "minutely",
}


def set_up(stage: Stage, **more: object) -> tuple[ObjectStore, str]:
    """Start the store, and prepare an empty backup host for encrypted off-site backups. Return the key too."""
    store, settings = ObjectStore(stage.hosts), {**_SETTINGS, **more}
    key = base64.b64encode(secrets.token_bytes(32)).decode() + "\n"
    store.start()
    stage.cleanups += [store.remove, lambda: _deploy_default_backups(stage, settings)]
    stage.archive.wipe()
    _install_operator_files(stage, store, key)
    stage.playbooks.variables.update(settings)
    return store, key


def site_lost(stage: Stage) -> Iterator[Check]:
    servers = stage.servers
    store, key = set_up(stage)
    with stage.load() as load:
        backup, old = stage.prepare(load), servers.uuids()
        wait_until(
            lambda: any(name.startswith(f"full/{backup}/manifest") for name in store.objects()),
            deadline=600,
            what=f"the upload of {backup}",
            hint=f"see on {HOST}: journalctl -u lossless-mysql-ha-offsite",
            every=2.0,
        )
        load.wait()
    log_progress(f"no application writes for {BOUND} s")
    time.sleep(BOUND)
    with stage.load() as last:
        last.wait()
        log_progress("wiping the database hosts and the backup host")
        lost_at = time.time()
        stage.hosts.run(HOST, "systemctl", "stop", "lossless-mysql-ha-offsite*")
        servers.wipe()
    stage.archive.wipe()
    stage.hosts.run(HOST, "rm", "-rf", f"{CONFIGURATION}/tls")
    uploaded = store.objects()

    _install_operator_files(stage, store, key)
    report = stage.restore().report
    yield judge.reported(report, stage.name, [backup])
    yield stage.has_rows("bounded", load, dict.fromkeys(old.values(), Kept(through=lost_at - BOUND)))
    # Before the next writer starts, because it may reuse the ids of lost writes.
    before = [*load.writes(), *last.writes()]
    yield judge.rpo(report.get("restore", {}), before, stage.ids(servers.primary(), before))
    with stage.load() as after:
        yield stage.serves(after, old)
        yield from stage.restored(servers, old)
        uuids = list(servers.uuids().values())
        yield settled("offsite", lambda: judge.offsite_problems(uploaded, store.objects(), uuids), "new binlog arrives")


def _install_operator_files(stage: Stage, store: ObjectStore, key: str) -> None:
    """Install rclone's configuration and the key as root, as docs/backup-offsite.md says for a new host."""
    stage.hosts.run(HOST, "mkdir", "-p", f"{CONFIGURATION}/backup")
    stage.hosts.put(HOST, f"{CONFIGURATION}/backup", "rclone.conf", store.configuration())
    stage.hosts.put(HOST, CONFIGURATION, _KEY, key)


def _deploy_default_backups(stage: Stage, settings: Iterable[str]) -> None:
    """Replace the encrypted repository, which other drills could not read, and a mutant's services."""
    stage.playbooks.collections = None
    stage.archive.wipe()
    for name in settings:
        del stage.playbooks.variables[name]
    stage.playbooks.run("backup")
