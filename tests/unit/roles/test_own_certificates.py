# SPDX-License-Identifier: GPL-3.0-or-later
"""The check of the owner's certificates. tests/integration/modules compares its verdicts with a server's."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.plugin_utils.own_certificates import (
    HostSet,
    Source,
    check,
    check_authority,
)

from tests.certificate_sets import Case, Issued, build_cases

from .rendering import HOSTS, evaluated, tasks, variable

PARTS = ("ca_cert", "cert", "key")


@pytest.fixture(scope="module")
def cases():
    return build_cases(HOSTS["db1"])


def host_set(case, use="database", host="db1", **options):
    return HostSet(
        host, use, {part: Source(f"{part} of {host}", text) for part, text in zip(PARTS, case, strict=False)}, **options
    )


def severities(*arguments, **options):
    return [finding.is_error for finding in check(host_set(*arguments, **options))]


def test_each_set_gets_its_verdict(cases):
    for name, case in cases.items():
        found, expected = check(host_set(case, address=HOSTS["db1"])), case.error or case.warning
        verdicts = [(expected in each.message, each.is_error) for each in found]
        assert verdicts == ([(True, bool(case.error))] if expected else []), (name, found)
        assert case.key[70:90] not in str(found)


@pytest.mark.parametrize(
    ("names", "address"),
    [([], "db.example.com"), (["DNS:*.example.com"], "DB.example.com"), (["fd00::1"], "fd00:0::1")],
)
def test_name_matches_as_in_a_client(names, address):
    leaf = Issued("db.example.com", None, names)
    assert severities(Case(leaf.cert, leaf.cert, leaf.key), address=address) == []


def test_what_a_running_cluster_may_have_is_only_a_warning(cases):
    assert severities(cases["plain"], names=["10.0.0.100"]) == [False]
    assert severities(cases["wrong CA"], "manager") == severities(cases["wrong CA"], uses_ca=False) == [False]
    assert severities(cases["expired"], "router") == [False, False]
    assert severities(cases["short key"], refuses_weak=False) == [False]
    assert severities(cases["another key"], "router") == severities(cases["expired"], "manager") == [True]


def test_ca_of_a_client_must_verify_the_servers(cases):
    (found,) = check(host_set(cases["wrong CA"][:1], "client", "ha1"), [host_set(cases["plain"])])
    assert found.is_error and "ca_cert of ha1 does not verify cert of db1" in found.message


def test_copy_of_the_ca_must_be_able_to_sign():
    root, old, leaf = Issued("root"), Issued("old", days=(-9, -1)), Issued("leaf", None, [])
    assert not check_authority(Source("ca", root.key + root.cert + old.cert))
    for text in (root.cert, root.key, old.key + root.cert, old.key + old.cert, leaf.key + leaf.cert, None):
        assert check_authority(Source("ca", text))


@pytest.mark.parametrize(
    ("key", "message"),
    [
        ("/no/such.key", "mysql_ha_tls_key of db1 (/no/such.key) is neither PEM text nor a readable file"),
        ("MIGH/canary", "mysql_ha_tls_key of db1 is neither"),
        ("", "db1 has no mysql_ha_tls_key"),
    ],
)
def test_missing_key_is_named(cases, key, message):
    given = {f"mysql_ha_tls_{part}": text for part, text in zip(PARTS, cases["plain"]._replace(key=key), strict=False)}
    (error,) = variable("server", "query('lossless.mysql_ha.certificate_errors', 'database')", **given)
    assert error.startswith(message)


def test_key_in_a_certificate_file_is_not_made_public(cases):
    given = {
        f"mysql_ha_tls_{part}": text for part, text in zip(PARTS, cases["key and certificate in one"], strict=False)
    }
    task = tasks("server", "tls_custom")["TLS | Install the custom CA, key and certificate"]
    files = evaluated("server", task["lossless.mysql_ha.mysql_host_files"]["files"], given, task["vars"])
    assert [each["mode"] for each in files if "PRIVATE KEY" in str(each)] == ["0640"]
    assert files[3]["content"] == cases["plain"].cert


def test_ca_file_gets_the_intermediate_of_a_chain_but_no_other_root(cases):
    ca, chain, key = cases["intermediate with the certificate"][:3]
    given = {
        "mysql_ha_tls_ca_cert": ca,
        "mysql_ha_tls_key": key,
        "mysql_ha_tls_cert": chain + cases["self-signed"].cert,
    }
    task = tasks("server", "tls_custom")["TLS | Install the custom CA, key and certificate"]
    files = evaluated("server", task["lossless.mysql_ha.mysql_host_files"]["files"], given, task["vars"])
    assert sorted(files[1]["content"].split()) == sorted(cases["intermediate with the CA"].ca_cert.split())
