# SPDX-License-Identifier: BSD-2-Clause
"""The settings for remote access to the manager: its TLS listener and its named tokens."""

from __future__ import annotations

import re
from typing import Any, Mapping, NamedTuple, Optional

from ..services.config_file import Document

SHARED_TOKEN = "(shared)"
"""The name under which the token without a name is recorded."""


class Https(NamedTuple):
    """The TLS listener. ``certificate`` and ``key`` are paths."""

    address: str
    port: int
    certificate: str
    key: str


def parse_tokens(document: Document, tokens: Mapping[str, Any], shared: str) -> dict[str, str]:
    """Validate and return the named tokens. Each must differ from the others and from the ``shared`` token.

    :raises HaError: ``config_invalid``.
    """
    seen = {shared}
    for name, token in tokens.items():
        if not re.fullmatch(r"[\w.@-]{1,64}", name):
            raise document.invalid(("tokens",), "a name in tokens must be 1 to 64 letters, digits or . _ @ -")
        place = ("tokens", name)
        if not isinstance(token, str) or not re.fullmatch("[!-~]{16,}", token):
            raise document.invalid(place, f"the token of {name} must be at least 16 ASCII characters, without spaces")
        if token in seen:
            raise document.invalid(place, f"the token of {name} equals another, so it would not identify its holder")
        seen.add(token)
    return dict(tokens)


def parse_https(document: Document, top: Mapping[str, Any]) -> Optional[Https]:
    """Validate and return the settings of the TLS listener, or None if none is configured.

    :raises HaError: ``config_invalid``.
    """
    if not top["https"]:
        return None
    kinds = {"address": str, "port": int, "certificate": str, "key": str}
    found = Https(**document.fields(top["https"], ("https",), kinds, {}))
    if not found.address:
        raise document.invalid(("https", "address"), "the address of https is empty")
    if not 1 <= found.port <= 65535 or (top["listen_address"] and found.port == top["listen_port"]):
        raise document.invalid(("https", "port"), "the port of https must be between 1 and 65535, and not listen_port")
    return found
