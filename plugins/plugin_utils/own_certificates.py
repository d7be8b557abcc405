# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the certificates that the owner supplies, before any is installed.

What would stop a service, or a connection that the collection verifies, is an error. What only some clients notice
is a warning, because a running cluster may have such a certificate.
"""

from __future__ import annotations

import dataclasses
import datetime
import ssl
from typing import Iterator, Mapping, NamedTuple, Optional, Sequence

from . import pem
from .pem import CA, CERT, KEY, Unusable

DATABASE, WITNESS, DONOR, MANAGER, ROUTER, CLIENT = "database", "witness", "donor", "manager", "router", "client"
USES = (DATABASE, WITNESS, DONOR, MANAGER, ROUTER, CLIENT)
"""What a host uses its set for. A client has only the CA certificate."""

VARIABLE_OF = {CA: "mysql_ha_tls_ca_cert", CERT: "mysql_ha_tls_cert", KEY: "mysql_ha_tls_key"}

_WARN_BEFORE = datetime.timedelta(days=21)


class Finding(NamedTuple):
    message: str
    is_error: bool = True


class Source(NamedTuple):
    """A variable's PEM text, or None if its file cannot be read. ``label`` names the variable, host and file."""

    label: str
    text: Optional[str]


@dataclasses.dataclass(frozen=True)
class HostSet:
    """The parts that are set for one host.

    :param address: the name that the collection verifies; ``names``: those that other clients may verify.
    :param uses_ca: false if connections are verified with another CA file, which only the host has.
    :param refuses_weak: whether the host is known to refuse SHA-1 and short keys.
    """

    host: str
    use: str
    parts: Mapping[str, Source]
    address: str = ""
    names: Sequence[str] = ()
    uses_ca: bool = True
    refuses_weak: bool = True

    def text(self, part: str) -> str:
        """Return the PEM text of one of the supplied files.

        :raises Unusable: the file cannot be read.
        """
        text = self.parts[part].text
        if text is None:
            raise Unusable(
                part,
                "is neither PEM text nor a readable file on the controller. Correct the path; for a file beside the"
                " inventory, begin it with the variable inventory_dir.",
            )
        # An empty CA file must be loaded, and fail.
        return text or "\n"

    def load(self, *, server: bool = True, level: int = 0) -> ssl.SSLContext:
        return pem.load(self.text(CA), self.text(CERT), self.text(KEY), server=server, level=level)


def check(own: HostSet, servers: Sequence[HostSet] = ()) -> list[Finding]:
    """Check one host's set, and that its CA certificate verifies the servers to which it connects."""
    presents = CERT in own.parts or (own.use == DATABASE and bool(own.parts))
    missing = [VARIABLE_OF[part] for part in (CA, CERT, KEY) if part not in own.parts]
    if presents and missing:
        advice = "Set the CA certificate, the certificate and the key together, or none of them."
        return [Finding(f"{own.host} has no {' and no '.join(missing)}. {advice}")]
    if CA not in own.parts:
        return []
    try:
        client = pem.load(own.text(CA))
        return [*(_check_presented(own, client) if presents else ()), *_check_trust(own, client, servers)]
    except Unusable as error:
        return [Finding(f"{own.parts[error.part].label} {error}")]


def _check_presented(own: HostSet, client: ssl.SSLContext) -> Iterator[Finding]:
    server, label = own.load(), own.parts[CERT].label
    chain = pem.read_details(own.text(CERT))
    if reason := pem.verify(server, client):
        is_verified = own.uses_ca and own.use in (DATABASE, WITNESS, DONOR)
        yield Finding(_explain_chain(own, reason, chain), is_verified)
        # Its clients may trust another CA. The remaining checks need none.
        if is_verified or not chain:
            return
        if outdated := _outdated(chain[:1]):
            yield Finding(f"{label} is not valid now.{outdated}", own.use != ROUTER)
        return
    if reason := pem.verify(server, client, dates=True):
        outdated = _outdated([*chain, *pem.read_details(own.text(CA))])
        yield Finding(f"{label} is not valid now: {reason}.{outdated}", own.use != ROUTER)
    elif chain and chain[0].ends - _now() < _WARN_BEFORE:
        yield Finding(f"{label} expires on {chain[0].ends:%Y-%m-%d}. Renew it.", False)
    if _is_weak(own):
        advice = "Have its chain reissued with SHA-256, and with EC keys or RSA keys of at least 2048 bits."
        yield Finding(f"{label} is too weak for current versions of OpenSSL. {advice}", own.refuses_weak)

    has = f" Its subjectAltName has {', '.join(chain[0].names) or 'no names'}." if chain else ""
    if own.address and pem.verify(server, client, name=own.address):
        yield Finding(
            f"{label} is not valid for {own.address}, which the other hosts verify.{has} Have it reissued with that"
            " address, or set mysql_ha_address to a name that it has."
        )
    names = [name for name in dict.fromkeys(own.names) if name != own.address]
    if lacking := [name for name in names if pem.verify(server, client, name=name.replace("*", "any"))]:
        advice = "If clients verify the name and connect there, have it reissued."
        yield Finding(f"{label} is not valid for {', '.join(lacking)}.{has} {advice}", False)
    if own.use == DATABASE and pem.verify(server, own.load(server=False)):
        advice = "Have it reissued with extendedKeyUsage serverAuth and clientAuth."
        yield Finding(f"{label} is not valid for a TLS client, so this server cannot receive a clone. {advice}", False)
    if own.use == ROUTER and chain and not chain[0].is_rsa:
        yield Finding(f"{label} has no RSA key, which Router needs for clients that log in without TLS.", False)


def _is_weak(own: HostSet) -> bool:
    try:
        return bool(pem.verify(own.load(level=2), pem.load(own.text(CA), level=2)))
    except Unusable:
        return True


def _explain_chain(own: HostSet, reason: str, chain: Sequence[pem.Details]) -> str:
    label = own.parts[CERT].label
    if "purpose" in reason:
        return (
            f"{label} is not valid for a TLS server: {reason}. Have it reissued with extendedKeyUsage serverAuth and"
            " clientAuth, by a CA that permits them."
        )
    issuer = f" Its issuer is {chain[0].issuer}." if chain else ""
    if chain and chain[0].issuer == chain[0].subject:
        issuer += " That is its own subject too; a CA needs a different one."
    return (
        f"{label} cannot be verified with {own.parts[CA].label}: {reason}.{issuer} Put the root CA into the latter, and"
        " every intermediate CA into either."
    )


def _check_trust(own: HostSet, client: ssl.SSLContext, servers: Sequence[HostSet]) -> Iterator[Finding]:
    """Yield a finding for each other server whose certificate this host's CA does not verify.

    A server whose own files are faulty is left to its own check: its faults must not stop a run on other hosts.
    """
    for other in servers if own.uses_ca else ():
        if other.host == own.host or set(other.parts) != {CA, CERT, KEY} or other.parts[CA].text == own.parts[CA].text:
            continue
        try:
            server, its_client = other.load(), pem.load(other.text(CA))
        except Unusable:
            continue
        if not pem.verify(server, its_client) and (reason := pem.verify(server, client)):
            yield Finding(f"{own.parts[CA].label} does not verify {other.parts[CERT].label}: {reason}. Add its CA.")


def check_authority(source: Source) -> list[Finding]:
    """Check a copy of the collection's CA: its key and its certificate in one text."""
    try:
        text = HostSet("", CLIENT, {CA: source}).text(CA)
        pem.load(cert=text, key=text, server=True)
    except Unusable as error:
        return [Finding(f"{source.label} {error} It must hold the contents of both ca-key.pem and ca.pem.")]
    signer = pem.read_details(text)[:1]
    if signer and not signer[0].is_ca:
        return [Finding(f"{source.label} has {signer[0].subject}, which is no CA. Supply ca-key.pem and ca.pem.")]
    return [Finding(f"{source.label} is not valid now.{outdated}")] if (outdated := _outdated(signer)) else []


def _outdated(certificates: Sequence[pem.Details]) -> str:
    """Describe the first certificate that is not valid now; empty if all are."""
    for each in certificates:
        if not each.starts <= _now() <= each.ends:
            period = f"from {each.starts:%Y-%m-%d %H:%M} until {each.ends:%Y-%m-%d %H:%M} UTC"
            return f" {each.subject} is valid {period}. Replace it, or correct the controller's clock."
    return ""


def _now() -> datetime.datetime:
    return datetime.datetime.now(datetime.timezone.utc)
