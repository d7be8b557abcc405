# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide which of the names that a host reports for itself the CA may sign."""

from __future__ import annotations

import re
from typing import Iterable

_HOST_NAME = re.compile(r"(?![0-9.]+$)[a-z0-9_-]+(\.[a-z0-9_-]+)*")


def find_objection(reported: str, own: Iterable[str], foreign: Iterable[str]) -> str:
    """Return why a name from the host's facts must not be signed; empty if it may be.

    :param own: the names that the inventory gives this certificate.
    :param foreign: the names of other hosts and of endpoints.
    """
    name, ours, theirs = _normalize(reported), set(map(_normalize, own)), set(map(_normalize, foreign))
    if name in ours:
        return ""
    if not (reported.isascii() and _HOST_NAME.fullmatch(name)):
        return "it is not a host name"
    if name in theirs or (_is_form_of(name, theirs) and not _is_form_of(name, ours)):
        return "it belongs to another host or to an endpoint"
    return ""


def _normalize(name: str) -> str:
    return name.lower().removesuffix(".")


def _is_form_of(name: str, others: Iterable[str]) -> bool:
    """Return whether the name is one of the others with a domain added or removed, or matches their wildcard."""
    wildcard = f"*.{name.partition('.')[2]}"
    return any(name.startswith(f"{other}.") or other.startswith(f"{name}.") or other == wildcard for other in others)
