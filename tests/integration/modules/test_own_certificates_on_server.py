# SPDX-License-Identifier: GPL-3.0-or-later
"""A set of certificates is refused on the controller exactly if mysqld or one of its clients cannot use it."""

from __future__ import annotations

import pymysql
import pytest
from ansible_collections.lossless.mysql_ha.plugins.plugin_utils.pem import build_ca_file
from containers import docker
from scratch import OWN_FIRST

from tests.certificate_sets import build_cases

pytestmark = pytest.mark.long


def test_verdicts_agree_with_mysqld_and_its_clients(farm):
    (server,) = farm.fresh(1)
    farm.layout += 1  # No other test may reuse this server.

    def client_connects(options=""):
        command = f"mysql --no-defaults -h {server.address} --ssl-mode=VERIFY_IDENTITY --ssl-ca=/scratch/own-ca.pem"
        script = f"{OWN_FIRST} {command} {options} -Ne 'SELECT 1' 2>/dev/null"
        return docker("exec", server.container, "sh", "-c", script, check=False).strip() == "1"

    cases, observed = build_cases(server.address), {}
    with server.connected() as connection, connection.cursor() as cursor:
        for name, case in cases.items():
            files = {"ca": build_ca_file(case.ca_cert, case.cert), "cert": case.cert, "key": case.key}
            for part, text in files.items():
                (farm.files / f"own-{part}.pem").write_bytes(text.encode())
                cursor.execute(f"SET GLOBAL ssl_{part} = '/scratch/own-{part}.pem'")
            verified = {"ssl_ca": str(farm.files / "own-ca.pem"), "ssl_verify_cert": True, "ssl_verify_identity": True}
            try:
                cursor.execute("ALTER INSTANCE RELOAD TLS")
                pymysql.connect(host=server.address, user="root", **verified).close()
            except (pymysql.MySQLError, OSError):
                observed[name] = False
            else:
                observed[name] = client_connects()
            if name in ("plain", "only serverAuth"):
                # The recipient of a clone presents its own certificate.
                presented = "--ssl-cert=/scratch/own-cert.pem --ssl-key=/scratch/own-key.pem"
                assert client_connects(presented) is (name == "plain")
    assert observed == {name: not case.error for name, case in cases.items()}
