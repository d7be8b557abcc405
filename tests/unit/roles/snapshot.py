# SPDX-License-Identifier: GPL-3.0-or-later
"""Print, as JSON, what the importable ansible-core makes of every variable, argument, condition and template."""

from __future__ import annotations

import datetime
import gc
import json
import sys
import types
from collections.abc import Iterator
from typing import Any

from ansible.errors import AnsibleError
from ansible.plugins.loader import init_plugin_loader
from ansible.release import __version__

if __name__ == "__main__":
    init_plugin_loader()


from . import rendering
from .rendering import CHECKOUT, NAME, PLAYBOOKS, Sink, trust_as_template

ERROR, OMITTED = "error: ", "(omitted)"
PLACES = (*sorted(path.name for path in (CHECKOUT / "roles").iterdir()), PLAYBOOKS)
_LITERALS = ("1e5", "[1,2]", "0x1F", "1,2,3", "{'a':1}", "True", "1_000", "None", "8.40", "12345678")
_MOMENT = datetime.datetime.fromisoformat("2027-01-01T00:00:00+00:00")
_WINDOW = {"reason": "1", "from": _MOMENT, "until": _MOMENT + datetime.timedelta(hours=1)}
_HOST = rendering.REGISTERED["__server_host"]
_OUTPUTS = {"version": {"rc": 0, "stdout": "mysqld  Ver 8.4.2"}, "admin_address": {"stdout": "10.0.0.11 STREAM"}}
INVENTORY = {
    "ansible_managed": "Ansible managed",
    # Text that looks like a literal, zeros that are true as text, and dates.
    **dict(zip(rendering.SECRETS, _LITERALS, strict=True)),
    "mysql_ha_cluster": "2027",
    "mysql_ha_secret": "123456789012345678901234",
    "mysql_ha_install_from": "mysql_repository",
    "mysql_ha_vip_addresses": ["10.0.0.100"],
    "mysql_ha_renewal_port": 0,
    "mysql_ha_backup_hosts": "control1",
    "mysql_ha_users": [{"name": "shop", "password": "[1,2]"}],
    "manager_cluster_defaults": {"maintenance": [_WINDOW]},
    # Without these, some expressions have a value since 2.19, and fail before.
    **dict.fromkeys(("server_tls_ca_cert", "server_tls_cert", "server_tls_key"), "-----BEGIN"),
    "__server_host": {**_HOST, "commands": {**_HOST["commands"], **_OUTPUTS}},
    "__backup_probe": {"stdout_lines": ["programs"]},
    "restore_inspected": {"host": {"server_uuid": "", "has_files": False, "running": False, "version": "8.4.2"}},
}


def expressions(place: str) -> Iterator[Sink]:
    """Yield the sinks, and one for each variable: ``where`` is then its name after a dollar sign."""
    shared = dict(rendering.definitions(place))
    if place == PLAYBOOKS:
        for name in ("migration", "restore_cluster"):
            shared.update(rendering.load(CHECKOUT / f"playbooks/vars/{name}.yml"))
    yield from (Sink(f"${name}", value, shared) for name, value in shared.items())
    seen = set()
    for sink in rendering.sinks(place):
        own = {**shared, **sink.own}
        if sink.where.endswith(".j2"):
            yield Sink(sink.where, sink.expression, own)
        elif sink.module == "ansible.builtin.set_fact":
            yield Sink(f"${sink.option}", sink.expression, own)
        else:
            yield Sink(sink.where, sink.expression, own, sink.module, sink.option)
        for name, value in sink.own.items():
            if (name, str(value)) not in seen:
                seen.add((name, str(value)))
                yield Sink(f"${name}", value, own)


def render(place: str, sink: Sink) -> Any:
    own = {
        **sink.own,
        "ansible_search_path": [str(CHECKOUT / (place if place == PLAYBOOKS else f"roles/{place}"))],
        "now": types.MethodType(lambda moment, **_options: moment, _MOMENT),
        "omit": OMITTED,
    }
    expression = sink.expression
    if sink.where.endswith(".j2"):
        expression = trust_as_template(f"{{{{ lookup('{NAME}.template_text', '{sink.where}') }}}}")
    try:
        return rendering.evaluated(place, expression, INVENTORY, own)
    except AnsibleError as error:
        return f"{ERROR}{error}"


def main() -> None:
    gc.set_threshold(200_000)
    found = {}
    for place in PLACES:
        seen = set()
        for number, sink in enumerate(expressions(place)):
            text = str(sink.expression)
            key = (text, sink.where if sink.where.startswith("$") else "")
            if "{{" in text and "'ansible.builtin.password'" not in text and key not in seen:
                value = found[f"{place} {number} {sink.where}"] = render(place, sink)
                if not str(value).startswith(ERROR):  # Another task may have the variables that are missing here.
                    seen.add(key)
    json.dump({"version": __version__, "values": found}, sys.stdout, default=lambda date: date.isoformat())


if __name__ == "__main__":
    main()
