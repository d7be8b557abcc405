# SPDX-License-Identifier: BSD-2-Clause
"""The CA's directory, and the renewal of the certificates that playbooks have issued from it.

systemd runs ``main`` for each connection to the renewal port. The request is only a name, and the response only the
recorded certificate with new dates, which is of no use without its private key. So neither side needs a secret.
"""

from __future__ import annotations

import argparse
import datetime
import json
import sys
import urllib.parse
from pathlib import Path
from typing import Any, Optional, Sequence

from ..errors import HaError

try:
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization

    HAS_CRYPTOGRAPHY = True
except ImportError:
    HAS_CRYPTOGRAPHY = False

CERTIFICATE, KEY, CLUSTERS = "ca.pem", "ca-key.pem", "clusters"
_MANAGERS, _MANAGER_SUFFIX = "managers", "@lossless-mysql-ha"
_CLOCK_SKEW = datetime.timedelta(hours=1)
_LONGEST_REQUEST = 4096


def cluster_file(directory: Path, cluster: str, suffix: str, kind: str = CLUSTERS) -> Path:
    return directory / kind / (urllib.parse.quote(cluster, safe="") + suffix)


def refused(why: str) -> HaError:
    return HaError("certificate_not_renewed", why, next_step="Run the playbook lossless.mysql_ha.site.")


def renew(directory: Path, cluster: str, name: str, now: datetime.datetime) -> str:
    """Return the certificate ``HOST`` or ``HOST@SERVICE`` with a new lifetime.

    :raises HaError: ``certificate_not_renewed``.
    :raises OSError:
    """
    if not HAS_CRYPTOGRAPHY:
        raise refused(f"{sys.executable} on the CA host lacks the package cryptography")
    kind = _MANAGERS if name.endswith(_MANAGER_SUFFIX) else CLUSTERS
    policy = json.loads(cluster_file(directory, cluster, ".json", kind).read_bytes())
    if "/" in name or name.partition("@")[0] not in policy["hosts"]:
        raise refused(f"{name!r} is not a host of that cluster")
    old, ca = (x509.load_pem_x509_certificate((directory / each).read_bytes()) for each in (f"{name}.pem", CERTIFICATE))
    if old.issuer != ca.subject:
        raise refused(f"the certificate of {name} is from another CA")
    builder = x509.CertificateBuilder().issuer_name(old.issuer).subject_name(old.subject).public_key(old.public_key())
    builder = builder.not_valid_before(now - _CLOCK_SKEW).not_valid_after(now + datetime.timedelta(days=policy["days"]))
    for extension in old.extensions:
        builder = builder.add_extension(extension.value, extension.critical)
    key: Any = serialization.load_pem_private_key((directory / KEY).read_bytes(), None)
    new = builder.serial_number(x509.random_serial_number()).sign(key, hashes.SHA256())
    return new.public_bytes(serialization.Encoding.PEM).decode()


def answer(directory: Path, line: bytes) -> dict[str, str]:
    try:
        request, now = json.loads(line), datetime.datetime.now(datetime.timezone.utc)
        return {"certificate": renew(directory, str(request["cluster"]), str(request["name"]), now)}
    except HaError as error:
        return {"error": error.message}
    except (OSError, KeyError, TypeError, ValueError) as error:
        return {"error": f"the CA has no such certificate, or the request is invalid ({type(error).__name__})"}


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(description="Answer one renewal request on standard input.")
    parser.add_argument("directory", type=Path)
    response = answer(parser.parse_args(arguments).directory, sys.stdin.buffer.readline(_LONGEST_REQUEST))
    sys.stdout.write(json.dumps(response) + "\n")
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
