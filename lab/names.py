"""Host names. The short names are db1, control1, app1; with LAB_UNTIDY the inventory uses awkward ones."""

from __future__ import annotations

import re

_INVENTORY_NAMES = {
    "db2": "Payments-DB2",
    "db3": "db3.mysql-headless.payments-production.eu-central-1.internal.example",
}
"""One name with upper case and hyphens, and one too long for a certificate subject or a host name."""
_SHORT_NAME = re.compile(r"(?:^|[^a-z0-9])((?:db|control|app)[0-9]+)(?:$|[^a-z0-9])")


def in_inventory(host: str, untidy: bool) -> str:
    """Return the inventory name of a lab host."""
    return _INVENTORY_NAMES.get(host, host) if untidy else host


def short_name(name: str) -> str:
    """Return the short name of a host, given any of its names. Unknown names are returned unchanged."""
    found = _SHORT_NAME.search(name.lower())
    return found[1] if found else name
