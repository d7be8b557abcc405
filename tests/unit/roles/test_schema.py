# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that the schema agrees with the playbooks, the roles and the files that are generated from it."""

from __future__ import annotations

import re

from ansible.module_utils.common.yaml import yaml_load
from ansible_collections.lossless.mysql_ha.plugins.plugin_utils import schema, spelling

from tests.generate_from_schema import ROOT, render_files

KEYS = {"type", "choices", "range", "default", "shown_default", "instead", "description", "guesses"}
FLAGS = {"secret", "hidden", "required", "derived", "one_run"}


def test_generated_files_are_current():
    for path, text in render_files().items():
        assert path.read_text() == text, "edit schema.yml, and run: build/venv/bin/python -m tests.generate_from_schema"


def test_schema_has_no_unknown_key_or_variable():
    assert {key for entry in schema.SHARED.values() for key in entry} <= KEYS | FLAGS
    lists = {"targets", "ignores", "survey", "required"}
    for playbook in schema.PLAYBOOKS.values():
        assert set(playbook) <= {"description", "guarded", *lists}
        assert {name for key in lists for name in playbook.get(key, ())} <= schema.list_names()


def test_every_option_of_a_role_is_known():
    options = {
        name
        for path in ROOT.glob("roles/*/meta/argument_specs.yml")
        for entry in yaml_load(path.read_text())["argument_specs"].values()
        for name in entry.get("options") or ()
    }
    assert set(schema.ROLE_TYPES) <= options <= schema.list_names()


def test_every_playbook_checks_its_input_first():
    for name in schema.PLAYBOOKS:
        play = yaml_load((ROOT / "playbooks" / f"{name}.yml").read_text())[0]
        if imported := play.get("ansible.builtin.import_playbook"):
            other = schema.PLAYBOOKS[imported.removesuffix(".yml")]
            assert all(other[key] == schema.PLAYBOOKS[name][key] for key in ("guarded", "targets"))
            continue
        first = play["pre_tasks"][0]
        assert first["ansible.builtin.import_tasks"] == "tasks/check_input.yml", name
        assert first["vars"] == {"checked_playbook": name} and play["any_errors_fatal"], name


def test_manual_lists_the_guarded_playbooks():
    paragraph = (ROOT / "docs/validation.md").read_text().partition("**guarded**")[2].partition("\n\n")[0]
    guarded = {name for name, playbook in schema.PLAYBOOKS.items() if playbook.get("guarded")}
    assert set(re.findall(r"`(\w+)`", paragraph)) == guarded


def list_facts(node):
    """Yield the names that outlive their task, or that are passed to an imported playbook."""
    if isinstance(node, dict):
        yield from node.get("ansible.builtin.set_fact", ())
        yield from node.get("vars", ()) if "ansible.builtin.import_playbook" in node else ()
        yield from [node["register"]] if "register" in node else ()
    if isinstance(node, (dict, list)):
        for entry in node.values() if isinstance(node, dict) else node:
            yield from list_facts(entry)


def test_own_facts_are_not_reported_when_one_playbook_follows_another():
    files = [*ROOT.glob("playbooks/**/*.yml"), *ROOT.glob("roles/*/tasks/*.yml")]
    names = {name for path in files for name in list_facts(yaml_load(path.read_text()))}
    assert "mysql_ha_layout" in names
    assert not sorted(filter(spelling.find_match, names)), "rename these, or add them to results in schema.yml"


def test_examples_of_the_manual_use_known_names():
    pages = {ROOT / "README.md", *ROOT.glob("docs/*.md"), *ROOT.glob("roles/*/README.md")}
    text = "".join(page.read_text() for page in pages - {ROOT / "docs/validation.md"})
    names = {*re.findall(r"-e [\"']?(\w+)=", text), *re.findall(r"(?m)(?:^ *|[{,] ?)(\w+_\w+): ", text)}
    assert "mysql_ha_zone" in names and not sorted(filter(spelling.find_match, names))
