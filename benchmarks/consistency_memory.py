"""A process that checks one table and reports its memory use. Started by ``consistency.py``.

Standard input: the connection settings, as JSON. Standard output: the initial and peak bytes, and the check's result.
It uses the kernel's high-water mark for this program alone (VmHWM), because ``getrusage`` includes the parent process.
"""

from __future__ import annotations

import json
import sys
from pathlib import Path


def high_water(status: str) -> int:
    """Return the peak resident bytes from the text of /proc/self/status. Pure."""
    line = next(line for line in status.splitlines() if line.startswith("VmHWM:"))
    return int(line.split()[1]) * 1024


def _now() -> int:
    return high_water(Path("/proc/self/status").read_text())


def main() -> None:
    began = _now()
    request = json.load(sys.stdin)
    # Imported late, so that the collection's own memory is counted.
    from benchmarks.consistency_servers import ServerLogin, Servers, compare

    with Servers(
        ServerLogin.of(request["primary"]), ServerLogin.of(request["replica"]), request["schema"]
    ).open() as servers:
        result = compare(servers, request["table"], servers.replica)
    found = {"verdict": result.verdict, "rows": result.rows, "why": result.why}
    json.dump({"began": began, "most": _now(), **found}, sys.stdout)


if __name__ == "__main__":
    main()
