# SPDX-License-Identifier: GPL-3.0-or-later
"""Definitions: their text, their comparison, and dumps that do not record them. The statements are MySQL's output."""

from __future__ import annotations

import dataclasses

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import definition_text, definitions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.definitions import Definition
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full import dump_definitions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import dump, early_dump
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.definitions import normalize_expression
from ansible_collections.lossless.mysql_ha.plugins.module_utils.verification import definitions as verification


def table(*lines: str, tail: str = "", **more) -> Definition:
    body = ",\n".join(f"  {line}" for line in lines)
    return Definition("TABLE", "l1", "t", f"CREATE TABLE `t` (\n{body}\n) ENGINE=InnoDB{tail}".encode(), **more)


def event(status: str) -> Definition:
    text = f"CREATE DEFINER=`a`@`%` EVENT `e` ON SCHEDULE EVERY 1 DAY ON COMPLETION NOT PRESERVE {status} DO DO 1"
    return Definition("EVENT", "l1", "e", text.encode(), status=status)


RIGHT, DAMAGED = table("`city` char(9) DEFAULT 'Köln'"), table("`city` char(9) DEFAULT 'KÃ¶ln'")


def test_restore_names_what_differs():
    found = dump.find_different_definitions([RIGHT, event("ENABLE")], [DAMAGED, event("DISABLE")])
    assert "event l1.e has the status DISABLE instead of ENABLE" in found[0]
    assert "table l1.t has [`city` char(9) DEFAULT 'KÃ¶ln'] instead of [`city` char(9) DEFAULT 'Köln']" in found[1]
    assert "table l1.t is missing" in dump.find_different_definitions([RIGHT], [])[0]


def test_version_and_history_of_a_table_are_no_difference():
    latin1 = {"a": "latin1_bin"}
    old = table("`a` char(1) COLLATE latin1_bin", "`n` int(11)", "KEY `x` (`n`)", "KEY `b` (`a`)", collations=latin1)
    lines = ("`a` char(1) CHARACTER SET latin1 COLLATE latin1_bin", "`n` int", "KEY `b` (`a`)", "KEY `x` (`n`)")
    new = table(*lines, tail=" AUTO_INCREMENT=7", collations=latin1)
    assert old.digest == new.digest
    assert definitions.difference(old, dataclasses.replace(new, collations={"a": "latin1_swedish_ci"}))


def test_generated_column_of_a_loaded_dump_is_no_difference():
    source, loaded = r"concat(`l`,_utf8mb4\'Ã¤\')", r"concat(`l`,_latin1\'ä\')"
    assert normalize_expression(source) == normalize_expression(loaded)
    assert normalize_expression(source) != normalize_expression(source.replace("utf8mb4", "latin1"))


def test_conditions_that_mysql_adds_to_an_intersect_are_no_difference():
    view = "select `n` AS `n` from `b`{} intersect select {}"
    added = " where ((`b`.`n` is not null) and (`b`.`n` is not null))"
    plain, printed, other = (view.format(*each).encode() for each in (("", 1), (added, 1), (added, 2)))
    comparable = definition_text.comparable_view
    assert comparable(plain) == comparable(printed) != comparable(other)


def test_only_literals_in_other_encodings_become_hexadecimal():
    shown = "`a'ö` DEFAULT '_latin1''ö' AS (concat(_utf8mb4'😀',".encode() + b"_sjis'\x95\\\\'))"
    assert (
        definition_text.as_utf8(shown).decode() == "`a'ö` DEFAULT '_latin1''ö' AS (concat(_utf8mb4'😀',_sjis x'955c'))"
    )


def test_recorded_definitions_are_read_back_exactly():
    recorded = [RIGHT, Definition("VIEW", "l1", "v", b"select '\xf6'", "latin1", inexact=("why",))]
    assert dump_definitions.parse(dump_definitions.text(recorded)) == recorded
    assert dump_definitions.warnings(recorded)[0].startswith("view l1.v may not be exact in the dump: why")
    with pytest.raises(HaError, match=r"definitions\.jsonl"):
        dump_definitions.parse(b"{}")


def test_table_file_of_an_early_mydumper_backup_is_loaded_as_utf8():
    stored = b"/*!40101 SET NAMES binary*/;\n" + RIGHT.statement + b";\n"
    assert early_dump.corrected_table(stored) == dump_definitions.HEAD + RIGHT.statement + b";\n"
    assert early_dump.corrected_table(dump_definitions.HEAD) is None


def test_programs_of_an_early_dump_are_converted_to_their_character_set():
    class Server:
        def one(self, _sql, values, within):
            return {"converted": bytes.fromhex(values[0]).decode().encode("latin1").hex()}

    head = "CREATE DEFINER=`a`@`%` TRIGGER `tö` BEFORE INSERT ON `größe` FOR EACH ROW "
    script = (
        b"SET NAMES utf8mb4;\nDELIMITER ;;\nSET NAMES utf8mb4;;\nUSE `l1`;;\n"
        b"SET character_set_client = 'latin1', collation_connection = 'latin1_bin';;\nSET sql_mode = '';;\n"
    )
    (found,) = early_dump.programs(script + head.encode() + b"DO '\xf6';;\n", 0, Server(), within=1)
    assert (found.title, found.table, found.statement) == ("trigger l1.tö", "größe", f"{head}DO 'ö'".encode("latin1"))


@pytest.mark.parametrize(
    ("column", "doubt"),
    [
        ("`a` enum('?','b')", "may have been an emoji"),
        ("`a` float DEFAULT '1.23457'", "rounded"),
        ("`a` text GENERATED ALWAYS AS (_utf8mb4'????')", "in an expression"),
        ("`a` float DEFAULT '1.5'", ""),
    ],
)
def test_early_dump_warns_of_what_it_may_have_lost(column, doubt):
    found = early_dump.warnings([table(column, collations={"a": "utf8mb4_bin"})], {"l1.t"}, by_mysqldump=False)
    assert [doubt in each for each in found] == [True] * bool(doubt)


def verdicts(primary, copy, **more):
    """Each side shows one definition per round, and stays at its last."""
    readers = [lambda _schemas, side=side: [side.pop(0) if side[1:] else side[0]] for side in (primary, copy)]
    return [each.verdict for each in verification.compare(*readers, lambda: None, name="copy", **more)]


def test_verification_confirms_a_difference_and_tolerates_running_ddl():
    assert verdicts([RIGHT], [DAMAGED], physical=True) == ["schema_differs"]
    assert verdicts([RIGHT], [DAMAGED], physical=True, exclude=["l1"]) == []
    assert verdicts([RIGHT, DAMAGED], [DAMAGED], physical=True) == []
    assert verdicts([table(f"`c{n}` int") for n in range(5)], [RIGHT], physical=True) == ["unstable"]
    assert verdicts([event("ENABLE")], [event("DISABLE ON SLAVE")], physical=True) == []


def test_verification_does_not_pass_a_dump_that_cannot_be_compared():
    unread = dataclasses.replace(RIGHT, inexact=("its members",))
    assert verdicts([unread], [unread], physical=False) == verdicts([unread], [DAMAGED], physical=True) == ["skipped"]
    assert verdicts([unread], [unread], physical=True) == []
