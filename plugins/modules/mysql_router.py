#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_router
short_description: Bootstrap a MySQL Router instance as a sidecar on an application host
version_added: 0.1.0
description:
  - Runs on the application host, as root. Needs only Router's own account, not an administrator's password.
  - Bootstraps again only if the cluster, the options, the password or Router's release series has changed.
  - Does not start or stop Router. The role P(lossless.mysql_ha.router#role) does that.
options:
  name:
    description: The name of the instance, unique on this host.
    type: str
    required: true
  state:
    description: V(absent) removes the instance's directory and its row in the cluster metadata. Stop Router first.
    type: str
    choices: [present, absent]
    default: present
  directory:
    description: The directory for the instance's configuration and state.
    type: path
    required: true
  owner:
    description: The system user that Router runs as.
    type: str
    default: mysqlrouter
  report_host:
    description: The name of this host in the cluster metadata.
    type: str
    required: true
  bind_address:
    description: The loopback address that Router listens on.
    type: str
    default: 127.0.0.1
  port:
    description:
      - The read-write port. The read-only port is this plus 1, and the read/write splitting port (Router 8.2 and later)
        is this plus 4. The two ports between them are also used.
    type: int
    default: 6446
  socket_directory:
    description: If set, Router listens on Unix sockets in this directory instead of TCP ports.
    type: path
    default: ""
  max_connections:
    description: The maximum number of concurrent client connections. Router's own default is 512.
    type: int
    default: 2000
  tls_cert:
    description: The certificate that Router presents to applications. If omitted, it generates a self-signed one.
    type: path
    default: ""
  tls_key:
    description: The key of O(tls_cert).
    type: path
    default: ""
  options:
    description: Additional settings, keyed by C(section.option) as for C(--conf-set-option).
    type: dict
    default: {}
  connection_sharing:
    description: Whether idle clients give up their server connections. Needs Router 8.4.
    type: bool
    default: false
    version_added: 0.3.0
  destinations:
    description:
      - For a semi-sync cluster, the endpoints of its load balancer. Router then needs no account, but O(tls_cert).
    type: dict
    version_added: 0.3.0
    suboptions:
      read_write:
        description: The writer endpoint, as C(host:port).
        type: str
        required: true
      read_only:
        description: The reader endpoint.
        type: str
        required: true
  program:
    description: The name or path of C(mysqlrouter).
    type: str
    default: mysqlrouter
  login_user:
    description:
      - Router's account.
    type: str
    default: mysql_router_lossless
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
  - lossless.mysql_ha.login
  - lossless.mysql_ha.members
notes:
  - "Requires the privileges of the duty V(router) of M(lossless.mysql_ha.mysql_account)."
  - With O(ca_cert) Router verifies each member's certificate and name. It does not use O(client_cert).
seealso:
  - module: lossless.mysql_ha.mysql_cluster
author:
  - lossless.mysql_ha maintainers (@lossless)
"""

EXAMPLES = r"""
- name: Bootstrap a Router for the reporting application on separate ports
  lossless.mysql_ha.mysql_router:
    name: reports
    directory: /var/lib/mysqlrouter-reports
    report_host: "{{ inventory_hostname }}"
    port: 7446
    cluster: ledger
    members: "{{ query('lossless.mysql_ha.members') }}"
    login_password: "{{ mysql_ha_router_password }}"
    ca_cert: /etc/lossless-mysql-ha/tls/ca.pem
"""

RETURN = r"""
bootstrapped:
  description: Why the instance was bootstrapped. Empty if it was not.
  returned: when O(state=present)
  type: str
restart:
  description: Whether its configuration, a certificate or the program is newer than its C(mysqlrouter.pid).
  returned: when O(state=present)
  type: bool
endpoints:
  description: The endpoints for applications, by route.
  returned: when O(state=present)
  type: dict
  sample: {read_write: "127.0.0.1:6446", read_only: "127.0.0.1:6447", split: "127.0.0.1:6450"}
version:
  description: Router's release.
  returned: when O(state=present)
  type: str
"""

import dataclasses

from ansible_collections.lossless.mysql_ha.plugins.module_utils import ansible as glue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.router.plan import Sidecar
from ansible_collections.lossless.mysql_ha.plugins.module_utils.router.run import (
    Target,
    absent,
    present,
    present_static,
    remove_files,
)

SPEC = {
    **glue.LOGIN_SPEC,
    **glue.MEMBERS_SPEC,
    "login_user": {"type": "str", "default": "mysql_router_lossless"},
    "name": {"type": "str", "required": True},
    "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
    "directory": {"type": "path", "required": True},
    "owner": {"type": "str", "default": "mysqlrouter"},
    "report_host": {"type": "str", "required": True},
    "bind_address": {"type": "str", "default": Sidecar.bind_address},
    "port": {"type": "int", "default": Sidecar.port},
    "socket_directory": {"type": "path", "default": ""},
    "max_connections": {"type": "int", "default": Sidecar.max_connections},
    "tls_cert": {"type": "path", "default": ""},
    "tls_key": {"type": "path", "default": "", "no_log": False},
    "options": {"type": "dict", "default": {}},
    "connection_sharing": {"type": "bool", "default": False},
    "destinations": {
        "type": "dict",
        "options": {"read_write": {"type": "str", "required": True}, "read_only": {"type": "str", "required": True}},
    },
    "program": {"type": "str", "default": "mysqlrouter"},
}


def work(params, check_mode, warn):
    """Bootstrap or remove the Router instance."""
    sidecar = Sidecar(**{field.name: params[field.name] for field in dataclasses.fields(Sidecar)})
    target = Target(params["cluster"], glue.members(params), glue.login(params), params["connect_timeout"])
    if params["state"] == "absent":
        if params["destinations"]:
            existed = remove_files(sidecar, check_only=check_mode)
        else:
            existed = absent(sidecar, target, warn, check_only=check_mode)
        return glue.Outcome(existed, {}, f"{sidecar.directory}\n" if existed else "")
    if params["destinations"]:
        found = present_static(
            sidecar, params["destinations"], target.login.ca, params["program"], check_only=check_mode
        )
    else:
        found = present(sidecar, target, params["program"], check_only=check_mode)
    why = found["bootstrapped"]
    return glue.Outcome(bool(why), found, after=why and f"bootstrapped, because {why}\n")


def main():
    glue.run(SPEC, work)


if __name__ == "__main__":
    main()
