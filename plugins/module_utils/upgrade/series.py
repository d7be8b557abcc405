# SPDX-License-Identifier: BSD-2-Clause
"""What each LTS series removed or reserved since the one before it. Pure.

The options and reserved words are the differences between real servers (8.0.33, 8.4.2 and 9.7.4), plus the options of
the plugins that were removed, Percona's among them.
"""

from __future__ import annotations

import dataclasses
from typing import Mapping


def _words(text: str) -> frozenset[str]:
    return frozenset(text.split())


@dataclasses.dataclass(frozen=True)
class Series:
    """A series that can be upgraded to.

    :param oldest: the oldest series whose data directory it upgrades.
    :param removed_syntax: a regular expression for upper-case SQL without strings and comments.
    :param removed_prefixes: of whole families of removed options.
    :param ciphers: the only TLS ciphers that it accepts; empty if it has not restricted them further.
    :param has_native_password: ``mysql_native_password`` can still be enabled.
    :param restricts_foreign_keys: it is the first series with ``restrict_fk_on_non_standard_key``.
    """

    number: tuple[int, int]
    oldest: tuple[int, int]
    removed_options: frozenset[str]
    removed_plugins: frozenset[str]
    reserved_words: frozenset[str]
    removed_functions: frozenset[str]
    removed_syntax: str = ""
    removed_prefixes: tuple[str, ...] = ()
    ciphers: frozenset[str] = frozenset()
    has_native_password: bool = False
    restricts_foreign_keys: bool = False

    @property
    def name(self) -> str:
        return "{}.{}".format(*self.number)


_ALL = (
    Series(
        (8, 4),
        oldest=(8, 0),
        removed_options=_words(
            """abort_slave_event_count admin_ssl avoid_temporal_upgrade binlog_transaction_dependency_tracking
            character_set_client_handshake default_authentication_plugin disconnect_slave_event_count expire_logs_days
            group_replication_ip_whitelist group_replication_recovery_complete_at host_cache innodb
            keyring_encrypted_file_data keyring_encrypted_file_password keyring_file_data language
            log_bin_use_v1_row_events master_info_file master_info_repository new no_dd_upgrade old
            old_style_user_limits relay_log_info_file relay_log_info_repository show_old_temporals
            slave_rows_search_algorithms ssl transaction_write_set_extraction authentication_fido_rp_id"""
        ),
        removed_plugins=_words(
            """authentication_fido daemon_memcached keyring_encrypted_file keyring_file keyring_oci
            audit_log_filter binlog_utils_udf data_masking keyring_vault"""
        ),
        removed_prefixes=("daemon_memcached_", "innodb_api_", "keyring_oci_", "keyring_vault_"),
        ciphers=_words(
            """ECDHE-ECDSA-AES128-GCM-SHA256 ECDHE-ECDSA-AES256-GCM-SHA384 ECDHE-ECDSA-CHACHA20-POLY1305
            ECDHE-ECDSA-AES128-CCM ECDHE-ECDSA-AES256-CCM ECDHE-RSA-AES128-GCM-SHA256 ECDHE-RSA-AES256-GCM-SHA384
            ECDHE-RSA-CHACHA20-POLY1305 DHE-RSA-AES128-GCM-SHA256 DHE-RSA-AES256-GCM-SHA384 DHE-RSA-AES128-CCM
            DHE-RSA-AES256-CCM DHE-RSA-CHACHA20-POLY1305 TLS_AES_128_GCM_SHA256 TLS_AES_256_GCM_SHA384
            TLS_CHACHA20_POLY1305_SHA256 TLS_AES_128_CCM_SHA256"""
        ),
        reserved_words=_words("MANUAL PARALLEL QUALIFY TABLESAMPLE"),
        removed_functions=_words("WAIT_UNTIL_SQL_THREAD_AFTER_GTIDS"),
        removed_syntax=r"\b(?:(?:START|STOP|RESET) SLAVE|SHOW SLAVE (?:STATUS|HOSTS)|CHANGE MASTER TO|RESET MASTER"
        r"|SHOW MASTER (?:STATUS|LOGS)|PURGE MASTER LOGS|FLUSH HOSTS)\b",
        has_native_password=True,
        restricts_foreign_keys=True,
    ),
    Series(
        (9, 7),
        oldest=(8, 4),
        removed_options=_words(
            """group_replication_allow_local_lower_version_join innodb_log_file_size innodb_log_files_in_group
            innodb_undo_tablespaces mysql_native_password mysql_native_password_proxy_users replica_parallel_type
            slave_parallel_type temptable_use_mmap version_tokens_session"""
        ),
        removed_plugins=_words("version_tokens"),
        reserved_words=_words("EXTERNAL LIBRARY"),
        removed_functions=_words("MD5 SHA SHA1"),
    ),
)
SERIES: Mapping[str, Series] = {each.name: each for each in _ALL}


def series_between(old: tuple[int, ...], new: tuple[int, ...]) -> list[Series]:
    """Return the series whose changes lie between two releases. An innovation release counts as the next LTS series."""
    return [each for each in _ALL if old[:2] < new[:2] and old[:2] < each.number and each.oldest < new[:2]]
