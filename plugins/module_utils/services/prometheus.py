# SPDX-License-Identifier: BSD-2-Clause
"""Write the Prometheus text format 0.0.4. Pure."""

from __future__ import annotations

import math
from typing import Iterable, Optional

CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8"

Labels = tuple[tuple[str, str], ...]
Sample = tuple[Labels, Optional[float]]


def family(name: str, kind: str, about: str, samples: Iterable[Sample]) -> str:
    """Return a metric family with its header. A value of None gives no sample, and no sample gives no family.

    Of samples with identical labels only the first is kept: a duplicate makes node_exporter reject the whole file.
    """
    values: dict[str, float] = {}
    for labels, value in samples:
        if value is not None:
            values.setdefault(_labels(labels), value)
    if not values:
        return ""
    lines = [f"{name}{labels} {_value(value)}\n" for labels, value in values.items()]
    escaped = about.replace("\\", "\\\\").replace("\n", "\\n")
    return f"# HELP {name} {escaped}\n# TYPE {name} {kind}\n{''.join(lines)}"


def _labels(labels: Labels) -> str:
    return "{" + ",".join(f'{name}="{_escaped(value)}"' for name, value in labels) + "}" if labels else ""


def _escaped(value: str) -> str:
    """Escape a label value, including invalid UTF-8, which would make the reader reject all metrics."""
    valid = value.encode("utf-8", "backslashreplace").decode("utf-8")
    return valid.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")


def _value(value: float) -> str:
    if math.isinf(value):
        return "+Inf" if value > 0 else "-Inf"
    return str(int(value)) if value == int(value) and abs(value) < 1e15 else repr(value)
