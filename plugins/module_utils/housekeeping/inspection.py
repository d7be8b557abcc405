# SPDX-License-Identifier: BSD-2-Clause
"""The part of the audit that needs all of root's rights: mysqld's next start, transactions without a GTID, and updates.

It runs once in a unit of its own whenever ``inspection_trigger.py`` asks for it, and leaves its findings in a file.
"""

from __future__ import annotations

import contextlib
from typing import Iterator, Mapping, Optional, Sequence

from ..errors import HaError
from ..files import atomic_json
from ..host import holds, package_managers
from ..server.session import ConnectFailed
from ..server.unfit_tables import listed
from ..services.service_log import stdout_log
from ..startup.check import advise, installation_parser, summarize
from ..startup.effective import Installation, NextStart, prepare
from ..startup.plan import worth_a_warning
from ..startup.unit import Unit, read_unit
from . import anonymous, config
from .findings import Finding
from .inspection_trigger import NOT_CHECKED, RESULT, UPDATE_PENDING

_CHANGES = "restart_changes_settings"
_VARIABLES = "SELECT LOWER(VARIABLE_NAME) AS name, VARIABLE_VALUE AS value FROM performance_schema.global_variables"


def judge_next_start(
    installation: Installation, unit: Unit, start: NextStart, running: Mapping[str, str]
) -> Iterator[Finding]:
    """Yield the warnings. ``running``: the variables of the server. Pure."""
    changes = worth_a_warning(start.differences, running)
    blocks = any(each.blocks for each in changes)
    if changes:
        refused = blocks and not unit.missing_guards
        outcome = "mysqld would not be allowed to restart" if refused else "a restart would change its settings"
        how = advise(changes, installation, running=True)
        yield "restart_refused" if refused else _CHANGES, f"{outcome}: {summarize(changes)}. {how}"
    if start.by_fallback and not blocks:
        yield (
            "option_file_not_included",
            f"{installation.first} no longer leads to {installation.config}, so only a start by its unit has the"
            " collection's settings. Run the playbook lossless.mysql_ha.site",
        )
    if unit.missing_guards:
        yield (
            _CHANGES,
            f"its unit no longer runs {listed(unit.missing_guards)}. Remove the override (systemctl cat {unit.name}),"
            " or run the playbook lossless.mysql_ha.site",
        )
    if unit.stale:
        yield (
            NOT_CHECKED,
            f"the unit {unit.name} was edited, and a reboot would apply that. Run systemctl daemon-reload",
        )
    if not unit.program:
        yield NOT_CHECKED, f"the unit {unit.name} starts a script, which may add any option. Name mysqld in ExecStart"
    if start.unasked:
        yield NOT_CHECKED, f"mysqld --print-defaults fails, and so may a restart: {start.unasked}. Fix that error"


def _inspect_server(found: list[Finding]) -> dict[str, str]:
    """Add the findings, and return the server's variables. Others report a server that is down."""
    settings = config.load()
    if settings is None:
        return {}
    with contextlib.suppress(ConnectFailed), contextlib.closing(settings.connect_as_root()) as session:
        if files := anonymous.mark(session, stdout_log("inspection")):
            text = (
                f"{listed(files)} may hold transactions without a GTID that the other servers lack. Run the"
                " playbook lossless.mysql_ha.consistency"
            )
            found.append(("transactions_without_gtid", text))
        return {row["name"]: str(row["value"]) for row in session.query(_VARIABLES, within=anonymous.WITHIN)}
    return {}


def main(arguments: Optional[Sequence[str]] = None) -> None:
    installation = Installation(*installation_parser("Inspect this host's server.").parse_args(arguments).installation)
    found: list[Finding] = []
    running: Mapping[str, str] = {}
    paths: Sequence[str] = ()
    errors = []
    try:
        running = _inspect_server(found)
    except HaError as error:
        errors.append(error.message)
    try:
        unit = read_unit(installation.unit)
        start = prepare(installation, unit)
        paths = [*start.paths, *holds.WATCHED]
        found += judge_next_start(installation, unit, start, running)
        if updates := holds.find_held_back(package_managers.detect()):
            found.append((UPDATE_PENDING, holds.describe(updates)))
    except (HaError, OSError) as error:
        errors.append(str(error))
    result = {"findings": found, "paths": paths, "error": "; ".join(errors)}
    atomic_json.write(RESULT, result, temporary=f"{RESULT}.new", mode=0o600)


if __name__ == "__main__":
    main()
