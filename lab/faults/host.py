"""Host faults: killed or paused."""

from __future__ import annotations

from lab import hosts
from lab.errors import LabError
from lab.faults.target import EFFECT_SECONDS, Target
from lab.process import wait_until


def host_gone(target: Target) -> None:
    target.expect_running()
    target.container.kill(signal="SIGKILL")
    wait_until(
        lambda: target.container.status == "exited",
        deadline=EFFECT_SECONDS,
        what=f"{target.host} stopping",
        hint="see: make lab-status",
    )


def heal_host_gone(target: Target) -> None:
    if target.container.status in ("exited", "created"):
        target.container.start()
        hosts.wait_ready(target.lab.client, target.lab.config, target.host, target.lab.where)


def host_frozen(target: Target) -> None:
    target.expect_running()
    target.container.pause()
    if target.container.status != "paused":
        raise LabError(f"{target.host} did not freeze; see: make lab-status")


def heal_host_frozen(target: Target) -> None:
    if target.container.status == "paused":
        target.container.unpause()
