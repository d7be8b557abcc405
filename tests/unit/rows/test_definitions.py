# SPDX-License-Identifier: GPL-3.0-or-later
"""A table on an upgraded server has the same normalized definition as on a newer replica."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.definitions import normalize_definition


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("int(11)", "int"),
        ("int(10) unsigned", "int unsigned"),
        ("bigint(20)", "bigint"),
        ("mediumint(9)", "mediumint"),
        ("smallint(5) unsigned", "smallint unsigned"),
        ("tinyint(4)", "tinyint"),
        ("tinyint(1) unsigned", "tinyint unsigned"),
        ("year(4)", "year"),
        ("concat(`a`,_utf8'x')", "concat(`a`,_utf8mb3'x')"),
        (r"concat(`a`,_utf8\'x\',_utf8\'y\')", r"concat(`a`,_utf8mb3\'x\',_utf8mb3\'y\')"),
        ("convert(`a` using utf8)", "convert(`a` using utf8mb3)"),
        ("(`a` collate utf8_bin)", "(`a` collate utf8mb3_bin)"),
        (
            "`a` int(11) DEFAULT '1', `b` char(3) CHARACTER SET utf8 COLLATE utf8_bin) ENGINE=InnoDB AUTO_INCREMENT=7"
            " DEFAULT CHARSET=utf8",
            "`a` int DEFAULT '1', `b` char(3) CHARACTER SET utf8mb3 COLLATE utf8mb3_bin) ENGINE=InnoDB"
            " DEFAULT CHARSET=utf8mb3",
        ),
    ],
)
def test_version_dependent_spelling_is_normalized(old: str, new: str) -> None:
    assert normalize_definition(old) == normalize_definition(new) == new


@pytest.mark.parametrize(
    "text",
    [
        "tinyint(1)",
        "int(5) unsigned zerofill",
        "int(5) zerofill",
        "varchar(11)",
        "bit(11)",
        "decimal(10,2)",
        "utf8mb4_bin",
        "_utf8mb4'x'",
        "enum('int(11)','utf8','it''s utf8')",
        "`int(11)` and `utf8`",
        r"concat(_latin1\'int(11) _utf8\\\' utf8\',`utf8`)",
        r"'a \' utf8 int(11)'",
        '"utf8 int(11)"',
        "point(11)",
        "COMMENT=' AUTO_INCREMENT=7'",
    ],
)
def test_significant_text_is_unchanged(text: str) -> None:
    assert normalize_definition(text) == text
