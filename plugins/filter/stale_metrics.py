# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the metrics files that consistency checks no longer write."""

from __future__ import annotations

DOCUMENTATION = r"""
name: stale_metrics
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
version_added: 0.2.0
short_description: Find the metrics files that consistency checks no longer write
description: Internal to the role C(consistency).
options:
  _input: {description: The installed configurations by run name., type: dict, required: true}
  desired: {description: The new configurations by run name., type: dict, required: true}
"""

EXAMPLES = r"""
stale: "{{ installed | lossless.mysql_ha.stale_metrics(desired=runs) }}"
"""

RETURN = r"""
_value: {description: The files by run name., type: dict}
"""

import os
from typing import Any, Callable, Mapping

from ..module_utils.consistency.report.files import RUN, ReportDestination, metrics_path


def _files(runs: Mapping[str, Any]) -> set[tuple[str, str]]:
    places = (ReportDestination("", str(run["cluster"]), name, run["metrics_directory"]) for name, run in runs.items())
    return {(p.run, os.path.normpath(metrics_path(p))) for p in places if p.metrics_directory and RUN.fullmatch(p.run)}


def stale_metrics(installed: Mapping[str, Any], desired: Mapping[str, Any]) -> dict[str, str]:
    return dict(sorted(_files(installed) - _files(desired)))


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"stale_metrics": stale_metrics}
