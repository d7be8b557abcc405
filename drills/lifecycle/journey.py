"""What a new user does, on hardened hosts with one job each, with the collection's archive and Ansible's defaults."""

from __future__ import annotations

import functools
import json
import re
import secrets
import shutil
import time
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import yaml
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.accounts import random_password

from drills.core.checks import Check, check, trouble
from drills.core.rounds import run_case, write_report
from drills.disaster.run import checks_of
from drills.disaster.stage import ERRORS, settled
from drills.errors import DrillError
from drills.lifecycle import checks, source_server
from drills.lifecycle.host_cases import HostCases
from drills.lifecycle.source_server import CLUSTER, SOURCE, Application
from drills.paths import REPORTS
from harness.hosts import Hosts
from harness.playbooks import Playbooks
from lab import ansible_core, config, engine, startup
from lab import hosts as lab_hosts
from lab.process import run as run_command

NAME = "journey"
DESCRIPTION = "An untidy 8.0 server is migrated, crashes, is upgraded, and is restored after the loss of three hosts"
_SERVERS, _CONTROL, _PROXY, _BACKUP = ("db1", "db2"), "control1", "proxy1", "backup1"
_LOWER_CASE = {"lower_case_table_names": 1}
_UNTIDY_OPTIONS = (
    "binlog_format=MIXED",
    "default_time_zone='+02:00'",
    "lower_case_table_names=1",
    "sql_mode=NO_ENGINE_SUBSTITUTION",
    "transaction_isolation=READ-COMMITTED",
)
_UNTIDY = """INSTALL PLUGIN rpl_semi_sync_master SONAME 'semisync_master.so';
INSTALL PLUGIN rpl_semi_sync_slave SONAME 'semisync_slave.so';
CREATE TABLE shop.words (body TEXT, weight FLOAT) ENGINE = MyISAM; INSERT INTO shop.words VALUES ('a', 1.2345678);
CREATE USER web IDENTIFIED BY RANDOM PASSWORD; GRANT ALL ON *.* TO web"""
_OBSTACLES = ("gtid_mode", "binlog_format", "not InnoDB", "mysql_clone.so", "web@%")
_SETTINGS = ("time_zone", "sql_mode", "transaction_isolation")


def run(titles: Mapping[str, str]) -> int:
    """Recreate the lab, run the drill, and return the exit status."""
    began_at, facts = time.time(), dict[str, Any]()

    def case() -> tuple[list[Check], dict[str, Any]]:
        found: list[Check] = []
        try:
            checks_of(Journey(REPORTS / NAME, facts).steps(), "", found)
        except ERRORS as error:
            found.append(trouble(f"{type(error).__name__}: {error}"))
        return found, facts

    lab = config.load()
    if not (lab.dedicated and lab.next_mysqld):
        raise DrillError("this drill needs a lab of its own; run: make drill SCENARIO=journey")
    lab_hosts.down(engine.ensure(), lab)
    startup.up(lab)
    rounds = [run_case(NAME, case, titles)]
    about = {"scenario": NAME, "description": DESCRIPTION, "all_cases": [NAME], "began_at": began_at}
    return write_report(rounds, titles, server_version=facts.get("version", ""), **about)


class Journey:
    """The user's directory and hosts."""

    def __init__(self, directory: Path, facts: dict[str, Any]) -> None:
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir(parents=True)
        self._facts, self._hosts, password = facts, Hosts(), random_password()
        self._source = source_server.create(self._hosts, password, _UNTIDY_OPTIONS)
        self._hosts.sql(self._source, _UNTIDY)
        source, proxy = (str(self._hosts.lab.where.host(each)) for each in (self._source, _PROXY))
        self._application = Application((source, 3306), (proxy, 5000), password)
        self._inventory = Path(shutil.copy(self._hosts.lab.config.inventory, directory))
        self._inventory.chmod(0o600)
        self._set(
            mysql_ha_cluster="shop",
            mysql_ha_secret=secrets.token_urlsafe(24),
            mysql_ha_source_host=source,
            mysql_ha_source_password=password,
            server_settings=_LOWER_CASE,
            # All hosts share one machine.
            server_innodb_buffer_pool_size="128M",
            server_innodb_redo_log_capacity="128M",
        )
        self._playbooks = Playbooks(directory, self._inventory)
        self._cases = HostCases(self._hosts, self._playbooks, _SERVERS, _CONTROL)
        self._playbooks.collections = directory / "collections"
        self._playbooks.config = directory / "ansible.cfg"
        self._playbooks.config.touch()
        galaxy = [ansible_core.program("ansible-galaxy"), "collection"]
        run_command(
            [*galaxy, "build", f"--output-path={directory}", str(config.CHECKOUT)], timeout=300, hint="see galaxy.yml"
        )
        archive, path = (
            str(next(directory.glob("*.tar.gz"))),
            {"ANSIBLE_COLLECTIONS_PATH": str(self._playbooks.collections)},
        )
        run_command([*galaxy, "install", "--no-deps", archive], timeout=300, hint="see galaxy.yml", env=path)

    def _set(self, **variables: Any) -> None:
        inventory = yaml.safe_load(self._inventory.read_text())
        inventory["all"]["vars"] |= variables
        self._inventory.write_text(yaml.safe_dump(inventory, sort_keys=False))

    def steps(self) -> Iterator[Check]:
        with self._application:
            yield self._cases.named_time_zone()
            yield from self._migrate()
            yield from self._cases.deployed()
            yield from self._crash()
            yield from self._upgrade()
            yield from self._cases.unattended_upgrade()
            yield from self._cases.vendor_unreachable()
            yield from self._cases.rolling_update(self._application)
            yield from self._restore()
            yield from self._cases.deployed()
            yield from self._crash()
            yield checks.backup_verified(self._playbooks.run("restore_verification"))
        yield self._application.is_on(self._hosts, *_SERVERS)

    def _migrate(self) -> Iterator[Check]:
        packages = self._hosts.run(_BACKUP, "dpkg-query", "-W")
        report = self._playbooks.attempt("migrate_in", "--check")
        changes = [] if packages == self._hosts.run(_BACKUP, "dpkg-query", "-W") else ["packages were installed"]
        yield checks.refusal(report, (*_OBSTACLES, *_SETTINGS, "The source takes the writes"), changes)
        lines = json.JSONDecoder().raw_decode(report.output.partition("[Show the obstacles]")[2].partition(" => ")[2])[
            0
        ]["msg"]
        for statement in (line for line in lines if line.endswith(";")):
            yield settled("advice", functools.partial(self._hosts.sql, self._source, statement), statement.strip())

        self._adopt_settings("\n".join(lines).partition("Before the cutover")[0])

        # Other settings differ still, so everything is deployed, but the cutover waits.
        waiting = self._playbooks.attempt("migrate_in", mysql_ha_cut_over=True)
        yield checks.refusal(
            waiting,
            ("migration_changes_behaviour", "same passwords and grants", *_SETTINGS, "The source takes the writes"),
        )
        yield self._application.moved(waiting.began, SOURCE)
        self._adopt_settings("\n".join(lines))
        done = self._playbooks.run("migrate_in", mysql_ha_cut_over=True)
        yield self._application.moved(done.began, SOURCE, CLUSTER)
        self._facts["write_outage_s"] = self._application.longest_pause(done.began)
        query = f"SELECT {', '.join(f'@@GLOBAL.{each}' for each in _SETTINGS)}"
        values = sorted({self._hosts.sql(name, query) for name in (self._source, *_SERVERS)})
        yield check("advice", values if len(values) > 1 else [], "the members have the source's settings")
        self._hosts.container(self._source).kill()
        yield self._is_healthy()

    def _adopt_settings(self, report: str) -> None:
        advised = yaml.safe_load("\n".join(re.findall(r"server_settings: \{(.*)\}", report)))
        self._set(server_settings=_LOWER_CASE | (advised or {}))

    def _primary(self) -> str:
        return next(name for name in _SERVERS if self._hosts.sql(name, "SELECT @@read_only") == "0")

    def _is_healthy(self) -> Check:
        def problems() -> list[str]:
            status = self._hosts.run(_CONTROL, "mysql-ha", "status", check=False)
            return [] if re.search(r"\bhealthy\b", status, re.IGNORECASE) else [status]

        return settled("manager", problems, "mysql-ha status says healthy")

    def _crash(self) -> Iterator[Check]:
        old, began = self._primary(), time.time()
        (new,) = set(_SERVERS) - {old}
        self._hosts.container(old).kill()
        self._application.wait(CLUSTER)
        proof = self._hosts.sql(new, "SELECT proof FROM lossless_ha.term ORDER BY revision DESC LIMIT 1")
        said = f"{proof}, after {self._application.longest_pause(began)} s"
        yield check("failover", [] if proof == "proven" else [said], said)
        startup.up(self._hosts.lab.config)
        yield self._is_healthy()
        yield self._application.is_on(self._hosts, *_SERVERS)
        yield source_server.runs_events(self._hosts, new)

    def _upgrade(self) -> Iterator[Check]:
        self._set(server_mysql_series="8.4")
        self._playbooks.run("upgrade", mysql_ha_upgrade_series="8.4")
        yield self._cases.are_held()
        versions = [self._hosts.sql(name, "SELECT VERSION()") for name in _SERVERS]
        self._facts["version"] = versions[0]
        yield check("versions", [each for each in versions if not each.startswith("8.4.")], versions[0])
        yield self._is_healthy()

    def _restore(self) -> Iterator[Check]:
        lab = self._hosts.lab
        # The last commits then survive only on the witness.
        self._hosts.run(_BACKUP, "systemctl", "stop", "lossless-mysql-ha-stream")
        self._application.wait(CLUSTER)
        lab_hosts.destroy(lab.client, lab.config, (*_SERVERS, _CONTROL))
        startup.up(lab.config)
        restored = self._playbooks.run("restore_cluster")
        yield checks.says(restored, "advice", "The CA is new")
        yield checks.says(restored, "rows", "transactions from the witness")
        self._application.wait(CLUSTER)
        yield self._application.is_on(self._hosts, *_SERVERS)
        yield self._is_healthy()
