# SPDX-License-Identifier: GPL-3.0-or-later
"""Password rotation under load: no client is disconnected, old passwords stop working, and failover still works."""

from __future__ import annotations

import json

import pymysql
import pytest

from harness import manager
from harness.cluster import Cluster
from harness.writer import Writer

from . import playbooks

pytestmark = pytest.mark.long


def logs_in(member, login):
    try:
        pymysql.connect(host=member.host, user=login.user, password=login.password, ssl_ca=login.ca).close()
    except pymysql.err.OperationalError as error:
        assert error.args[0] == 1045, error
        return False
    return True


def test_rotates_every_password_except_the_applications(tmp_path):
    # Deploy first. Otherwise the rotation would update an older library on the hosts and restart their keepers.
    for name in ("site", "manager"):
        done = playbooks.playbook(name)
        assert done.returncode == 0, playbooks.end(done.stdout)
    before = Cluster.open()
    primary = before.primary()
    # The lab regenerates every missing password.
    for secret in (playbooks.STATE / "secrets").iterdir():
        if secret.name != "drill":
            secret.unlink()
    with Writer(before.access, tmp_path, load={"read_timeout": 30.0}) as writer:
        writer.wait(primary.server_uuid, 20, 60)
        done = playbooks.playbook("change_passwords")
    assert done.returncode == 0, playbooks.end(done.stdout)
    lines = map(json.loads, writer.program.lines_file.read_text().splitlines())
    assert not [line for line in lines if line["type"] == "outcome" and line["outcome"] != "acknowledged"]

    after = Cluster.open()
    for member in after.access.members:
        assert logs_in(member, after.access.admin) and not logs_in(member, before.access.admin), member.name
    assert after.primary().name == primary.name
    manager.Manager(after).ready(primary.name)
    done = playbooks.run("python", "-m", "drills", "matrix", "primary_crash", "--driver", "manager")
    assert done.returncode == 0, playbooks.end(done.stdout)
