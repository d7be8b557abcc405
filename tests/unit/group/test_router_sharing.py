# SPDX-License-Identifier: GPL-3.0-or-later
"""The configuration of a Router that shares connections."""

from __future__ import annotations

import configparser
import dataclasses

from ansible_collections.lossless.mysql_ha.plugins.module_utils.router import plan

SIDECAR = plan.Sidecar("shop", "/var/lib/shop", "mysqlrouter", "app1", connection_sharing=True)


def test_a_static_router_verifies_the_server_and_takes_the_options_of_a_bootstrapped_one():
    options = {"routing:bootstrap_ro.connection_sharing": 0, "metadata_cache:bootstrap.ttl": 0.1}
    sidecar, config = dataclasses.replace(SIDECAR, options=options), configparser.ConfigParser()
    config.read_string(plan.static_config(sidecar, {"read_write": "h:1", "read_only": "h:2"}, "/ca.pem"))
    keys = ("bind_port", "destinations", "connection_sharing", "server_ssl_verify")
    assert [[config[f"routing:bootstrap_{route}"][key] for key in keys] for route in ("rw", "ro")] == [
        ["6446", "h:1", "1", "VERIFY_IDENTITY"],
        ["6447", "h:2", "0", "VERIFY_IDENTITY"],
    ]
    assert "metadata_cache:bootstrap" not in config


def test_an_old_router_is_refused_only_for_sharing():
    assert [each.code for each in plan.local_objections(SIDECAR, (8, 0, 40))] == ["router_too_old"]
    assert not list(plan.local_objections(dataclasses.replace(SIDECAR, connection_sharing=False), (8, 0, 40)))
