# SPDX-License-Identifier: BSD-2-Clause
"""Make every supported release of PyMySQL use TLS over the network."""

from __future__ import annotations

import ssl
from typing import Any

_CLIENT_SSL = 1 << 11


def unverified_context(cert: str, key: str) -> ssl.SSLContext:
    """Return the context for a login without a CA. Without one, PyMySQL before 1.2 does not try TLS."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    if cert:
        context.load_cert_chain(cert, key or None)
    return context


class RequiresTls:
    """A mixin for PyMySQL's connection. Before 1.2, that logs in without TLS if the server's greeting offers none."""

    def _request_authentication(self: Any) -> None:
        if not self.unix_socket and not self.server_capabilities & _CLIENT_SSL:
            raise ssl.SSLError(ssl.SSL_ERROR_SSL, "the server offers no TLS, so the password was not sent")
        super()._request_authentication()  # type: ignore[misc]  # that of the connection
