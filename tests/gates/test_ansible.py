"""Lint of YAML, roles, playbooks and modules with the standard Ansible tools."""

from __future__ import annotations

import os
import re
import shutil
from pathlib import Path

import pytest

from lab import ansible_core

from .checkout_tools import CHECKOUT, HOME, run, tool
from .pip_settings import write_for

PYTHON = ansible_core.python_version(ansible_core.selected())
SANITY_TIMEOUT = 1500
"""Seconds after which a linter counts as hung. On two slow, shared cores they need up to half of that."""


def test_yamllint_finds_nothing(tree: Path) -> None:
    run(["yamllint", "--strict", "--format", "parsable", "."], cwd=tree)


def test_nothing_is_chosen_by_its_position_in_a_set(tree: Path) -> None:
    """The set filters return another order in each process, so a second run would choose differently."""
    chosen = re.compile(r"(difference|intersect|union)\([^|}]*\| (list \| )?(first|last)\b")
    files = [file for folder in ("molecule", "playbooks", "roles") for file in (tree / folder).rglob("*.yml")]
    assert [file for file in files if chosen.search(file.read_text())] == []


@pytest.mark.long
def test_ansible_lint_production_finds_nothing(tree: Path) -> None:
    """ansible-lint imports the pinned ansible-core, and refuses the commands of the one that ANSIBLE_CORE selects."""
    run(
        [
            "ansible-lint",
            "--offline",
            "--profile",
            "production",
            "--strict",
            "--nocolor",
            "-q",
            "--format",
            "pep8",
        ],
        cwd=tree,
        environment={"PATH": f"{Path(tool('ansible-lint')).parent}{os.pathsep}{os.environ['PATH']}"},
        timeout=SANITY_TIMEOUT,
    )


@pytest.mark.long
@pytest.mark.timeout(SANITY_TIMEOUT)
@pytest.mark.parametrize("which", ["--test", "--skip-test"], ids=["pylint", "the rest"])
def test_sanity_finds_nothing(tree: Path, which: str) -> None:
    """Run all of ``ansible-test sanity``. Pylint takes longer than all other tests together."""
    ignored = [path for path in (CHECKOUT / "tests" / "sanity").glob("ignore*.txt") if path.read_text().strip()]
    assert not ignored, f"fix sanity findings instead of ignoring them: {ignored}"
    if ansible_core.selected() == ansible_core.OLDEST:
        ignore_retired_rules(tree)
    prepare_home()
    command = ["ansible-test", "sanity", which, "pylint", "--local", "--python", PYTHON, "--color", "no"]
    # Create the virtual environments first, to keep pip's output out of the findings.
    run([*command, "--prime-venvs"], cwd=tree, environment={"HOME": str(HOME)})
    # Speed up only pylint, pep8 and validate-modules; the import test needs an unmodified Python.
    for packages in HOME.glob(".ansible/test/venv/sanity.[pv]*/*/*/lib/*/site-packages"):
        shutil.copy(CHECKOUT / "tests" / "quick_python.py", packages)
        (packages / "quick_python.pth").write_text("import quick_python\n")
    run(command, cwd=tree, environment={"HOME": str(HOME)}, timeout=SANITY_TIMEOUT)


def ignore_retired_rules(tree: Path) -> None:
    """Exempt the copy from two style rules of the oldest release, which Ansible has dropped since.

    E704 forbids ``def f(): ...`` as the formatter writes it, and empty-init the re-exports that released imports need.
    """
    stub = re.compile(r"^\s*(def .*|\).*): \.\.\.$", re.MULTILINE)
    entries = [(file, "pep8:E704") for file in tree.rglob("*.py") if stub.search(file.read_text())]
    entries += [(file, "empty-init") for file in tree.glob("plugins/module_utils/**/__init__.py") if file.read_text()]
    path = tree / "tests" / "sanity" / f"ignore-{ansible_core.OLDEST}.txt"
    path.parent.mkdir(exist_ok=True)
    path.write_text("".join(f"{file.relative_to(tree)} {rule}\n" for file, rule in entries))


def prepare_home() -> None:
    """Make ansible-test install its requirements from the configured package index.

    It creates its virtual environments under HOME (which is cached), passes on only HOME and PATH, and downloads pip
    from its own site. Python bundles pip, so the bootstrap script is replaced with ensurepip.
    """
    cache = HOME / ".ansible" / "test" / "cache"
    cache.mkdir(parents=True, exist_ok=True)
    prefix = Path(ansible_core.program("ansible-test")).parents[1]
    source = next(prefix.glob("lib/*/site-packages/ansible_test/_internal/python_requirements.py"))
    for version in re.findall(r"pip='([0-9.]+)'", source.read_text()):
        (cache / f"get_pip_{version.replace('.', '_')}.py").write_text(
            "import ensurepip\n\nif __name__ == '__main__':\n    ensurepip.bootstrap(upgrade=True, default_pip=True)\n"
        )
    write_for(HOME, os.environ)
