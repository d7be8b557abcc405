# SPDX-License-Identifier: GPL-3.0-or-later
"""The keeper's own files hang. A FIFO without a reader or writer stands for a disk that does not respond."""

from __future__ import annotations

import pytest

from .scratch import Site, eventually
from .test_keeper import both

CHECKPOINT = "/var/lib/lossless-mysql-ha/received/checkpoint.json"
REPORT = """SELECT CAST(VARIABLE_VALUE AS CHAR) FROM performance_schema.user_variables_by_thread
    WHERE VARIABLE_NAME = 'lossless_ha_keeper_report'"""


@pytest.mark.long
def test_lease_is_taken_kept_and_released_while_log_status_and_checkpoint_hang(site: Site) -> None:
    primary = site.databases[0]
    primary.stop_keeper()
    hang = f"""rm -f {CHECKPOINT}; mkfifo {CHECKPOINT} /run/log.fifo /run/lossless-mysql-ha/.keeper.json.$$
        exec 3<>/run/log.fifo; dd if=/dev/zero of=/run/log.fifo oflag=nonblock; exec nice -n -10 "$@" 2>&3"""
    try:
        primary.start("keeper", "bash", "-c", hang, "-", *primary.keeper("--config", "/etc/keeper.json"))
        eventually("the hang is reported", lambda: "its disk does not respond" in primary.sql(REPORT))
        assert both(site, ["db1"])
        client = site.buy(primary)
        client.meets("acknowledged")
        for replica in site.databases[1:]:
            replica.sql("STOP REPLICA IO_THREAD")
        client.meets("error")
        assert both(site, [])
    finally:
        for replica in site.databases[1:]:
            replica.sql("START REPLICA IO_THREAD")
        primary.run("rm", "-f", CHECKPOINT, "/run/log.fifo")
        primary.stop_keeper()
