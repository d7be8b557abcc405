"""Detection of the Debian mirror that this machine's apt uses, in any configuration format."""

from __future__ import annotations

from lab.errors import LabError
from lab.process import run

HINT = "set the mirror explicitly: LAB_MIRROR=... make lab-up"


def of_this_machine() -> str:
    """Return the mirror by querying apt, which avoids parsing its several file formats."""
    rows = run(
        ["apt-get", "indextargets", "--format", "$(REPO_URI)|$(RELEASE)|$(LABEL)", "Created-By: Packages"],
        timeout=60,
        hint=HINT,
    )
    return choose(rows.splitlines())


def choose(rows: list[str]) -> str:
    """Pick the main archive from ``uri|release|label`` rows. The label is empty before the first apt update."""
    candidates = []
    for row in rows:
        uri, release, label = row.split("|")
        uri = uri.rstrip("/")
        if not uri.startswith(("http:", "https:", "file:", "copy:")) or "-security" in release or "security" in uri:
            continue
        if label == "Debian" or uri.endswith("/debian"):
            candidates.append((label != "Debian", uri))
    if not candidates:
        raise LabError(f"this machine's apt sources have no Debian archive; {HINT}")
    return min(candidates, key=lambda candidate: candidate[0])[1]


def proxy_options() -> list[str]:
    """Return the proxy settings of this machine's apt, as apt.conf lines."""
    dump = run(["apt-config", "dump", "Acquire"], timeout=60, hint=HINT)
    return [
        line for line in dump.splitlines() if line.lower().startswith(("acquire::http::proxy", "acquire::https::proxy"))
    ]
