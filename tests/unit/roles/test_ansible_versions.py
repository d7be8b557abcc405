# SPDX-License-Identifier: GPL-3.0-or-later
"""Roles and playbooks mean the same on every supported ansible-core (CONTRIBUTING.md has the rules)."""

from __future__ import annotations

import functools
import json
import os
import re
import subprocess
import sys
import types

import jinja2
import pytest
import yaml
from ansible.errors import AnsibleError
from ansible.parsing.vault import VaultLib, VaultSecret
from ansible_collections.lossless.mysql_ha.plugins.plugin_utils import ansible_versions, mysql_collection
from jinja2 import nodes

from lab import ansible_core

from . import snapshot
from .rendering import CHECKOUT, NAME

MODES = [(ansible_core.OLDEST, False), (ansible_core.OLDEST, True), (ansible_core.NEWEST, False)]
MODULE_OPTIONS = ("$restore_module_defaults", "$restore_member_defaults", "$seed_restored")
"""Mappings that only modules read, which convert their options."""
NUMERIC = re.compile(r"\{\{[^{}]*(\| (int|float|length|min|max)|timestamp\(\)|\| default\((none|[0-9]+)\)) \}\}")


def run(series, native, *arguments):
    python = ansible_core.ensure(series) / "bin/python" if series else sys.executable
    environment = {name: value for name, value in os.environ.items() if not name.startswith("ANSIBLE_")}
    environment.update(ANSIBLE_COLLECTIONS_PATH=str(CHECKOUT / "build/collections"), PYTHONHASHSEED="0")
    environment.update({"ANSIBLE_JINJA2_NATIVE": "true"} if native else {})
    command = [python, "-m", *arguments]
    return subprocess.run(command, cwd=CHECKOUT, env=environment, input="", capture_output=True, text=True, check=False)


@functools.cache
def rendered(series="", native=False):
    done = run(series, native, "tests.unit.roles.snapshot")
    assert done.returncode == 0, done.stderr
    found = json.loads(done.stdout)
    assert series == ansible_core.NEWEST or found["version"].startswith(series)
    return found["values"]


def is_alike(expected, found, depth):
    """Compare values and types. Down to ``depth``, a number may have become its text."""
    if isinstance(expected, dict) and isinstance(found, dict):
        return list(expected) == list(found) and is_alike([*expected.values()], [*found.values()], depth)
    if isinstance(expected, list) and isinstance(found, list):
        return len(expected) == len(found) and all(
            is_alike(*pair, depth - 1) for pair in zip(expected, found, strict=True)
        )
    return repr(expected) == repr(found) or (depth >= 0 and type(expected) in (int, float) and str(expected) == found)


@pytest.mark.long
@pytest.mark.parametrize(("series", "native"), MODES)
def test_every_expression_renders_as_with_the_pinned_release(series, native):
    expected = {where: value for where, value in rendered().items() if not str(value).startswith(snapshot.ERROR)}
    assert len(expected) > 1500
    found, different = rendered(series, native), []
    for where, value in expected.items():
        is_variable = " $" in where and not where.endswith(MODULE_OPTIONS)
        if not is_alike(value, found[where], 0 if is_variable else 9):
            different.append(f"{where}: {value!r:.300} became {found[where]!r:.300}")
    assert not different, "\n".join(different)


def strings(value):
    if isinstance(value, (dict, list)):
        for entry in value.values() if isinstance(value, dict) else value:
            yield from strings(entry)
    elif isinstance(value, str):
        yield value


def typed_uses(node, is_converted=False):
    """Yield the variables whose type matters: those that are neither printed nor converted."""
    if isinstance(node, nodes.Name) and not is_converted:
        yield node.name
    name = node.name if isinstance(node, (nodes.Filter, nodes.Test)) else ""
    converts = isinstance(node, (nodes.Output, nodes.Concat)) or name in ("int", "float", "string", "defined")
    for child in node.iter_child_nodes():
        passes_on = name == "default" or (isinstance(node, nodes.CondExpr) and child is not node.test)
        yield from typed_uses(child, converts or (is_converted and passes_on))


@pytest.mark.long
def test_computed_numbers_are_converted_where_they_are_used():
    """This also covers the expressions that cannot be rendered without the results of tasks."""
    sinks = [sink for place in snapshot.PLACES for sink in snapshot.expressions(place)]
    variables = [sink for sink in sinks if sink.where[0] == "$" and sink.where not in MODULE_OPTIONS]
    numeric = [sink for sink in variables if any(map(NUMERIC.fullmatch, strings(sink.expression)))]
    findings = [f"{sink.where}: write it as one expression" for sink in numeric if not isinstance(sink.expression, str)]
    numbers = {sink.where[1:] for sink in numeric}
    numbers |= {where.partition("$")[2] for where, value in rendered().items() if type(value) in (int, float)}
    for sink in sinks:
        for text in strings(sink.expression):
            used = numbers.intersection(typed_uses(jinja2.Environment().parse(text)))
            findings += [f"{sink.where}: {name} needs | int or | float" for name in used]
    assert not findings, "\n".join(findings)


@pytest.mark.long
@pytest.mark.parametrize(("series", "native"), MODES)
def test_inline_vault_is_text_and_undefined_host_variable_is_refused(series, native, tmp_path):
    vaulted = json.dumps(VaultLib().encrypt("1e5", VaultSecret(b"key")).decode())
    (tmp_path / "key").write_text("key")
    (tmp_path / "hosts.yml").write_text(
        f"mysql: {{hosts: {{db1: {{mysql_ha_admin_password: &secret !vault {vaulted}, mysql_ha_zone: '{{{{ typo }}}}',"
        " mysql_ha_users: [{name: shop, password: *secret}]}}}"
    )
    reads = ("'mysql_ha_admin_password')", "'mysql_ha_admin_password', host='db1')", "'mysql_ha_users')[0].password")
    tasks = [
        {"assert": {"that": "found == '1e5'"}, "vars": {"found": f"{{{{ lookup('{NAME}.value', {each} }}}}"}}
        for each in reads
    ]
    tasks.append({"debug": {"msg": f"{{{{ query('{NAME}.members') }}}}"}})
    (tmp_path / "play.yml").write_text(yaml.safe_dump([{"hosts": "db1", "gather_facts": False, "tasks": tasks}]))
    options = ("-i", tmp_path / "hosts.yml", "--vault-password-file", tmp_path / "key")
    done = run(series, native, "ansible", "playbook", *options, tmp_path / "play.yml")
    assert re.search("ok=3 .*failed=1", done.stdout) and "undefined" in done.stdout, done.stdout + done.stderr


@pytest.mark.long
@pytest.mark.parametrize("playbook", ["site", "failover", "restore_cluster", "dissolve_cluster"])
def test_playbook_refuses_the_ansible_of_debian_12(playbook):
    done = run("2.14", False, "ansible", "playbook", "-i", "localhost,", "-c", "local", f"{NAME}.{playbook}")
    output = " ".join((done.stdout + done.stderr).split())
    assert done.returncode and "needs 2.16 or later" in output and "ok: [" not in output, output


def test_oldest_release_is_the_same_everywhere():
    oldest = ansible_core.OLDEST
    ansible_versions.require_supported(f"{oldest}.0rc1")
    with pytest.raises(AnsibleError, match=f"2.15.13, .* pip install 'ansible-core>={oldest}'"):
        ansible_versions.require_supported("2.15.13")
    assert f'requires_ansible: ">={oldest}.0"' in (CHECKOUT / "meta/runtime.yml").read_text()
    for path in CHECKOUT.glob("roles/*/meta/main.yml"):
        assert f'min_ansible_version: "{oldest}"' in path.read_text()


@pytest.mark.parametrize(
    ("installed", "expected"),
    [
        ({}, ""),
        ({"community.mysql": "3.8.0"}, ""),
        ({"community.mysql": "3.10.0"}, "community.mysql"),
        ({"ansible.mysql": "5.0.0"}, "ansible.mysql"),
        ({"ansible.mysql": "4.2.1", "community.mysql": "4.3.0"}, "ansible.mysql"),
    ],
)
def test_mysql_collection_is_found_by_either_name(installed, expected, tmp_path, monkeypatch):
    for name, version in installed.items():
        tmp_path.joinpath("ansible_collections", *name.split(".")).mkdir(parents=True)
        (tmp_path / name).mkdir()
        (tmp_path / name / "MANIFEST.json").write_text(json.dumps({"collection_info": {"version": version}}))
    modules = {f"{name}.mysql_user": tmp_path / name / "plugins/modules/mysql_user.py" for name in installed}
    monkeypatch.setattr(mysql_collection, "AnsibleCollectionConfig", types.SimpleNamespace(collection_paths=[tmp_path]))
    monkeypatch.setattr(mysql_collection.module_loader, "find_plugin", modules.get)
    assert mysql_collection.find_mysql_collection() == expected
