# SPDX-License-Identifier: GPL-3.0-or-later
"""Sets of a CA certificate, a certificate and a key as owners supply them, good and bad."""

from __future__ import annotations

import datetime
import functools
import ipaddress
from typing import Any, NamedTuple

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID

PEM = serialization.Encoding.PEM


class Issued:
    """A certificate with its key. Without ``names`` it is a CA; without ``by`` it is self-signed."""

    def __init__(self, subject: str, by: Issued | None = None, names: list[str] | None = None, **options: Any) -> None:
        bits = options.get("bits")
        self.private = rsa.generate_private_key(65537, bits) if bits else ec.generate_private_key(ec.SECP256R1())
        self.name, signer = x509.Name.from_rfc4514_string(f"CN={subject}"), by or self
        now = datetime.datetime.now(datetime.UTC).replace(tzinfo=None)
        starts, ends = (now + datetime.timedelta(days) for days in options.get("days", (-1, 90)))
        builder = x509.CertificateBuilder(
            signer.name, self.name, self.private.public_key(), x509.random_serial_number(), starts, ends
        ).add_extension(x509.BasicConstraints(names is None, None), True)
        if names:
            listed = [x509.DNSName(n[4:]) if "DNS:" in n else x509.IPAddress(ipaddress.ip_address(n)) for n in names]
            builder = builder.add_extension(x509.SubjectAlternativeName(listed), False)
        if "usage" in options:
            builder = builder.add_extension(x509.ExtendedKeyUsage([options["usage"]]), False)
        self.cert = builder.sign(signer.private, hashes.SHA256()).public_bytes(PEM).decode()
        self.key = self.export()

    def export(self, form: str = "PKCS8", passphrase: bytes = b"") -> str:
        cipher = serialization.BestAvailableEncryption(passphrase) if passphrase else serialization.NoEncryption()
        return self.private.private_bytes(PEM, getattr(serialization.PrivateFormat, form), cipher).decode()


class Case(NamedTuple):
    """``error`` and ``warning`` are parts of the expected messages."""

    ca_cert: str
    cert: str
    key: str
    error: str = ""
    warning: str = ""


@functools.cache
def build_cases(address: str) -> dict[str, Case]:
    """Return the sets of a database server with this IP address, by name."""
    root, other, old = Issued("root"), Issued("other"), Issued("old", days=(-9, -1))
    middle, no_ca, alone = Issued("middle", root), Issued("no CA", None, []), Issued("db", None, [address])
    leaf, deep = Issued("db", root, [address]), Issued("db", middle, [address])
    request = x509.CertificateSigningRequestBuilder(leaf.name).sign(leaf.private, hashes.SHA256())
    good = Case(root.cert, leaf.cert, leaf.key)

    def issue(error: str = "", warning: str = "", by: Issued = root, subject: str = "db", **options: Any) -> Case:
        made = Issued(subject, by, **{"names": [address], **options})
        return Case(by.cert, made.cert, made.export("TraditionalOpenSSL"), error, warning)

    return {
        "plain": good,
        "RSA": issue(bits=2048),
        "CRLF": Case(*(part.replace("\n", "\r\n") for part in good)),
        "BOM": Case(*(f"\ufeff{part}" for part in good[:3])),
        "text before": Case(*(f"Bag Attributes\n  name: Zürich\n{part.strip()}" for part in good[:3])),
        "key and certificate in one": Case(root.cert, leaf.key + leaf.cert, leaf.cert + leaf.key),
        "several CAs, one expired": good._replace(ca_cert=old.cert + other.cert + root.cert),
        "intermediate with the CA": Case(middle.cert + root.cert, deep.cert, deep.key),
        "intermediate with the certificate": Case(root.cert, deep.cert + middle.cert, deep.key),
        "self-signed": Case(alone.cert, alone.cert, alone.key),
        "expires soon": issue(warning="expires on", days=(-1, 5)),
        "only serverAuth": issue(warning="cannot receive a clone", usage=ExtendedKeyUsageOID.SERVER_AUTH),
        "only clientAuth": issue("not valid for a TLS server", usage=ExtendedKeyUsageOID.CLIENT_AUTH),
        "another key": good._replace(key=deep.key, error="does not have the key"),
        "key of another type": issue("does not have the key", bits=2048)._replace(key=leaf.key),
        "passphrase": good._replace(key=leaf.export(passphrase=b"x"), error="has a passphrase"),
        "old passphrase": good._replace(key=leaf.export("TraditionalOpenSSL", b"x"), error="has a passphrase"),
        "request": good._replace(cert=request.public_bytes(PEM).decode(), error="only: certificate request"),
        "swapped": Case(root.cert, leaf.key, leaf.cert, "has no certificate"),
        "folded": good._replace(cert=leaf.cert.replace("\n", " "), error="line breaks"),
        "escaped key": good._replace(key=leaf.key.replace("\n", "\\n"), error="line breaks"),
        "truncated": good._replace(cert=leaf.cert[:200], error="incomplete"),
        "empty CA": good._replace(ca_cert="", error="is empty"),
        "wrong CA": good._replace(ca_cert=other.cert, error="Its issuer is CN=root"),
        "no intermediate": Case(root.cert, deep.cert, deep.key, "Its issuer is CN=middle"),
        "no root": Case(middle.cert, deep.cert, deep.key, "Put the root CA"),
        "reversed chain": Case(root.cert, middle.cert + deep.cert, deep.key, "must come first"),
        "issuer is no CA": issue("cannot be verified", by=no_ca),
        "subject of the CA": issue("its own subject", subject="root"),
        "expired": issue("has expired", days=(-9, -1)),
        "not yet valid": issue("not yet valid", days=(1, 90)),
        "expired CA": issue("CN=old is valid from", by=old),
        "another name": issue(f"not valid for {address}", names=["DNS:db.example.com"]),
        "address as a DNS name": issue(f"has DNS:{address}", names=[f"DNS:{address}"]),
        "address as the common name": issue("has no names", subject=address, names=[]),
        "short key": issue("too weak", bits=1024),
    }
