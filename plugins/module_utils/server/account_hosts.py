# SPDX-License-Identifier: BSD-2-Clause
"""The host part of an account. Pure."""

from __future__ import annotations

import re

_ADDRESS_PATTERN = re.compile(r"localhost|[\d.%_/]*|.*:.*")


def is_host_name(host: str) -> bool:
    """Return whether an account's host part is a host name rather than an address pattern.

    A host name matches no client under ``skip_name_resolve``, which every member has.
    """
    return not _ADDRESS_PATTERN.fullmatch(host)
