"""Fault injection drills: faults at random times under load, checked against invariants and an expected outcome.

Not part of the built collection. Drills break and repair a lab (``lab/``) through ``harness/``. The programs of the
drill role (``roles/drill/files``) evaluate each run. See ``README.md`` in this directory.
"""

from __future__ import annotations

from lab.collection_tree import importable

importable()
