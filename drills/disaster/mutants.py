"""The mutant of each drill: a defect in a copy of the collection, and the check that must detect it."""

from __future__ import annotations

import shutil
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

from harness.errors import HarnessError
from lab.config import CHECKOUT

_LIBRARY = "plugins/module_utils"


class Edit(NamedTuple):
    path: str
    old: str
    new: str


class Mutant(NamedTuple):
    drill: str
    check: str
    edits: tuple[Edit, ...]


MUTANTS: Mapping[str, Mutant] = {
    # The restore omits the last three seconds of the archive.
    "stops_early": Mutant(
        "total_loss",
        "archived",
        (
            Edit(
                f"{_LIBRARY}/recovery/run.py",
                "restore.restore(request, on_progress)",
                "restore.restore(dataclasses.replace(request, spec=dataclasses.replace(request.spec,"
                " target=Moment(int((timeline.archived_through(_contents(request)) - 3) * 1e6)))), on_progress)",
            ),
        ),
    ),
    # Only closed binlog files are uploaded.
    "open_file_skipped": Mutant(
        "total_loss_offsite",
        "bounded",
        (Edit(f"{_LIBRARY}/backup/offsite/follow.py", "self._upload_open_file()\n", "True, None\n"),),
    ),
    # A download does not offer the backups that local retention has removed.
    "removals_obeyed": Mutant(
        "offsite_history",
        "recalled",
        (Edit(f"{_LIBRARY}/backup/offsite/bring.py", "wanted.only_retained and ", ""),),
    ),
    # Hosts with data are overwritten without confirmation.
    "confirmation_assumed": Mutant(
        "rollback",
        "unconfirmed",
        (Edit(f"{_LIBRARY}/recovery/plan.py", "order.confirm != order.cluster", "False"),),
    ),
    # A copy's events are treated like production's.
    "events_on": Mutant(
        "staging_copy",
        "events",
        (
            Edit(f"{_LIBRARY}/recovery/donor.py", "scheduled_events.disable if is_copy else ", ""),
            Edit("playbooks/restore_cluster.yml", "not restore_is_copy and ", ""),
        ),
    ),
}


def install(mutant: Mutant, collections: Path) -> Path:
    """Copy the collection into a new collections path, apply the mutant's edits, and return that path.

    :raises HarnessError: an edit no longer matches the source.
    """
    root = collections / "ansible_collections" / "lossless" / "mysql_ha"
    for name in ("meta", "playbooks", "plugins", "roles"):
        shutil.copytree(CHECKOUT / name, root / name, ignore=shutil.ignore_patterns("__pycache__"))
    shutil.copy(CHECKOUT / "galaxy.yml", root)
    for edit in mutant.edits:
        text = (root / edit.path).read_text()
        if text.count(edit.old) != 1:
            raise HarnessError(f"{edit.path} must contain {edit.old!r} exactly once; update {__name__}")
        (root / edit.path).write_text(text.replace(edit.old, edit.new))
    return collections
