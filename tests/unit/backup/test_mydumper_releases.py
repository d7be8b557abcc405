# SPDX-License-Identifier: GPL-3.0-or-later
"""The two supported releases of mydumper. Their output was recorded from mydumper 1.0.1-3 on MySQL 8.4.2."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.dump_rows import MydumperRowCounter
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.mydumper_release import (
    numbered_sub_parts,
    release_of,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.programs import option_file, version_in
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login

VERSION = "mydumper v1.0.1-3, built against MySQL 8.4.2 with SSL support"
ROWS = rb"""/*!40101 SET NAMES binary*/;
/*!40014 SET FOREIGN_KEY_CHECKS=0*/;
/*!40101 SET SQL_MODE='NO_AUTO_VALUE_ON_ZERO'*/;
/*!40103 SET TIME_ZONE='+00:00' */;
INSERT INTO `t` (`id`,`s`,`j`) VALUES(1,"x)\n(y",NULL)
,(2,")",NULL)
,(3,"",CONVERT("[]" USING UTF8MB4))
;
"""
CURRENT, DEBIAN = release_of(version_in(VERSION)), release_of("0.10.0")


@pytest.mark.parametrize("version", ["0.9.5", "0.11.5", "0.21.3-2", "1.0.0-1", ""])
def test_other_releases_are_not_supported(version):
    assert release_of(version) is None


def test_the_current_release_opens_a_snapshot_and_takes_no_lock():
    arguments = CURRENT.arguments_for((9, 7, 4))
    assert "--sync-thread-lock-mode=SAFE_NO_LOCK" in arguments and "--server-version=mysql-9.7.4" in arguments
    assert DEBIAN.arguments_for((9, 7, 4)) == ["--no-locks"]


def test_the_current_release_gets_its_session_settings_in_their_own_group():
    text = option_file(Login("b", "{login}"), "10.0.0.1", 33062, CURRENT.options)
    assert "[mydumper]" not in text and "init-command" not in text and text.count("password=") == 1
    assert "max_execution_time=0\n" in text.partition("[mydumper_session_variables]")[2]


@pytest.mark.parametrize("size", [1, 2, 3, 7, 1000])
def test_rows_of_the_current_release_are_counted(size):
    counter = MydumperRowCounter()
    for at in range(0, len(ROWS), size):
        counter.feed("a.t.00000.sql", ROWS[at : at + size])
    assert counter.rows == {("a", "t"): 3}


@pytest.mark.parametrize("name", ["größe", "a.b", "a$b", "a`b", "mydumper_1"])
def test_names_that_the_current_release_replaces(name):
    assert not CURRENT.keeps_name("a", name) and not CURRENT.keeps_name(name, "t")
    assert DEBIAN.keeps_name("a", name) and CURRENT.keeps_name("Shop-2", "order items_1")


def test_sub_parts_get_unused_numbers():
    ours = "a.log.20261.00000.sql"
    names = ["a.t.00000.sql", "a.t.00000.00001.sql", "a.t.00001.sql", "a.t.00001.00001.sql", "metadata"]
    assert numbered_sub_parts(names, ()) == {names[1]: "a.t.00002.sql", names[3]: "a.t.00003.sql"}
    assert numbered_sub_parts([ours], {("a", "log.20261")}) == {}
