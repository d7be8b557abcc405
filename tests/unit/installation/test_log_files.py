# SPDX-License-Identifier: GPL-3.0-or-later
"""Which lines of a rotated log go into a support bundle."""

import gzip
import os

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.installation import log_files


def write(directory, **files):
    """Write the files, each older than the one before. A double underscore in a name stands for a dot."""
    for age, (name, content) in enumerate(files.items()):
        path = directory / name.replace("__", ".")
        path.write_bytes(content)
        os.utime(path, (1e9 - age, 1e9 - age))


def read(path, size):
    return [(os.path.basename(name), lines) for name, lines in log_files.read_with_rotated(str(path), size)]


@pytest.mark.parametrize(
    ("size", "expected"),
    [
        (5, [("log", []), ("log.1", ["five"])]),
        (10, [("log", []), ("log.1", ["four", "five"])]),
        (19, [("log", []), ("log.1", ["four", "five"]), ("log.2.gz", ["three"])]),
        (20, [("log", []), ("log.1", ["four", "five"]), ("log.2.gz", ["two", "three"])]),
    ],
)
def test_an_empty_log_is_continued_in_its_rotated_files_up_to_the_size(tmp_path, size, expected):
    write(tmp_path, log=b"", log__1=b"four\nfive\n", log__2__gz=gzip.compress(b"one\ntwo\nthree\n"), logo=b"other\n")
    assert read(tmp_path / "log", size) == expected


def test_a_file_that_is_still_being_compressed_gives_its_beginning(tmp_path):
    write(tmp_path, log__1__gz=gzip.compress(b"one\ntwo\n")[:-8])
    assert read(tmp_path / "log", 100) == [("log.1.gz", ["one", "two"])]


def test_another_compression_is_named(tmp_path):
    write(tmp_path, log__1__xz=b"\xfd7zXZ")
    assert read(tmp_path / "log", 100) == [("log.1.xz (not read: only gzip is supported)", [])]


def test_only_a_log_may_be_a_link_and_a_pipe_is_not_read(tmp_path):
    write(tmp_path, moved=b"one\n")
    (tmp_path / "[log]").symlink_to("moved")
    os.mkfifo(tmp_path / "[log].1")
    assert read(tmp_path / "[log]", 100) == [("[log]", ["one"])]
    with pytest.raises(OSError, match="symbolic links"):
        log_files.read_tail(str(tmp_path / "[log]"))
