# SPDX-License-Identifier: GPL-3.0-or-later
"""Partial restores: used only when sufficient, and never mistaken for a full copy."""

from __future__ import annotations

import hashlib
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.manifest import CLONE, MYDUMPER, File
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.statement_names import TableName
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import partial_restore, run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.backup_files import BackupFiles
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.plan import RestoreSpec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.target import Moment

ORDERS, ITEMS = TableName("shop", "orders"), TableName("shop", "order_items")
NAMES = (
    *("metadata", "shop-schema-create.sql", "other-schema-create.sql", "shop.orders-schema.sql", "shop.orders.sql"),
    *("shop.orders.00000.sql.zst", "shop.orders-schema-triggers.sql", "shop.orders2-schema.sql", "shop.orders2.sql"),
    *("shop.orders-schema2-schema.sql", "shop.seen-schema-view.sql"),
)


def dump(method: str = MYDUMPER) -> Any:
    return SimpleNamespace(method=method, files=tuple(File(f"dump/{name}", 1, "") for name in (*NAMES,)))


def test_only_the_files_of_the_requested_table_are_selected() -> None:
    found = {file.path[5:] for file in partial_restore.files_for_tables(dump(), [ORDERS])}
    assert found == {*NAMES[:7]}


def test_backup_without_per_table_files_is_restored_in_full() -> None:
    assert partial_restore.files_for_tables(dump(CLONE), [ORDERS]) == ()
    assert partial_restore.files_for_tables(dump(), []) == ()
    assert partial_restore.files_for_tables(dump(), [ORDERS, ITEMS]) == ()


@pytest.mark.parametrize(
    "definition", ["CREATE TABLE `orders` (`id` int)", "... CONSTRAINT `x` FOREIGN KEY (`id`) ..."]
)
def test_table_with_a_foreign_key_requires_a_full_restore(tmp_path: Path, definition: str) -> None:
    (tmp_path / "dump").mkdir()
    (tmp_path / "dump" / "shop.orders-schema.sql").write_text(definition)
    digest = hashlib.sha256(definition.encode()).hexdigest()
    files = [File("dump/shop.orders-schema.sql", len(definition), digest), File("dump/shop.orders.sql", 9, "")]
    assert partial_restore.have_foreign_keys(BackupFiles(str(tmp_path), None, 1, print), files) == (
        "FOREIGN" in definition
    )


def test_partial_copy_does_not_satisfy_a_request_for_a_full_copy() -> None:
    def wants(*tables: TableName) -> run.Request:
        return run.Request("/r", "/copy", RestoreSpec(Moment(1)), tables=tables)

    whole: dict[str, Any] = {"asked": wants().asked}
    part = {**whole, "tables": ["shop.orders"]}
    assert run._satisfies(whole, wants()) and run._satisfies(whole, wants(ORDERS))
    assert run._satisfies(part, wants(ORDERS))
    assert not run._satisfies(part, wants()) and not run._satisfies(part, wants(ORDERS, ITEMS))
    assert "(only shop.orders)" in run._directory_in_use_error(wants(), {**part, "cluster": "c"}).message
