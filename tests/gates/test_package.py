"""Checks of the packaged collection: changelog, archive, and a minimal installation."""

from __future__ import annotations

import json
import re
import shutil
import tarfile
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import yaml

from . import leaks
from .checkout_tools import CHECKOUT, NAME, WORK, files, run
from .test_documentation import fail_on_findings, modules

# A certified collection must work with only these directories.
KEPT = ("meta", "plugins", "roles", "playbooks")
# Development files, which are not shipped.
NOT_DELIVERED = (
    ".",
    "Makefile",
    "ansible.cfg",
    "benchmarks/",
    "harness/",
    "build/",
    "lab/",
    "molecule/",
    "mypy.ini",
    "pytest.ini",
    "drills/",
    "docs/site/",
    "changelogs/fragments/",
    "requirements-dev.txt",
    "ruff.toml",
    "tests/",
)


def test_changelog_passes_lint(tree: Path) -> None:
    run(["antsibull-changelog", "lint"], cwd=tree)


def test_archive_contains_only_user_files(tree: Path, archive: Path) -> None:
    with tarfile.open(archive) as opened:
        archived = {member.name for member in opened.getmembers() if not member.isdir()}
    unwanted = [
        name for name in sorted(archived) if name.startswith(NOT_DELIVERED) or name.endswith((".pyc", ".tar.gz"))
    ]
    required = {"README.md", "COPYING", "meta/runtime.yml", "meta/execution-environment.yml", "CHANGELOG.md"}
    required |= {
        str(path.relative_to(tree))
        for folder in KEPT
        for path in (tree / folder).rglob("*")
        if path.is_file() and path.suffix != ".pyc"
    }
    fail_on_findings(
        [f"{name}: development file in the archive" for name in unwanted]
        + [f"{name}: missing from the archive" for name in sorted(required - archived)]
    )


def test_minimal_installation_works(installed: Path) -> None:
    """With only meta, plugins, roles and playbooks, ansible-doc finds every module and every playbook parses."""
    whole = installed / "ansible_collections" / "lossless" / "mysql_ha"
    directory = WORK / "reduced"
    shutil.rmtree(directory, ignore_errors=True)
    reduced = directory / "ansible_collections" / "lossless" / "mysql_ha"
    for folder in KEPT:
        shutil.copytree(whole / folder, reduced / folder)
    alone = {"ANSIBLE_COLLECTIONS_PATH": str(directory), "ANSIBLE_LOCALHOST_WARNING": "False"}
    inventory = directory / "hosts.yml"
    inventory.write_text("all:\n  hosts:\n    db1:\n")

    names = modules(reduced)
    assert names
    module_docs = json.loads(
        run(["ansible-doc", "--type", "module", "--json", *names], cwd=directory, environment=alone)
    )
    assert sorted(module_docs) == names
    playbooks = [f"{NAME}.{path.stem}" for path in sorted((reduced / "playbooks").glob("*.yml"))]
    assert playbooks
    plays = list(documented_plays(whole))
    fail_on_findings(unknown_options(plays, module_docs))
    examples = directory / "examples.yml"
    examples.write_text(yaml.safe_dump(plays, sort_keys=False))
    command: list[str | Path] = ["ansible-playbook", "--syntax-check", "--inventory", inventory, *playbooks, examples]
    run(command, cwd=directory, environment=alone)


def documented_plays(collection: Path) -> Iterator[dict[str, Any]]:
    """Yield the plays shown in the READMEs, and one play with the examples of each module."""
    for page in (
        collection / "README.md",
        collection / "docs/reference.md",
        *sorted(collection.glob("roles/*/README.md")),
    ):
        for block in re.findall(r"^```yaml\n(.*?)^```", page.read_text(), re.MULTILINE | re.DOTALL):
            plays = yaml.safe_load(block)
            yield from (play for play in plays if "hosts" in play) if isinstance(plays, list) else ()
    for module in sorted((collection / "plugins" / "modules").glob("*.py")):
        (examples,) = re.findall(r'^EXAMPLES = r"""(.*?)^"""', module.read_text(), re.MULTILINE | re.DOTALL)
        yield {"name": module.stem, "hosts": "all", "tasks": yaml.safe_load(examples)}


def unknown_options(plays: Iterable[dict[str, Any]], module_docs: dict[str, Any]) -> list[str]:
    """Return the options in examples that their module does not have; --syntax-check does not validate them."""
    found = []
    for task in (task for play in plays for task in play.get("tasks", ())):
        for name in set(task) & set(module_docs):
            unknown = set(task[name] or {}) - set(module_docs[name]["doc"]["options"])
            found += [f"{name} has no option {option}, but an example uses it" for option in sorted(unknown)]
    return found


def test_unknown_option_in_example_is_reported() -> None:
    module_docs: dict[str, Any] = {f"{NAME}.mysql_vip": {"doc": {"options": {"address": {}}}}}
    right, wrong = ({"tasks": [{f"{NAME}.mysql_vip": {option: "x"}}]} for option in ("address", "adress"))
    assert not unknown_options([right], module_docs) and len(unknown_options([right, wrong], module_docs)) == 1


def test_execution_environment_gets_what_the_modules_need() -> None:
    """The execution environment's requirements and the pinned requirements name the same libraries."""
    described = yaml.safe_load((CHECKOUT / "meta" / "execution-environment.yml").read_text())["dependencies"]
    needed = _libraries(CHECKOUT / described["python"])
    assert (CHECKOUT / described["system"]).exists()
    assert needed == {"pymysql", "cryptography"}
    assert needed <= _libraries(CHECKOUT / "requirements.txt")


def test_execution_environment_copies_the_archive_it_installs() -> None:
    """ansible-builder does not automatically copy a file that a requirement names."""
    described = yaml.safe_load((CHECKOUT / "execution-environment.yml").read_text())
    version = yaml.safe_load((CHECKOUT / "galaxy.yml").read_text())["version"]
    archive = f"build/ee/lossless-mysql_ha-{version}.tar.gz"
    assert described["dependencies"]["galaxy"]["collections"] == [{"name": archive, "type": "file"}]
    assert described["additional_build_files"] == [{"src": archive, "dest": "build/ee"}]


def _libraries(path: Path) -> set[str]:
    lines = [line.partition("#")[0].strip() for line in path.read_text().splitlines()]
    return {re.split(r"[^\w.-]", line)[0].lower() for line in lines if line}


def test_no_secrets_or_machine_specific_content() -> None:
    found: list[str] = []
    for name in files():
        path = CHECKOUT / name
        if path.is_symlink():
            continue
        found += leaks.findings(str(name), path.read_bytes().decode("utf-8", "replace"))
    fail_on_findings(found)
