# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Try certificates and keys on the controller, with a TLS handshake in memory.

OpenSSL gives every verdict, as it does in mysqld and its clients. The package cryptography, which ansible-core
requires, refuses some certificates that they accept, so it only supplies details.
"""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import os
import re
import ssl
import tempfile
from typing import Iterator, Optional

try:
    from cryptography import x509
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.asymmetric import rsa
except ImportError:
    HAS_CRYPTOGRAPHY = False
else:
    HAS_CRYPTOGRAPHY = True

_NO_CHECK_TIME = 0x200000
_CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----", re.DOTALL)
_KEY = re.compile(r"-----BEGIN ([A-Z ]*PRIVATE KEY)-----.*?-----END \1-----\s*", re.DOTALL)
CA, CERT, KEY = "ca_cert", "cert", "key"
"""The parts of a set, named as the variables end."""


class Unusable(Exception):
    """A part of a set cannot be loaded. The message follows the variable's name, and ends with the fix."""

    def __init__(self, part: str, problem: str) -> None:
        super().__init__(problem)
        self.part = part


@dataclasses.dataclass(frozen=True)
class Details:
    subject: str
    issuer: str
    starts: datetime.datetime
    ends: datetime.datetime
    names: tuple[str, ...]
    is_ca: bool
    is_rsa: bool


def read_details(text: str) -> list[Details]:
    """Describe each certificate that cryptography can parse."""
    found = []
    for block in _CERTIFICATE.findall(text) if HAS_CRYPTOGRAPHY else ():
        with contextlib.suppress(
            ValueError,
            x509.InvalidVersion,
            x509.DuplicateExtension,
            x509.UnsupportedGeneralNameType,
            UnsupportedAlgorithm,
        ):
            one = x509.load_pem_x509_certificate(block.encode())
            extensions = {type(each.value): each.value for each in one.extensions}
            starts, ends = (
                getattr(one, f"{name}_utc", None) or getattr(one, name).replace(tzinfo=datetime.timezone.utc)
                for name in ("not_valid_before", "not_valid_after")
            )
            names = tuple(
                f"{'IP' if isinstance(name, x509.IPAddress) else 'DNS'}:{name.value}"
                for name in extensions.get(x509.SubjectAlternativeName, ())
                if isinstance(name, (x509.IPAddress, x509.DNSName))
            )
            is_ca = getattr(extensions.get(x509.BasicConstraints), "ca", one.subject == one.issuer)
            subject, issuer = one.subject.rfc4514_string(), one.issuer.rfc4514_string()
            is_rsa = isinstance(one.public_key(), rsa.RSAPublicKey)
            found.append(Details(subject, issuer, starts, ends, names, is_ca, is_rsa))
    return found


def without_keys(text: str) -> str:
    """Remove private keys from the content of a file that every user may read."""
    return _KEY.sub("", text)


def build_ca_file(ca: str, cert: str) -> str:
    """Add the intermediate CAs of a chain: MySQL 8.4 reloads a certificate only if its CA file alone verifies it.

    That trusts nothing more, because a chain must still end in a root, and none is added.
    """
    missing = [block for block in _CERTIFICATE.findall(cert)[1:] if block not in ca]
    added = [block for block in missing for each in read_details(block) if each.subject != each.issuer]
    return without_keys(ca) + "".join(f"\n{block}\n" for block in added)


def load(
    ca: str = "", cert: Optional[str] = None, key: str = "", *, server: bool = False, level: int = 0
) -> ssl.SSLContext:
    """Return one side of a connection, which trusts only ``ca``.

    :param level: OpenSSL's security level, whatever the controller's policy is.
    :raises Unusable: OpenSSL rejects a part.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER if server else ssl.PROTOCOL_TLS_CLIENT)
    context.set_ciphers(f"DEFAULT:@SECLEVEL={level}")
    if ca or cert is None:
        _load_certificates(context, CA, ca)
    if cert is not None:
        _load_certificates(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), CERT, cert)
        with _as_file(without_keys(cert)) as cert_file, _as_file(key) as key_file:
            try:
                context.load_cert_chain(cert_file, key_file, password="")
            except OSError as error:
                raise _explain_pair(str(error), key) from None
    return context


def _load_certificates(context: ssl.SSLContext, part: str, text: str) -> None:
    with _as_file(without_keys(text)) as path:
        try:
            context.load_verify_locations(path)
        except OSError:
            raise Unusable(part, _explain_format(text, "CERTIFICATE")) from None


@contextlib.contextmanager
def _as_file(text: str) -> Iterator[str]:
    """Provide a private file, in memory if possible: the module ssl reads keys only from files."""
    with tempfile.NamedTemporaryFile(dir="/dev/shm" if os.access("/dev/shm", os.W_OK) else None) as file:
        file.write(text.encode(errors="replace"))
        file.flush()
        yield file.name


def _explain_pair(error: str, key: str) -> Unusable:
    if re.search("MISMATCH|NO_CERTIFICATE_ASSIGNED", error):
        return Unusable(
            KEY,
            "does not have the key of the certificate. Use the key that it was requested with; in a chain, that"
            " certificate must come first.",
        )
    if re.search("BEGIN ENCRYPTED|Proc-Type: 4,ENCRYPTED", key):
        return Unusable(
            KEY,
            "has a passphrase, which a service cannot enter. Remove it with: openssl pkey -in FILE -out NEW_FILE."
            " Protect the new file with ansible-vault.",
        )
    return Unusable(KEY, _explain_format(key, "PRIVATE KEY"))


def _explain_format(text: str, label: str) -> str:
    labels = sorted(set(re.findall("-----BEGIN ([A-Z0-9 ]{1,40})-----", text)))
    if not text.strip():
        return f"is empty. Supply the {label.lower()} in PEM format."
    if not labels:
        command = "x509" if label == "CERTIFICATE" else "pkey"
        return f"is not in PEM format. Convert a DER file with: openssl {command} -inform DER -in FILE -out NEW_FILE"
    if not any(each.endswith(label) for each in labels):
        return f"has no {label.lower()}, only: {', '.join(labels).lower()}. Supply the file with BEGIN {label}."
    if re.search(r"-----(BEGIN|END) [A-Z ]+-----[ \t]*\S|[ \t]-----BEGIN", text):
        return "has lost line breaks, or is indented. In YAML, write it after | and not after >, or give a file's path."
    return f"has a damaged or incomplete {label.lower()}. Copy it again, from BEGIN to END."


def verify(server: ssl.SSLContext, client: ssl.SSLContext, *, name: str = "", dates: bool = False) -> str:
    """Return OpenSSL's reason why the two cannot connect; empty if they can.

    :param name: also verify that the server has this name; ``dates``: that its chain is valid now.
    """
    client.check_hostname = bool(name)
    # Like mysqld, the server verifies a certificate that a client presents.
    server.verify_mode = ssl.CERT_OPTIONAL
    server.verify_flags = client.verify_flags = ssl.VERIFY_X509_TRUSTED_FIRST | (0 if dates else _NO_CHECK_TIME)
    up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
    try:
        sides = [client.wrap_bio(down, up, server_hostname=name or None), server.wrap_bio(up, down, server_side=True)]
        for side in sides * 3:
            with contextlib.suppress(ssl.SSLWantReadError):
                side.do_handshake()
    except (ssl.SSLError, ValueError) as error:
        return str(getattr(error, "verify_message", None) or getattr(error, "reason", None) or error)
    return "" if all(side.version() for side in sides) else "the handshake did not finish"
