# SPDX-License-Identifier: BSD-2-Clause
"""Replace the CA in three steps, each of which is deployed to every host before the next may begin.

``ca.pem`` lists the trusted certificates, the signing one first: old and new after ``trust``, new and old after
``switch``, and only the new one after ``finish``. Every step can be repeated.
"""

from __future__ import annotations

import argparse
import re
import sys
import time
import urllib.parse
from pathlib import Path
from typing import Optional, Sequence

from ..errors import HaError
from ..files import durable_file
from ..programs import openssl
from .authority import CERTIFICATE, CLUSTERS, KEY, cluster_file

TRUST, SWITCH, FINISH, DEPLOYED = "trust", "switch", "finish", "deployed"
_NEXT_KEY = "ca-key.next"
_PEM = re.compile(r"-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----\n", re.DOTALL)


def _write(path: Path, text: str) -> None:
    durable_file.replace(str(path), text, mode=0o644 if path.name == CERTIFICATE else 0o600).close()


def _out_of_order(why: str, step: str, where: str = "") -> HaError:
    how = f"Run the playbook lossless.mysql_ha.rotate_ca with -e mysql_ha_ca_step={step}{where} first."
    return HaError("ca_step_out_of_order", why, next_step=how)


def _require_deployed(directory: Path, step: str) -> None:
    current = (directory / CERTIFICATE).read_bytes()
    for path in sorted((directory / CLUSTERS).glob("*.json")):
        record = path.with_suffix(f".{DEPLOYED}")
        if not record.exists() or record.read_bytes() != current:
            why = f"the step {step} has not reached every host of {urllib.parse.unquote(path.stem)}"
            raise _out_of_order(f"{why} (if that cluster is gone, delete {path})", step, " for that cluster")


def _create(directory: Path, subject: str, days: int) -> str:
    _write(directory / _NEXT_KEY, openssl.run("genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-384"))
    # Some clients choose among trusted certificates by subject alone.
    subject += time.strftime("/serialNumber=%Y%m%d%H%M%S", time.gmtime())
    files = ("-config", directory / "ca.cnf", "-key", directory / _NEXT_KEY)
    return openssl.run("req", "-new", "-x509", *files, "-utf8", "-sha384", "-days", days, "-subj", subject)


def advance(directory: Path, step: str, subject: str, days: int) -> bool:
    """Take a step in the CA's directory, and return whether that changed anything.

    :raises HaError: ``ca_step_out_of_order``.
    """
    path, next_key = directory / CERTIFICATE, directory / _NEXT_KEY
    trusted = _PEM.findall(path.read_text(encoding="ascii"))
    taken = FINISH if len(trusted) == 1 else TRUST if next_key.exists() else SWITCH
    if step == taken:
        return False
    due = {FINISH: TRUST, TRUST: SWITCH, SWITCH: FINISH}[taken]
    if step != due:
        raise _out_of_order(f"the next step is {due}, not {step}", due)
    if step == TRUST:
        _write(path, trusted[0] + _create(directory, subject, days))
    elif step == FINISH:
        _require_deployed(directory, taken)
        _write(path, trusted[0])
    else:
        if openssl.run("pkey", "-pubout", "-in", next_key) not in openssl.identity(trusted[0]):
            _require_deployed(directory, taken)
            _write(path, "".join(reversed(trusted)))
        next_key.replace(directory / KEY)
        durable_file.sync_directory(str(directory))
    return True


def record_deployed(directory: Path, cluster: str) -> None:
    _write(cluster_file(directory, cluster, f".{DEPLOYED}"), (directory / CERTIFICATE).read_text(encoding="ascii"))


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(description="Take one step of a CA rollover, or record that it is deployed.")
    parser.add_argument("step", choices=(TRUST, SWITCH, FINISH, DEPLOYED))
    parser.add_argument("--directory", type=Path, required=True)
    parser.add_argument("--cluster", required=True)
    parser.add_argument("--subject", required=True)
    parser.add_argument("--days", type=int, required=True)
    options = parser.parse_args(arguments)
    try:
        if options.step == DEPLOYED:
            record_deployed(options.directory, options.cluster)
        elif advance(options.directory, options.step, options.subject, options.days):
            sys.stdout.write("changed\n")
    except (HaError, OSError) as error:
        sys.stderr.write(f"{error}\n")
        return 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
