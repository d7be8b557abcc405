# SPDX-License-Identifier: GPL-3.0-or-later
"""Which playbooks have no meaning for a topology, and what their refusal must look like."""

from __future__ import annotations

import re
from pathlib import Path

SEMI_SYNC, GROUP = "semi_sync", "innodb_cluster"
PLAYBOOKS = sorted(path.stem for path in (Path(__file__).parents[3] / "playbooks").glob("*.yml"))
REFUSED = {
    GROUP: {
        "failover": "recover_cluster",
        "rejoin": "recover_cluster",
        "continue_alone": "recover_cluster",
        "move_city": "switchover",
        "promote_standby": "recover_cluster",
        "last_server": "recover_cluster",
        "rejoin_city": "recover_cluster",
        "uninstall": "dissolve_cluster",
        "haproxy": "router",
        "dissolve_cluster": "site",
    },
    SEMI_SYNC: {
        "innodb_cluster": "site",
        "router": "haproxy",
        "recover_cluster": "failover",
        "cluster_drill": "failover_drill",
        "dissolve_cluster": "site",
    },
}
"""By topology: the playbooks that refuse it, each with the playbook that it must name instead."""


def check_refusal(topology: str, playbook: str, status: int, output: str) -> None:
    """Check that the run ended in its first play, changed nothing, and named the right playbook."""
    assert status and output.count("PLAY [") == 1 and not re.search(r"changed=[1-9]", output), output
    refusal = " ".join(output.partition("fatal: ")[2].split())
    assert re.search(rf"lossless\.mysql_ha\.{REFUSED[topology][playbook]}\b.*Nothing was changed", refusal), output
