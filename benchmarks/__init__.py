"""Performance benchmarks: ``python -m benchmarks`` (see README.md)."""

from __future__ import annotations

from lab.collection_tree import importable

importable()
