"""The case of ``rolling_restart``."""

from __future__ import annotations

from drills.operations.stage import Stage
from harness.paths import WORK

MUTANTS = {
    "no_switchover": {"rolling_is_due": False, "rolling_topology": {"health": {"complete": True}, "primary": ""}}
}
"""Variables that override those of the playbook."""
_MARK = "/var/tmp/rolling-restart"
_LONGEST_PAUSE = 3.0


def reboot(stage: Stage) -> None:
    hosts, tasks = stage.cluster.hosts, WORK / "restart_tasks.yml"
    tasks.write_text(f"- ansible.builtin.file: {{path: {_MARK}, state: touch}}\n")
    old, booted = stage.cluster.primary(), []

    def boot_stopped_hosts() -> bool:
        """A container that reboots only stops."""
        for name in (each for each in stage.names if not hosts.runs(each)):
            booted.append(name)
            hosts.container(name).start()
        return False

    with stage.writing(longest_pause=_LONGEST_PAUSE):
        variables = {"mysql_ha_restart_tasks": str(tasks), **MUTANTS.get(stage.mutant, {})}
        done = stage.playbooks.attempt("rolling_restart", kill_when=boot_stopped_hosts, **variables)
    in_order = not done.status and sorted(booted) == sorted(stage.names) and booted[-1] == old.name
    stage.expect("rebooted", ", ".join(booted), lambda: in_order)
    stage.expect("rebooted", "after the tasks", lambda: all(hosts.run(n, "rm", "-fv", _MARK) for n in stage.names))
    first_of_terms = (
        f"SELECT MIN(revision) FROM lossless_ha.term WHERE term > {old.term and old.term.term} GROUP BY term"
    )
    reasons = stage.sql(stage.roles()[0], f"SELECT reason FROM lossless_ha.term WHERE revision IN ({first_of_terms})")
    planned = len(reasons.splitlines()) == 1 and any(word in reasons for word in ("planned", "switchover"))
    stage.expect("switchover", reasons, lambda: planned)
