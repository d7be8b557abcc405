# SPDX-License-Identifier: GPL-3.0-or-later
"""The consistency benchmark: its statements, their order, and the computed results."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.tests.unit.rows.columns import column

from benchmarks import consistency
from benchmarks import consistency_data as data
from benchmarks.consistency_memory import high_water
from benchmarks.consistency_servers import ServerLogin
from benchmarks.figures import HIGHER, Series
from benchmarks.interleave import alternating
from benchmarks.percona import Checksummed, mirror, parse
from harness.errors import HarnessError


def test_alternating_order_reverses_every_second_round() -> None:
    assert "".join(way for _round, way in alternating("ab", 4)) == "abbaabba"
    assert [number for number, _way in alternating("ab", 2)] == [0, 0, 1, 1]


def test_speed_ratios_are_per_pair_and_a_slow_one_misses_the_target() -> None:
    found = consistency.over([0.8, 1.0], [1.0, 1.0])
    assert found == (0.8, 1.0) and Series("1", found, HIGHER).meets(consistency.WHOLE)
    assert not Series("1", consistency.over([0.7], [1.0]), HIGHER).meets(consistency.WHOLE)


@pytest.mark.parametrize(
    ("planted", "clean", "rows", "ratio"),
    [(3.0, 1.0, 1_000_000, 1.2), (3.0, 1.0, 10_000_000, 3.0), (6.0, 4.0, 20_000_000, 1.5)],
)
def test_cost_of_differences_is_extrapolated_to_ten_million_rows(
    planted: float, clean: float, rows: int, ratio: float
) -> None:
    assert consistency.extrapolated([planted], [clean], rows) == (pytest.approx(ratio),)


def test_all_rows_are_filled_once() -> None:
    output = list(data.fill("s", data.SYSBENCH, 25_000))
    bounds = [(int(one.split("SELECT ")[1].split(" ")[0]), int(one.split("i < ")[1].split(")")[0])) for one in output]
    assert bounds == [(1, 10_000), (10_001, 20_000), (20_001, 25_000)]
    assert all("cte_max_recursion_depth=10000" in one for one in output)


def test_baseline_statements_read_every_column() -> None:
    columns = [column("a"), column("t", "text"), column("v", "vector"), column("j", "json"), column("d", "double")]
    assert data.bare_checksum("s", "t", columns) == (
        "SELECT COUNT(*) AS number, HEX(BIT_XOR(UNHEX(SHA2(CONCAT_WS('#', `a`, `t`, HEX(`v`), `j`, `d`), 256))))"
        " AS digest FROM `s`.`t`"
    )
    assert data.bare_read("s", "t", columns) == (
        "SELECT COUNT(*), SUM(`a`), SUM(LENGTH(`t`)), SUM(LENGTH(`v`)), SUM(JSON_LENGTH(`j`)), SUM(`d`) FROM `s`.`t`"
    )


def test_chunk_size_adapts_to_half_a_second() -> None:
    chunks = consistency.Chunks(0.5)
    assert chunks.rows == 1000
    chunks.took(1000, 0.001)
    assert chunks.rows == 500_000
    chunks.took(500_000, 1.0)  # it got slower: 500750 rows in 1.00075 s
    assert chunks.rows == 250_187


def test_pt_table_checksum_output_is_parsed() -> None:
    output = (
        "Checking if all tables can be checksummed ...\nStarting checksum ...\n"
        "            TS ERRORS  DIFFS     ROWS  DIFF_ROWS  CHUNKS SKIPPED    TIME TABLE\n"
        "11-28T02:10:12      0      0   300000          0       1       0   0.293 h_bench.sb\n"
        "11-28T02:10:12      2      0        0          0       1       0   0.001 h_bench.wide\n"
    )
    assert parse(output) == [
        Checksummed(0, 300000, 1, 0.293, "h_bench.sb"),
        Checksummed(2, 0, 1, 0.001, "h_bench.wide"),
    ]
    assert parse("Cannot connect to MySQL") == []


def test_mirror_comes_from_the_apt_configuration() -> None:
    assert mirror(["", "Types: deb\nURIs: http://mirror.invalid/debian\nSuites: bookworm\n"]) == (
        "http://mirror.invalid/debian"
    )
    assert mirror(["deb [arch=amd64] http://mirror.invalid/debian/ sid main\n"]) == "http://mirror.invalid/debian/"
    assert mirror(["deb http://mirror.invalid/debian-security x\n", "deb http://other.invalid/debian x\n"]) == (
        "http://other.invalid/debian"
    )
    with pytest.raises(HarnessError, match="no Debian mirror"):
        mirror(["deb http://mirror.invalid/cloud x main\n"])


def test_memory_is_the_peak_resident_size() -> None:
    assert high_water("VmPeak:\t  99 kB\nVmHWM:\t   1234 kB\nVmRSS:\t  7 kB\n") == 1234 * 1024


def test_address_requires_a_port() -> None:
    assert consistency.address("10.0.0.1:3306") == ("10.0.0.1", 3306)
    for wrong in ("10.0.0.1", ":3306", "h:", "h:x"):
        with pytest.raises(ValueError, match="is not HOST:PORT"):
            consistency.address(wrong)


def test_a_password_is_not_shown() -> None:
    assert "geheim" not in repr(ServerLogin("p", "h", 1, "u", "geheim"))
