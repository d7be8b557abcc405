# SPDX-License-Identifier: BSD-2-Clause
"""Run the program openssl, which every host has, unlike the package cryptography."""

from __future__ import annotations

import ssl

from ..errors import HaError
from . import commands


def run(*arguments: object, stdin: str = "") -> str:
    """Run openssl with these arguments, and return its standard output.

    :raises HaError: ``openssl_failed``.
    """
    done = commands.run(["openssl", *map(str, arguments)], stdin=stdin, timeout=60)
    if done.rc:
        message = f"openssl {arguments[0]}: {done.cause}"
        raise HaError("openssl_failed", message, next_step="Check that file and the clock, or run site.")
    return done.stdout


def expiry(certificate: str) -> float:
    return ssl.cert_time_to_seconds(run("x509", "-noout", "-enddate", stdin=certificate).partition("=")[2].strip())


def identity(certificate: str) -> str:
    """Return a certificate's subject, issuer, public key and alternative names, which a renewal must not change."""
    return run("x509", "-noout", "-subject", "-issuer", "-pubkey", "-ext", "subjectAltName", stdin=certificate)
