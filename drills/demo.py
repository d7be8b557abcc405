"""``make demo``: deploy a cluster and crash its primary. The output of the steps goes to a log file."""

from __future__ import annotations

import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from pathlib import Path

from drills.paths import REPORTS
from harness import access
from harness.hosts import Hosts
from harness.manager import CONTROL_HOST
from harness.playbooks import last_failure
from lab import verdict
from lab.config import CHECKOUT
from lab.errors import LabError

LOG = CHECKOUT / "build" / "demo.log"
STEPS = {
    "Create the hosts (the first run builds their image)": [sys.executable, "-m", "lab", "new"],
    "Deploy MySQL, replication and the manager": access.playbook_command(
        "lossless.mysql_ha.site", mysql_ha_manager_hosts="mysql_control"
    ),
    "Crash the primary under load, and check every row": [sys.executable, "-m", "drills.single", "primary_crash"],
}
NEXT = """The cluster keeps running. To try next, after: . build/venv/bin/activate
  python -m lab exec control1 -- mysql-ha history      the failover, with its proof and its write outage
  ansible-playbook lossless.mysql_ha.switchover        move the primary
  make drill SCENARIO=primary_host_gone                lose the primary's host; make drill-list shows all faults
  docs/tutorial.md                                     write through HAProxy, and recover a dropped table
  make lab-down                                        remove the hosts"""


def run(steps: Mapping[str, Sequence[str]], log: Path) -> int:
    """Run the steps until one fails, and return its exit status."""
    print(f"Full log: {log}")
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
    if status := run(STEPS, LOG):
        return status
    print(f"Report: {REPORTS / 'report.html'}\n{verdict.render(verdict.load(REPORTS / 'report.json'))}\n")
    try:
        print(f"{Hosts().run(CONTROL_HOST, 'mysql-ha', 'status')}\n\n{NEXT}")
    except LabError as error:  # the command fails unless the status is OK
        print(f"The cluster is not healthy after the drill: {error}")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
