# SPDX-License-Identifier: GPL-3.0-or-later
"""What Git says about the sources under test. The results are committed too, and never count as a change."""

from __future__ import annotations

import subprocess
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from lab.config import CHECKOUT

RESULTS, PAGE = "tests/release/results.json", "docs/test-coverage.md"
_EVERYTHING = (".", f":!{RESULTS}", f":!{PAGE}")


@dataclass(frozen=True)
class Sources:
    checkout: Path = CHECKOUT

    def commit(self) -> str:
        """Return the last commit that changed anything but the results."""
        return self._git("log", "-1", "--format=%H", "--", *_EVERYTHING)[:12]

    def uncommitted(self) -> str:
        """Return the modified and the untracked files, as ``git status`` lists them."""
        return self._git("status", "--porcelain", "--untracked-files=all", "--", *_EVERYTHING)

    def changed_since(self, commit: str, paths: Sequence[str]) -> bool:
        """Return whether these paths differ from that commit. They do if this clone lacks it."""
        command = ["git", "diff", "--quiet", commit, "--", *paths]
        return bool(subprocess.call(command, cwd=self.checkout, stderr=subprocess.DEVNULL))

    def _git(self, *arguments: str) -> str:
        return subprocess.check_output(["git", *arguments], cwd=self.checkout, text=True).rstrip()
