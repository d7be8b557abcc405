# SPDX-License-Identifier: BSD-2-Clause
"""A cluster's past, brought back into a server of its own: decided, read, executed, and proven to be exactly that.

Nothing of the repository is changed, and no server of the cluster is asked anything.
"""

from __future__ import annotations

import contextlib
import dataclasses
import os
from typing import Any, Callable, Iterator, Mapping, Optional

from ..backup import background, programs
from ..errors import HaError
from .instance import Instance
from .making import Making
from .plan import Restore
from .relay_logs import Resting
from .request import Patience, Request
from .target import Newest

__all__ = ["Patience", "Report", "Request", "plan", "removed", "report", "restore", "there"]


def plan(request: Request) -> Restore:
    """What would be done.

    :raises HaError: refused, with all reasons in its evidence.
    """
    return Making(request).plan


def there(request: Request, *, check_only: bool = False) -> Optional[dict[str, Any]]:
    """The copy that was asked for, if it is there already; it runs afterwards, unless it is only looked for.

    :raises HaError: ``restore_place_taken``: another one is.
    """
    copy = Instance(request.into)
    about = copy.about()
    if about is None:
        return None
    if not _serves(about, request) or isinstance(request.wanted.target, Newest):
        raise _taken(request, about)
    if not check_only:
        copy.start(programs.find(request.program or "mysqld"), about["options"], within=request.patience.start)
    return about


def _serves(about: Mapping[str, Any], request: Request) -> bool:
    """Whether that is the copy that is asked for. One of some tables is never taken for a whole one."""
    held = set(about.get("tables") or ())
    wanted = set(request.table_names)
    return about.get("asked") == request.asked and (not held or (bool(wanted) and wanted <= held))


def _taken(request: Request, about: Mapping[str, Any]) -> HaError:
    part = f" ({', '.join(about['tables'])} alone)" if about.get("tables") else ""
    return HaError(
        "restore_place_taken",
        f"{request.into} holds a copy of {about.get('cluster')}{part} as it was at {about.get('moment')}",
        evidence={"directory": request.into, "asked": about.get("asked")},
        next_step="Remove it with state absent when nobody needs it any more, or name another directory (into).",
    )


def restore(request: Request, say: Callable[[str], None]) -> dict[str, Any]:
    """Make the copy, and leave it running.

    :returns: what it is a copy of.
    :raises HaError: refused; or it failed, and what is there is no copy: the next run begins anew.
    """
    with _in_its_place(request):
        return Making(request, say).copy()


@contextlib.contextmanager
def _in_its_place(request: Request) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise HaError(
            "restore_place_unusable",
            f"{error.filename or request.into}: {error.strerror}",
            evidence={"directory": request.into, "errno": error.errno},
            next_step="Make room, or name another directory in which this user may write (into); then restore again.",
        ) from error


# --- for a module ----------------------------------------------------------------------------------------------------
@dataclasses.dataclass(frozen=True)
class Report:
    """What was, or in check mode would be, done."""

    changed: bool
    values: Mapping[str, Any]

    @property
    def warnings(self) -> list[str]:
        """In what the copy is not the past."""
        about = self.values.get("restored", {})
        found = [
            f"{name}: the dump does not have every value as it was; a clone does" for name in about.get("inexact", ())
        ]
        if about.get("ends_early"):
            found.append(f"the copy ends at {about['moment']}, and lacks what came later: {about['ends_early']}")
        if about.get("accounts_failed"):
            found.append(f"the copy did not take {about['accounts_failed']} statements about accounts")
        return found + [Resting(**each).sentence for each in about.get("resting_on_it", ())]


def report(
    request: Request, *, check_only: bool, pause_after: float = 0.0, under_way: Optional[Mapping[str, Any]] = None
) -> Report:
    """A copy, or a part of the time that it takes; see ``backup/full/run.py``.

    :raises HaError: as ``restore``.
    """
    known = None if under_way else there(request, check_only=check_only)
    if check_only:
        with _in_its_place(request):
            words = [f"{request.into} holds this copy already"] if known else Making(request).foretold()
        return Report(known is None, {"plan": words, "restored": {}, **_ended("")})
    if known is not None:
        return Report(False, {"restored": known, **_ended("")})
    if not pause_after:
        return Report(True, {"restored": restore(request, lambda _line: None), **_ended("")})
    with _in_its_place(request):
        os.makedirs(_beside(request.into), mode=0o750, exist_ok=True)
    seen = background.part(
        _beside(request.into),
        lambda say: restore(request, say),
        run=str((under_way or {}).get("run", "")),
        seconds=pause_after,
    )
    if seen.result is not None and not _serves(seen.result, request):
        raise _taken(request, seen.result)
    if seen.result is None:
        return Report(True, {"finished": False, "progress": {"line": seen.line}, "under_way": {"run": seen.run}})
    return Report(True, {"restored": seen.result, **_ended(seen.line)})


def _beside(into: str) -> str:
    """Where it is kept how far this copy is: its own directory is emptied first."""
    return f"{into}.progress"


def _ended(line: str) -> dict[str, Any]:
    return {"finished": True, "progress": {"line": line}}


def removed(into: str, *, check_only: bool, within: float) -> bool:
    """Nothing is left of a copy. :returns: whether there was one."""
    copy = Instance(into)
    if check_only:
        return copy.exists()
    background.end(_beside(into), within=within)
    gone = copy.remove(within=within)
    background.forget(_beside(into))
    with contextlib.suppress(FileNotFoundError):
        os.rmdir(_beside(into))
    return gone
