# SPDX-License-Identifier: BSD-2-Clause
"""The journal record of a group restart that may have lost commits, from which the group service tells the manager.

It is written before the restart, so it outlasts a later step that fails and a restart of the service.
"""

from __future__ import annotations

import os
import time

from ..files import journal
from .cluster import Cluster
from .recovery import Choice

_RECORD = "unproven_restart"
REPORTED_FOR = 7 * 86400.0
"""Seconds after which a service that starts no longer reports it: the manager's history may have dropped the entry."""


def record(run: journal.Journal, choice: Choice, host: str) -> None:
    relaxed = "".join(f"; {name} had {each}" for name, each in choice.unsynced.items())
    run.write(_RECORD, text=f"the group was restarted and may have lost commits{relaxed} (see {run.path} on {host})")


def newest(cluster: Cluster, since: float) -> str:
    """Describe the newest unproven restart that this host has recorded since a Unix time, or return "".

    :raises HaError: ``journal_damaged``, ``journal_unreadable``.
    """
    place = journal.cluster_directory(cluster.journal_directory, cluster.journal_name)
    since = max(since, time.time() - REPORTED_FOR)
    for name in journal.list_journals(place) if os.path.isdir(place) else ():
        for each in reversed(journal.read_records(os.path.join(place, name))):
            if each["what"] == _RECORD and each["at"] >= since:
                return str(each["text"])
            if each["at"] < since:
                return ""
    return ""
