"""Python checks: lint, formatting, types, and compatibility with the oldest Python on managed hosts."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from .checkout_tools import CHECKOUT, run

ON_MANAGED_HOSTS = ("plugins", "roles")


def test_ruff_finds_nothing(workplace: Path) -> None:
    run(["ruff", "check", "--no-cache", "--output-format", "concise", "."])


def test_python_is_formatted(workplace: Path) -> None:
    run(["ruff", "format", "--no-cache", "--check", "."])


def test_types_are_strict(workplace: Path) -> None:
    run(["mypy", "--config-file", CHECKOUT / "mypy.ini"])


@pytest.mark.long
def test_harness_drills_and_benchmarks_pass_strict_mypy(tree: Path) -> None:
    """These import the collection by its full name, and the drill programs as top-level modules."""
    search_path = (str(tree.parents[2]), str(CHECKOUT / "roles" / "drill" / "files"))
    run(
        ["mypy", "--config-file", CHECKOUT / "mypy.ini", "--explicit-package-bases", "benchmarks", "drills", "harness"],
        environment={"MYPYPATH": os.pathsep.join(search_path)},
    )


@pytest.mark.long
def test_managed_hosts_need_no_more_than_python_3_9(workplace: Path) -> None:
    """vermin checks library use as well as syntax, which compiling with an old Python would not."""
    run(["vermin", "--target=3.9-", "--violations", "--no-tips", *ON_MANAGED_HOSTS])
