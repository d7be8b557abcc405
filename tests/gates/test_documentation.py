"""Checks of the module, role and command documentation."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
import yaml

from . import make_commands, role_specs
from .checkout_tools import CHECKOUT, NAME, files, run


def modules(tree: Path) -> list[str]:
    """Return the fully qualified names of the collection's modules."""
    return [f"{NAME}.{path.stem}" for path in sorted((tree / "plugins" / "modules").glob("*.py"))]


def fail_on_findings(found: list[str]) -> None:
    """Fail with the findings, if there are any."""
    if found:
        pytest.fail("\n".join([f"{len(found)} findings:", *found]), pytrace=False)


@pytest.mark.long
def test_documentation_renders(tree: Path) -> None:
    """Lint the markup and cross-references of modules, doc fragments and roles."""
    run(
        [
            "antsibull-docs",
            "lint-collection-docs",
            "--plugin-docs",
            "--validate-collection-refs=self",
            "--no-disallow-unknown-collection-refs",
            tree,
        ],
        cwd=tree,
    )


def test_every_module_has_complete_documentation(tree: Path) -> None:
    names = modules(tree)
    assert names
    module_docs = json.loads(run(["ansible-doc", "--type", "module", "--json", *names]))
    found = [f"{name}: ansible-doc does not find it" for name in names if name not in module_docs]
    for name, parts in sorted(module_docs.items()):
        doc = parts["doc"]
        found += [f"{name}: no {key}" for key in ("version_added", "author", "attributes", "notes") if not doc.get(key)]
        found += [f"{name}: no {key}" for key in ("examples", "return") if not parts.get(key)]
        found += [
            f"{name}: the attribute {key} is not described"
            for key in ("check_mode", "diff_mode", "idempotent", "platform")
            if key not in (doc.get("attributes") or {})
        ]
        if name not in (parts.get("examples") or ""):
            found.append(f"{name}: no example calls it by its full name")
    fail_on_findings(found)


def test_action_group_matches_modules_with_connection_options(tree: Path) -> None:
    """``module_defaults: group/lossless.mysql_ha.all`` covers all of them, and no module that lacks the options."""
    group = {
        f"{NAME}.{name}" for name in yaml.safe_load((tree / "meta" / "runtime.yml").read_text())["action_groups"]["all"]
    }
    module_docs = json.loads(run(["ansible-doc", "--type", "module", "--json", *modules(tree)]))
    connecting = {name for name, parts in module_docs.items() if "members" in parts["doc"]["options"]}
    documented = {name for name, parts in module_docs.items() if "action_group" in parts["doc"]["attributes"]}
    fail_on_findings(
        [f"{name}: has the connection options but is not in the group" for name in sorted(connecting - group)]
        + [f"{name}: is in the group but lacks the connection options" for name in sorted(group - connecting)]
        + [f"{name}: its documented action group does not match runtime.yml" for name in sorted(documented ^ group)]
    )


def test_every_entry_point_of_a_role_is_specified(tree: Path) -> None:
    included = role_specs.entry_points(tree)
    fail_on_findings(
        [
            line
            for role in sorted((tree / "roles").iterdir())
            for line in role_specs.findings(role, included.get(role.name, frozenset()))
        ]
    )


def test_commands_in_documents_exist(workplace: Path) -> None:
    makefile = (CHECKOUT / "Makefile").read_text()
    documents = [name for name in files() if name.suffix == ".md"]
    if Path("README.md") not in documents:
        fail_on_findings(["README.md: does not exist"])
    fail_on_findings(
        [
            line
            for name in documents
            for line in make_commands.findings(str(name), (CHECKOUT / name).read_text(), makefile)
        ]
    )
