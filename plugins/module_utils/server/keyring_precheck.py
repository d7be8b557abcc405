# SPDX-License-Identifier: BSD-2-Clause
"""Pre-check for giving the local server ``component_keyring_file``, which must never cut it off from its keys.

``python3 -m ...keyring_precheck`` prints the files to install and the problems as JSON, and changes nothing.
"""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import json
import os
import sys
from typing import Any, Iterator, Mapping, Optional, Sequence

from . import keyring, keyring_file
from .session import ConnectFailed, Login, Session

_WITHIN = 30.0
_KEEP = "Set mysql_ha_keyring to present for this host, which keeps it."


@dataclasses.dataclass(frozen=True)
class Facts:
    """The keyring that the server has.

    :param manifest: the content of its manifest, and ``configuration`` that of the component's file; empty if missing.
    :param others: the other keyrings that are active or that the option files load.
    :param existing: those of the configured and the wanted keyring file that exist.
    :param initialized: the data directory has a data dictionary.
    :param damage: what is wrong with the content of the wanted keyring file, and the fix.
    """

    manifest_path: str
    configuration_path: str
    installed: bool = True
    manifest: Mapping[str, Any] = dataclasses.field(default_factory=dict)
    configuration: Mapping[str, Any] = dataclasses.field(default_factory=dict)
    others: Sequence[str] = ()
    existing: Sequence[str] = ()
    initialized: bool = False
    damage: str = ""


def problems(facts: Facts, path: str, datadir: str) -> Iterator[str]:
    """Yield each reason against using the keyring file ``path``, with its fix. Pure."""
    if not facts.installed:
        yield (
            f"{keyring.COMPONENT}.so is not in {os.path.dirname(facts.configuration_path) or 'its plugin directory'}."
            " Install it, or set"
            " plugin_dir in this host's own option file: for components, basedir is not enough."
        )
    if facts.others:
        yield f"The server uses the keyring {', '.join(facts.others)}, and can have only one. {_KEEP}"
    elif facts.manifest and facts.manifest != json.loads(keyring.MANIFEST):
        yield f"The manifest {facts.manifest_path} loads other components. {_KEEP}"
    elif facts.configuration and "path" not in facts.configuration:
        yield f"{facts.configuration_path} configures the keyring in another way. {_KEEP}"
    if os.path.commonpath([path, datadir]) == datadir:
        yield f"server_keyring_file must not be in the data directory, {datadir}."
    if facts.damage:
        yield facts.damage
    configured = str(facts.configuration.get("path", ""))
    if not configured or not facts.initialized:
        return
    if configured != path and configured in facts.existing:
        yield (
            f"The master keys are in {configured}, not in {path}. Set server_keyring_file to {configured} for this"
            " host, or stop mysqld and move the file first."
        )
    elif path not in facts.existing:
        yield (
            f"The keyring file {path} is missing, so encrypted tablespaces cannot be read. Put it back. If it is lost,"
            f" stop mysqld and empty {datadir}: the server is then cloned from another member."
        )


def manifest_paths(mysqld: str) -> list[str]:
    """Return where mysqld may look: beside the path that starts it, which Red Hat's unit gives as the link's target."""
    target = os.path.realpath(mysqld)
    is_usable = os.path.exists(f"{target}.my") or os.access(os.path.dirname(target), os.W_OK)
    return [f"{mysqld}.my", *([f"{target}.my"] if os.path.islink(mysqld) and is_usable else [])]


def inspect_host(mysqld: str, options: Sequence[str], path: str, datadir: str, unix_socket: str) -> Facts:
    """Collect the facts about this host's keyring: the manifest, the configuration, key files and other keyrings.

    :param options: what ``my_print_defaults mysqld`` prints.
    """
    given = [(name.replace("_", "-"), value) for name, _equals, value in (each.partition("=") for each in options)]
    # mysqld loads the manifest's components before it applies basedir.
    plugins = dict(given).get("--plugin-dir") or keyring.installation(mysqld).get("plugin-dir", "")
    configuration_path = os.path.join(plugins, f"{keyring.COMPONENT}.cnf")
    manifests = {each: _read_json(each) for each in manifest_paths(mysqld)}
    manifest_path = max(manifests, key=lambda each: manifests[each] not in ({}, json.loads(keyring.MANIFEST)))
    configuration = _read_json(configuration_path)
    loaded = [value for name, value in given if name == "--early-plugin-load"]
    return Facts(
        manifest_path,
        configuration_path,
        installed=os.path.exists(os.path.join(plugins, f"{keyring.COMPONENT}.so")),
        manifest=manifests[manifest_path],
        configuration=configuration,
        others=[each for each in _active(unix_socket) or loaded if "keyring" in each and each != keyring.COMPONENT],
        existing=list(filter(os.path.isfile, (str(configuration.get("path", "")), path))),
        initialized=os.path.exists(os.path.join(datadir, "mysql.ibd")),
        damage=keyring_file.problem(path, datadir) if os.path.isfile(path) else "",
    )


def _read_json(path: str) -> Mapping[str, Any]:
    try:
        with open(path, encoding="utf-8") as file:
            return dict(json.loads(file.read().strip() or "{}"))
    except FileNotFoundError:
        return {}
    except (ValueError, TypeError):
        return {"invalid": True}


def _active(unix_socket: str) -> list[str]:
    """Return the active keyrings; none if the server is not running."""
    with contextlib.suppress(ConnectFailed):
        session = Session.connect("this server", "localhost", 0, Login("root", unix_socket=unix_socket), within=_WITHIN)
        with contextlib.closing(session):
            return [str(row["name"]) for row in session.query(keyring.ACTIVE, within=_WITHIN)]
    return []


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(description="Check that the MySQL server on this host can use a keyring file.")
    for name in ("--mysqld", "--path", "--datadir", "--socket"):
        parser.add_argument(name, required=True)
    parser.add_argument("options", nargs="*", help="the options of mysqld")
    args = parser.parse_args(arguments)
    facts = inspect_host(args.mysqld, args.options, args.path, args.datadir, args.socket)
    files = [
        {"path": facts.configuration_path, "content": keyring.configuration(args.path)},
        *({"path": each, "content": keyring.MANIFEST} for each in manifest_paths(args.mysqld)),
    ]
    sys.stdout.write(json.dumps({"files": files, "problems": list(problems(facts, args.path, args.datadir))}) + "\n")
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
