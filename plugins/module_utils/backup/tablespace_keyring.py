# SPDX-License-Identifier: BSD-2-Clause
"""A private keyring for a temporary mysqld, so that it can hold encrypted tablespaces.

mysqld reads its manifest next to the path it is called by, and a component reads its configuration from the plugin
directory. A directory of symbolic links therefore gives one process its own ``component_keyring_file``. The host needs
no setup, and the keyring of a server on the same host is never opened.
"""

from __future__ import annotations

import json
import os
import shutil

from ..server.keyring import COMPONENT, MANIFEST, configuration, installation

KEYRING = "keyring"
"""The name of the keyring file, in a clone backup and in the directory of a temporary mysqld."""
_LINKS = "mysqld-links"


def command(program: str, directory: str) -> list[str]:
    """Return the start of a command line on which mysqld ignores option files and uses the keyring in ``directory``.

    If the component is not installed, mysqld runs without a keyring.

    :raises OSError:
    """
    if not is_available(program):
        return [program, "--no-defaults"]
    installed = installation(program)
    links = os.path.join(directory, _LINKS)
    # The program may have been upgraded since the last start.
    if os.path.exists(links):
        shutil.rmtree(links)
    os.mkdir(links, 0o700)
    for name in os.listdir(installed["plugin-dir"]):
        if ".so" in name:
            os.symlink(os.path.join(installed["plugin-dir"], name), os.path.join(links, name))
    os.symlink(program, os.path.join(links, "mysqld"))
    texts = {"mysqld.my": MANIFEST, f"{COMPONENT}.cnf": configuration(os.path.join(directory, KEYRING))}
    for name, text in texts.items():
        with open(os.open(os.path.join(links, name), os.O_WRONLY | os.O_CREAT, 0o400), "w", encoding="utf-8") as file:
            file.write(text)
    options = (f"--{name}={value}" for name, value in {**installed, "plugin-dir": links}.items())
    return [os.path.join(links, "mysqld"), "--no-defaults", *options]


def is_available(program: str) -> bool:
    """Return whether the installation of this mysqld has the component."""
    plugins = installation(program).get("plugin-dir", "")
    return bool(plugins) and os.path.exists(os.path.join(plugins, f"{COMPONENT}.so"))


def read_keys(directory: str) -> bytes:
    """Return the keyring file in ``directory``; empty if it has no keys."""
    try:
        with open(os.path.join(directory, KEYRING), "rb") as file:
            content = file.read()
    except FileNotFoundError:
        return b""
    return content if content and json.loads(content)["elements"] else b""
