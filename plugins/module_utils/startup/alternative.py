# SPDX-License-Identifier: BSD-2-Clause
"""Keep Debian's alternative ``my.cnf`` on a file that includes the collection's option file.

In automatic mode, any package with a higher priority takes the link, as mariadb-common does. The unit would cope, but
package scripts and clients would not. Prints the file to select; nothing if no change is needed or possible.
"""

from __future__ import annotations

import os
import re
import sys
from typing import Callable

from ..programs import commands
from ..server.option_files import read_with_includes


def choose(query: str, includes: Callable[[str], bool], *, deployed: bool) -> str:
    """Decide from the output of ``update-alternatives --query``. A server that is not ours yet keeps its file. Pure."""
    current = "".join(re.findall(r"^Value: (.*)", query, re.MULTILINE))
    if includes(current):
        return "" if "\nStatus: manual" in query else current
    others = sorted((-int(rank), path) for path, rank in re.findall(r"Alternative: (.*)\nPriority: (-?\d+)", query))
    return next((path for _rank, path in others if deployed and includes(path)), "")


def main(first: str, config: str) -> None:
    real = os.path.realpath(config)
    if os.path.islink(first) and os.readlink(first) == "/etc/alternatives/my.cnf":
        query = commands.run(["update-alternatives", "--query", "my.cnf"], timeout=30).stdout
        deployed = os.path.exists(config)
        sys.stdout.write(
            choose(query, lambda path: real in dict(read_with_includes(path, {real: ""})), deployed=deployed)
        )


if __name__ == "__main__":
    main(*sys.argv[1:])
