"""Settings of the drill's two servers."""

from __future__ import annotations

from collections.abc import Mapping

SUBJECT: Mapping[str, str] = {
    "server_id": "1",
    # Small enough to rotate now and then under load.
    "max_binlog_size": "24M",
    # The port that backups connect to.
    "port": "33310",
    "plugin_load_add": "semisync_source.so;mysql_clone.so",
    "loose_rpl_semi_sync_source_enabled": "OFF",
    "loose_rpl_semi_sync_source_timeout": "4294967295",
    "loose_rpl_semi_sync_source_wait_point": "AFTER_SYNC",
    "loose_rpl_semi_sync_source_wait_no_replica": "ON",
    # A server always starts read-only.
    "super_read_only": "ON",
}
"""Settings of the server that is killed, in addition to the common ones."""

REPLAY: Mapping[str, str] = {
    "server_id": "2",
    # It has a binlog only because MySQL 8 cannot replay CREATE TABLE ... SELECT without one (error 1837).
    "binlog_expire_logs_seconds": "1",
    "sync_binlog": "0",
    # This server is never killed.
    "innodb_flush_log_at_trx_commit": "0",
    "innodb_doublewrite": "OFF",
}
"""Settings of the replay server."""
