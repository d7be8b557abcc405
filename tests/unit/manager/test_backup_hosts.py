# SPDX-License-Identifier: GPL-3.0-or-later
"""The manager finds a registered backup host, and reads its catalogue over TLS."""

from __future__ import annotations

import dataclasses
import json
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import answers, settings
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager import config
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.backup_hosts import BackupHost
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.backups import fetch_catalogue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.services import http_service

from .config_samples import cluster_file, manager_file


def write(path: Path, content: Any) -> str:
    path.write_text(content if isinstance(content, str) else json.dumps(content))
    path.chmod(0o600)
    return str(path)


def generate(directory: Path, name: str) -> tuple[Path, Path]:
    certificate, key = directory / f"{name}.pem", directory / f"{name}.key"
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=catalogue"
    subprocess.run([*command.split(), "-keyout", key, "-out", certificate], check=True, capture_output=True)
    return certificate, key


@pytest.fixture
def host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[BackupHost]:
    monkeypatch.setattr(http_service, "POLL_S", 0.02)
    certificate, key = generate(tmp_path, "ours")
    write(tmp_path / "repository.json", {"format": 1, "cluster": "ledger"})
    https, log = settings.Https("127.0.0.1", 0, str(certificate), str(key), "the token"), list[str]()
    listeners = answers.serve_https(
        Repository.open(str(tmp_path)), https, days=15, log=lambda _level, line: log.append(line)
    )
    yield BackupHost(f"https://127.0.0.1:{log[0].split()[-1]}", "the token", certificate=certificate.read_text())
    listeners.close()


def test_catalogue_needs_tls_the_registered_certificate_and_the_token(host: BackupHost, tmp_path: Path) -> None:
    assert fetch_catalogue(host)["cluster"] == "ledger"
    for wrong, why in (
        (dataclasses.replace(host, certificate=generate(tmp_path, "other")[0].read_text()), "CERTIFICATE_VERIFY"),
        (dataclasses.replace(host, token="another"), "401"),
        (dataclasses.replace(host, url=host.url.replace("https", "http")), "unreachable"),
    ):
        with pytest.raises(HaError, match=why):
            fetch_catalogue(wrong)


def test_client_that_never_makes_the_handshake_does_not_block_the_manager(host: BackupHost) -> None:
    with socket.create_connection(("127.0.0.1", int(host.url.rpartition(":")[2]))):
        assert fetch_catalogue(host)["cluster"] == "ledger"


def test_each_cluster_gets_its_own_registration_unless_it_is_configured(tmp_path: Path) -> None:
    names = ("a/b c", "configured", "disabled", "damaged", "without")
    clusters = [{**cluster_file(), "name": name} for name in names]
    for number, cluster in enumerate(clusters):
        cluster["members"] = [{"name": f"db{n}", "host": f"10.0.{number}.{n}"} for n in (1, 2, 3)]
    clusters[1]["backups"] = {"url": "http://proxy:1", "token": "own"}
    entry = {"cluster": "any", "url": "https://[fd00::1]:8308", "token": "t", "certificate": "PEM"}
    write(tmp_path / "backup-host.a%2Fb%20c.json", entry)
    write(tmp_path / "backup-host.configured.json", entry)
    write(tmp_path / "backup-host.disabled.json", {**entry, "url": ""})
    write(tmp_path / "backup-host.damaged.json", "{")
    loaded = config.load(write(tmp_path / "manager.json", {**manager_file(), "clusters": clusters}))
    registered, configured, disabled, damaged, without = (cluster.backups for cluster in loaded.clusters)
    assert registered == BackupHost("https://[fd00::1]:8308", "t", certificate="PEM")
    assert configured == BackupHost("http://proxy:1", "own")
    assert disabled is None and without is None and damaged is not None
    with pytest.raises(HaError, match=r"backup-host\.damaged\.json"):
        fetch_catalogue(damaged)
