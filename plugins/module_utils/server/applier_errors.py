# SPDX-License-Identifier: BSD-2-Clause
"""What an applier's error means for an operator. Pure."""

from __future__ import annotations

import re

from ..mysql_errors import ER

RELAY_LOG_UNREADABLE = ER.REPLICA_RELAY_LOG_READ_FAILURE
"""The error for a relay log event that the applier cannot read."""
NO_SECONDARY_ERROR = f"LAST_ERROR_NUMBER <> {ER.REPLICA_WORKER_STOPPED_PREVIOUS_THD_ERROR}"
"""An SQL condition. When one worker fails, those that were to commit after it may report their own GTIDs as failed."""
HAS_OWN_ERROR = f"LAST_ERROR_NUMBER <> 0 AND {NO_SECONDARY_ERROR}"
FIRST_FAILED_WORKER = f"""SELECT LAST_ERROR_NUMBER AS number, LAST_ERROR_MESSAGE AS message
    FROM performance_schema.replication_applier_status_by_worker WHERE CHANNEL_NAME = '' AND {HAS_OWN_ERROR}
    ORDER BY APPLYING_TRANSACTION_IMMEDIATE_COMMIT_TIMESTAMP LIMIT 1"""
"""Several workers may fail at once, and MySQL names the last. The applier resumes at the first transaction."""
FAILED_TRANSACTIONS = (
    "SELECT APPLYING_TRANSACTION AS gtid, UNIX_TIMESTAMP(APPLYING_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP) AS at"
    " FROM performance_schema.replication_applier_status_by_worker"
    f" WHERE {HAS_OWN_ERROR} AND APPLYING_TRANSACTION LIKE '%:%'"
)
_TRANSACTION = re.compile(r"failed executing transaction '([^']+)'")
_ROW_EVENT = re.compile(r"Could not execute \w+ event on table (.+?);.*?Error_code: (\d+)", re.DOTALL)


def failed_gtid(error: str) -> str:
    """Return the GTID that the error of an applier or of its worker names; empty if there is none."""
    found = _TRANSACTION.search(error)
    return found[1] if found else ""


def advise_on_skip(gtid: str) -> str:
    """Return the next step for a cluster without a primary, whose replicas have all stopped at this transaction."""
    return (
        "Each replica first tries to apply it row by row, so run again after ten seconds. Otherwise bring the old"
        " primary back. If it is lost for good, archive and skip that one transaction: ansible-playbook -i inventory"
        f" lossless.mysql_ha.failover -e mysql_ha_skip_transaction={gtid} -e mysql_ha_accept_data_loss=YOUR_NAME"
    )


def describe_failure(worker_error: str) -> str:
    """Return the GTID, the table and the error number, and none of the rows that MySQL may quote."""
    gtid, rows = failed_gtid(worker_error), _ROW_EVENT.search(worker_error)
    details = f" (table {rows[1]}, error {rows[2]})" if rows else ""
    return f"{gtid}{details}" if gtid else ""


def advise_on_applier(name: str, number: int) -> str:
    """Return the next step for an applier that stopped with this error."""
    if number == RELAY_LOG_UNREADABLE:
        return (
            f"A relay log is unreadable; the data needs no clone. With a live primary, run on {name}: systemctl start"
            " lossless-mysql-ha-rejoin. Without one, restart mysqld there. Then check that host's disk."
        )
    return (
        "Find out why its data differs; no transaction is skipped. If its data may be overwritten, list"
        f" {name} in expendable (mysql_ha_expendable), or run the playbook lossless.mysql_ha.rebuild."
    )
