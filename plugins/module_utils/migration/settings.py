# SPDX-License-Identifier: BSD-2-Clause
"""The server settings that change the result of an application's statements. Pure."""

from __future__ import annotations

from typing import Iterator, Mapping

from ..backup.manifest import SETTINGS as STORAGE
from .obstacle import Obstacle

TIME_ZONE = "time_zone"
DEFAULTS: Mapping[str, str] = {
    "activate_all_roles_on_login": "OFF",
    "auto_increment_increment": "1",
    "auto_increment_offset": "1",
    "autocommit": "ON",
    "block_encryption_mode": "aes-128-ecb",
    "character_set_filesystem": "binary",
    "character_set_server": "utf8mb4",
    "collation_server": "utf8mb4_0900_ai_ci",
    "completion_type": "NO_CHAIN",
    "cte_max_recursion_depth": "1000",
    "default_password_lifetime": "0",
    "default_week_format": "0",
    "div_precision_increment": "4",
    "event_scheduler": "ON",
    "explicit_defaults_for_timestamp": "ON",
    "group_concat_max_len": "1024",
    "init_connect": "",
    "innodb_autoinc_lock_mode": "2",
    "innodb_data_file_path": "ibdata1:12M:autoextend",
    "innodb_ft_enable_stopword": "ON",
    "innodb_ft_max_token_size": "84",
    "innodb_ft_min_token_size": "3",
    "innodb_ft_server_stopword_table": "",
    "innodb_page_size": "16384",
    "innodb_rollback_on_timeout": "OFF",
    "innodb_strict_mode": "ON",
    "lc_time_names": "en_US",
    "local_infile": "OFF",
    "log_bin_trust_function_creators": "OFF",
    "lower_case_table_names": "0",
    "mandatory_roles": "",
    "max_allowed_packet": "67108864",
    "max_execution_time": "0",
    "max_sort_length": "1024",
    "max_sp_recursion_depth": "0",
    "ngram_token_size": "2",
    "partial_revokes": "OFF",
    "sql_generate_invisible_primary_key": "OFF",
    "sql_mode": "ONLY_FULL_GROUP_BY,STRICT_TRANS_TABLES,NO_ZERO_IN_DATE,NO_ZERO_DATE,ERROR_FOR_DIVISION_BY_ZERO"
    ",NO_ENGINE_SUBSTITUTION",
    "sql_require_primary_key": "OFF",
    TIME_ZONE: "SYSTEM",
    "transaction_isolation": "REPEATABLE-READ",
}
"""Each with MySQL's default, which is the same in all supported releases."""


def describe_zone(offset: int, has_dst: bool) -> str:
    """Describe a time zone by its effect, because SYSTEM depends on the host. ``offset``: in minutes, now."""
    hours, minutes = divmod(abs(offset), 60)
    return f"{'-' if offset < 0 else '+'}{hours:02}:{minutes:02}" + (" with daylight saving time" if has_dst else "")


def compare(source: Mapping[str, str], members: Mapping[str, Mapping[str, str]]) -> Iterator[Obstacle]:
    """Yield an obstacle for each setting in which a member differs. The values must be normalized."""
    for name, value in source.items():
        differing: dict[str, list[str]] = {}
        for member, own in members.items():
            if own.get(name, value).casefold() != value.casefold():
                differing.setdefault(own[name], []).append(member)
        if differing:
            theirs = " and ".join(f"{other!r} on {', '.join(names)}" for other, names in differing.items())
            problem = f"{name} is {value!r} on the source, but {theirs}"
            yield Obstacle(problem, _how_to_adopt(name, value), name="" if name in STORAGE else name)


def _how_to_adopt(name: str, value: str) -> str:
    if name == TIME_ZONE and " " in value:
        return "Give the database hosts that time zone (timedatectl set-timezone), and restart mysqld where it runs."
    if name == "event_scheduler":
        value = {"0": "OFF", "1": "ON"}.get(value, value)
    option, text = "default_time_zone" if name == TIME_ZONE else name, value.replace("'", "''")
    return f"Add to server_settings: {{{option}: '{text}'}}."
