# SPDX-License-Identifier: GPL-3.0-or-later
"""Renewal and CA rollover, with the real openssl."""

from __future__ import annotations

import json
import shutil
import time
from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.certificates import (
    authority,
    renewal,
    rollover,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.programs import openssl

SETTINGS = renewal.Settings("a/b", "db1", "127.0.0.1", 1, days=397, renew_before_days=30)
KEY = ("genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256")


def make_ca(directory):
    (directory / "clusters").mkdir(parents=True)
    shutil.copy(Path(__file__).parents[2] / "roles/server/templates/ca.cnf.j2", directory / "ca.cnf")
    key, pem = directory / "ca-key.pem", directory / "ca.pem"
    key.write_text(openssl.run(*KEY))
    pem.write_text(openssl.run("req", "-new", "-x509", "-config", directory / "ca.cnf", "-key", key, "-subj", "/CN=CA"))
    authority.cluster_file(directory, "a/b", ".json").write_text(json.dumps({"hosts": ["db1", "db2"], "days": 397}))
    return directory


def issue(ca, name):
    (ca / "key").write_text(openssl.run(*KEY))
    (ca / "ext").write_text(f"subjectAltName = DNS:{name}")
    request = openssl.run("req", "-new", "-key", ca / "key", "-subj", f"/CN={name}")
    signer = ("-CA", ca / "ca.pem", "-CAkey", ca / "ca-key.pem", "-set_serial", 1, "-extfile", ca / "ext")
    (ca / f"{name}.pem").write_text(openssl.run("x509", "-req", *signer, "-days", 5, stdin=request))
    return ca / f"{name}.pem"


def ask(ca, name):
    return authority.answer(ca, json.dumps({"cluster": "a/b", "name": name}).encode())


@pytest.fixture
def ca(tmp_path):
    made = make_ca(tmp_path / "ca")
    shutil.copy(issue(made, "db1"), tmp_path / "cert.pem")
    shutil.copy(made / "ca.pem", tmp_path)
    return made


def test_certificate_is_renewed_once(ca, tmp_path, monkeypatch):
    answers = [ask(ca, "db1")["certificate"]]
    monkeypatch.setattr(renewal, "_fetch", lambda _settings: answers.pop())
    for _run in range(2):
        renewal.renew(tmp_path, SETTINGS)
    assert round((openssl.expiry((tmp_path / "cert.pem").read_text()) - time.time()) / 86400) == 397


@pytest.mark.parametrize("forgery", ["other host", "other CA", "garbage"])
def test_wrong_answer_is_not_installed(ca, tmp_path, monkeypatch, forgery):
    other, before = make_ca(tmp_path / "other"), (tmp_path / "cert.pem").read_text()
    shutil.copy(ca / "db1.pem", other)
    issue(ca, "db2")
    answers = {"other host": ask(ca, "db2"), "other CA": ask(other, "db1"), "garbage": {"certificate": "x"}}
    monkeypatch.setattr(renewal, "_fetch", lambda _settings: answers[forgery]["certificate"])
    with pytest.raises(HaError):
        renewal.renew(tmp_path, SETTINGS)
    assert (tmp_path / "cert.pem").read_text() == before


def test_only_issued_certificates_of_current_hosts_are_renewed(ca):
    issue(ca, "former")
    answers = [ask(ca, name) for name in ("former", "db2", "ca", "ca-key", "db1@/../ca")]
    answers += [authority.answer(ca, line) for line in (b"", b"GET / HTTP/1.0", b"[]", b"\xff")]
    assert {key for each in answers for key in each} == {"error"}


def test_a_managers_certificate_is_renewed_only_while_it_is_listed(ca):
    issue(ca, "ha1@lossless-mysql-ha")
    (ca / "managers").mkdir()
    for hosts, key in ((["ha1"], "certificate"), (["ha2"], "error")):
        (ca / "managers/a%2Fb.json").write_text(json.dumps({"hosts": hosts, "days": 397}))
        assert key in ask(ca, "ha1@lossless-mysql-ha")


def test_rollover_waits_for_every_cluster_and_keeps_both_trusted(ca):
    def step(name):
        return rollover.advance(ca, name, "/CN=CA", 10)

    def verify(path):
        openssl.run("verify", "-CAfile", ca / "ca.pem", path)

    authority.cluster_file(ca, "second.one", ".json").write_text("{}")
    with pytest.raises(HaError, match="next step is trust"):
        step("switch")
    for name, following in (("trust", "switch"), ("switch", "finish")):
        assert [step(name), step(name)] == [True, False]
        verify(ca / "db1.pem")
        verify(issue(ca, "db2"))
        for cluster in ("a/b", "second.one"):
            with pytest.raises(HaError, match=f"every host of {cluster}"):
                step(following)
            rollover.record_deployed(ca, cluster)
    assert step("finish")
    verify(ca / "db2.pem")
    with pytest.raises(HaError):
        verify(ca / "db1.pem")
