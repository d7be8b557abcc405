"""Change a service's configuration file on the hosts for a while, which is quicker than a playbook run."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager

from harness.hosts import Hosts

_EDIT = """import json, pathlib, shutil, sys
path, deployed = pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[1] + ".deployed")
if not deployed.exists():
    shutil.copy2(path, deployed)
values = json.loads(sys.argv[2])
def kept(entries):
    return {key: value for key, value in entries.items() if values.get(key, "") is not None}
path.write_text(json.dumps({**json.loads(deployed.read_text(), object_hook=kept), **kept(values)}))
"""


@contextmanager
def changed(
    hosts: Hosts, names: Sequence[str], path: str, values: Mapping[str, object], unit: str = ""
) -> Iterator[None]:
    """Set these keys during the block; None removes a key at every depth. ``unit`` is restarted after each change."""

    def on_each(*command: str) -> None:
        for name in names:
            hosts.run(name, *command)
            if unit:
                hosts.run(name, "systemctl", "restart", unit)

    on_each("python3", "-c", _EDIT, path, json.dumps(values))
    try:
        yield
    finally:
        # In place, which keeps the owner.
        on_each("sh", "-c", 'cat "$0.deployed" >"$0" && rm "$0.deployed"', path)
