# SPDX-License-Identifier: GPL-3.0-or-later
"""What the CA signs for a host that may lie about itself, such as a Router host."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest
from ansible.errors import AnsibleError

from .rendering import FACTS, evaluated, tasks, variable

OWN = {"DNS:app1", "IP:10.0.0.30", "DNS:localhost", "IP:127.0.0.1", "IP:::1"}


def signed(**facts: str) -> set[str]:
    given = {
        "inventory_hostname": "app1",
        "server_address": "10.0.0.30",
        "ansible_facts": {**FACTS, "hostname": "app1", **facts},
        "mysql_ha_tls_names": ["ledger.example.com", "*.db.example.com"],
        "__server_tls_given_names": [],
        "__server_tls_taken": {"commands": {"names": {"stdout": "subjectAltName = DNS:db1,DNS:rack7.example.com\n"}}},
    }
    return set(variable("server", "__server_tls_san", **given).split(","))


@pytest.mark.parametrize(
    "name",
    [
        *("db2", "DB2.example.com.", "control1", "ledger.example.com", "ledger", "a.db.example.com"),
        *("rack7.example.com", "10.0.0.100", "fd00::1", "*.example.com", "a,DNS:db1", "a\nbasicConstraints = CA:TRUE"),
    ],
)
def test_a_host_gets_no_name_of_another_host_or_an_endpoint(name: str) -> None:
    assert signed(hostname=name, fqdn=name) == OWN


@pytest.mark.parametrize("name", ["app1.example.com", "Web-7.example.com"])
def test_a_host_keeps_its_own_name(name: str) -> None:
    assert signed(fqdn=name) == {*OWN, f"DNS:{name}"}


def test_a_fact_cannot_replace_the_address_from_the_inventory() -> None:
    with pytest.raises(AnsibleError, match="its facts set mysql_ha_address"):
        signed(mysql_ha_address="10.0.0.11")


@pytest.mark.parametrize(("subject", "status"), [("/CN=köln1", 0), ("/CN=db1", 1), ("/CN=köln1/CN=db1", 1)])
def test_a_request_for_another_subject_is_refused(tmp_path: Path, subject: str, status: int) -> None:
    request = ["openssl", "req", "-newkey", "ed25519", "-nodes", "-keyout", "key", "-out", "csr", "-utf8", "-subj"]
    subprocess.run([*request, subject], cwd=tmp_path, check=True, capture_output=True)
    task = tasks("server", "tls_sign")["TLS | Sign the certificate on the CA host"]
    validate = task["lossless.mysql_ha.mysql_host_files"]["files"][0]["validate"]
    command = evaluated("server", validate, {"inventory_hostname": "köln1"})
    assert subprocess.run([*command, "csr"], cwd=tmp_path, check=False).returncode == status
