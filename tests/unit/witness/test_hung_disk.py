# SPDX-License-Identifier: GPL-3.0-or-later
"""A witness whose disk hangs answers, and counts as frozen only if a restart could not undo that."""

import threading

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files import durable_file
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.pool import in_background
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import CONNECTING, OFF
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness import orders
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness.core import Witness

from .test_receiver import SOURCE


@pytest.mark.parametrize(("running", "meanwhile"), [(True, CONNECTING), (False, OFF)])
def test_status_does_not_wait_for_a_freeze_that_hangs(config, monkeypatch, running, meanwhile):
    orders.save(config.directory, orders.Orders(orders.load(config.directory).server_uuid, SOURCE))
    orders.set_running(config.directory, running)
    witness, hangs, thaw = Witness(config), threading.Event(), threading.Event()
    monkeypatch.setattr(durable_file, "sync_directory", lambda _path: (hangs.set(), thaw.wait(30)))
    freeze = in_background(witness.stop)
    assert hangs.wait(30)
    assert in_background(witness.status).result(5)["receiver"]["state"] == meanwhile
    thaw.set()
    freeze.result(30)
    assert witness.status()["receiver"]["state"] == OFF
