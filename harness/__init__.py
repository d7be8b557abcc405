"""Shared code for drills and benchmarks: connect to the lab cluster, write to it, inject faults and repair it."""

from __future__ import annotations

from lab.collection_tree import importable

importable()
