"""``make demo``: deploy a cluster and crash its primary. The output of the steps goes to a log file."""

from __future__ import annotations

import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from pathlib import Path

from drills.paths import REPORTS
from harness import access
from harness.playbooks import last_failure
from lab import verdict
from lab.config import CHECKOUT

LOG = CHECKOUT / "build" / "demo.log"
STEPS = {
    "Start the hosts (the first run builds their image)": [sys.executable, "-m", "lab", "up"],
    "Deploy MySQL, replication and the manager": access.playbook_command(
        "lossless.mysql_ha.site", mysql_ha_manager_hosts="mysql_control"
    ),
    "Crash the primary under load, fail over, and check every row": access.playbook_command(
        "lossless.mysql_ha.failover_drill", drill_scenario="primary_crash"
    ),
}


def run(steps: Mapping[str, Sequence[str]], log: Path) -> int:
    """Run the steps until one fails, and return its exit status."""
    print(f"Each step takes a minute or more. Full log: {log}")
    environment = {**access.environment(), "PYTHONUNBUFFERED": "1", "ANSIBLE_NOCOLOR": "1"}
    with log.open("w") as output:
        for number, (title, command) in enumerate(steps.items(), 1):
            print(f"[{number}/{len(steps)}] {title} ... ", end="", flush=True)
            began = time.monotonic()
            status = subprocess.call(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=environment)
            print(f"{'FAILED after ' if status else ''}{time.monotonic() - began:.0f} s")
            if status:
                print(last_failure(log.read_text(errors="replace")))
                return status
    return 0


def main() -> int:
    status = run(STEPS, LOG)
    if not status:
        print(f"Report: {REPORTS / 'report.html'}\n{verdict.render(verdict.load(REPORTS / 'report.json'))}")
    return status


if __name__ == "__main__":
    sys.exit(main())
