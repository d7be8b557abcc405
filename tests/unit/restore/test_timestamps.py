# SPDX-License-Identifier: GPL-3.0-or-later
"""Recovery targets as people and other programs write them."""

from __future__ import annotations

import pytest
import yaml
from ansible.errors import AnsibleLookupError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.coerce import utc
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import timestamps
from ansible_collections.lossless.mysql_ha.plugins.plugin_utils.variables import value_of

AT = 1798261200_000000
"""Saturday, 2026-12-26 05:00:00 UTC."""


@pytest.mark.parametrize(
    "text",
    [
        utc(AT / 1e6),
        "2026-12-26 13:00:00+08",
        "2026-12-26 13:00:00 +0800",
        "2026-12-26 13:00 UTC+8",
        "2026-12-26 10:30:00+5:30",
        "2026-12-25 21:00:00\u221208:00",
        "2026-12-26t05:00:00.000z",
        "'2026/12/26 5:00'",
        "2026-12-26 02:00:00 -0300 ADT",
        "2026-12-26 13:00:00 +0800 +08",
        "20261226T050000Z",
        "20261226050000",
        "261226  5:00:00",
        "#261226  5:00:00",
        "(2026-12-26 06:00:00.000000 CET)",
        "Sat Dec 26 05:00:00 UTC 2026",
        "Sat Dec 26 13:00:00 +08 2026",
        "Sat Dec 26 02:00:00 PM JST 2026",
        "Sat 26 Dec 05:00:00 GMT 2026",
        "Sat 26 Dec 2026 12:00:00 AM EST",
        "Sat Dec 26 13:00:00 2026 +0800",
        "Sat Dec 26 05:00:00 2026",
        "Sat, 26 Dec 2026 13:00:00 +0800 (CST)",
        "Sat Dec 26 2026 13:00:00 GMT+0800 (China Standard Time)",
        "Sat 2026-12-26 05:00:00 UTC",
        "December 26th, 2026 at 5:00 am",
        "[26/Dec/2026:06:00:00 +0100]",
        "26.12.2026 05:00",
        "12/26/2026, 5:00:00\u202fAM",
        "2026-12-26 06:00:00 Europe/Paris",
        "2026-12-26 00:00:00 america/new_york",
        "2026-12-26T06:00:00+01:00[Europe/Paris]",
        "@1798261200",
        "1798261200",
        "1798261200000",
        "1798261200000000",
    ],
)
def test_unambiguous_spelling_is_accepted(text: str) -> None:
    assert timestamps.parse(text) == AT


@pytest.mark.parametrize(
    "text", ["2026-12-26T05:00:00,123456999+00:00", "2026-12-26 13:00:00.123456+08", "@1798261200.123456999"]
)
def test_fraction_is_rounded_down_to_microseconds(text: str) -> None:
    assert timestamps.parse(text) == AT + 123456


def test_abbreviation_selects_the_hour_that_occurred_twice() -> None:
    assert timestamps.parse("2026-10-25 02:30 CEST") == timestamps.parse("2026-10-25 00:30")
    assert timestamps.parse("2026-10-25 02:30 CET") == timestamps.parse("2026-10-25 01:30")


@pytest.mark.parametrize(
    ("text", "cause", "advice"),
    [
        ("2026-12-26 05:00 CST", "CST is ambiguous", "+08:00 (China)"),
        ("2023-06-15 21:00:01 CET", "not in effect", "Europe/Berlin"),
        ("2026-10-25 02:30 Europe/Berlin", "occurred twice", "2026-10-25T02:30:00+02:00 for the first"),
        ("2026-03-29 02:30 Europe/Berlin", "does not exist", "offset"),
        ("2026-12-26T06:00:00+02:00[Europe/Paris]", "did not have that offset", "only the offset"),
        ("2026-12-26 05:00 Europe/Atlantis", "not a known time zone", "+01:00"),
        ("2026-12-26 05:00 localtime", "not a known time zone", "+01:00"),
        ("2026-12-26 05:00+15", "more than 14 hours", "+08"),
        ("03/12/2026 05:00", "order of day and month", "2026-03-12 (March) or 2026-12-03 (December)"),
        ("26-12-25 05:00", "two digits", "2026-12-23"),
        ("Dec 26 05:00:00", "no year", "short-iso-precise"),
        ("2026-12-26", "no time of day", "quoted twice"),
        ("05:00:00", "no date", "2026-12-23"),
        ("50400", "not a Unix time", "@"),
        ("2612260500", "not a Unix time", "@"),
        ("10 minutes ago", "relative", "2026-12-23"),
        ("Fri Dec 26 05:00:00 UTC 2026", "is a Saturday", "Correct the date"),
        ("2026-02-30 05:00", "day", "2026-12-23"),
        ("2026-12-26 13:00 AM", "from 1 to 12", "2026-12-23"),
        ("2026-12-26 05:00.5", "format is unknown", "2026-12-23"),
        ("20261223T011500Z-clone", "name of a full backup", "mysql_ha_restore_backup"),
        ("3e11fa47-71ca-11e1-9e33-c80aa9429562:4711", "GTID", "mysql_ha_restore_before"),
    ],
)
def test_refusal_names_the_cause(text: str, cause: str, advice: str) -> None:
    with pytest.raises(HaError) as caught:
        timestamps.parse(text)
    assert caught.value.code == "restore_target_unclear"
    assert cause in caught.value.message and advice in caught.value.next_step


@pytest.mark.parametrize("name", ["mysql_ha_restore_until", "mysql_ha_restore_since"])
@pytest.mark.parametrize(
    "unquoted", ["2026-12-26 05:00:00", "2026-12-26T05:00:00Z", "2026-12-26 13:00:00 +8", "1798261200", "1798261200.0"]
)
def test_unquoted_yaml_keeps_its_meaning(name: str, unquoted: str) -> None:
    assert timestamps.parse(value_of(name, yaml.safe_load(f"{name}: {unquoted}").get)) == AT


def test_offset_that_the_command_line_split_off_is_not_ignored() -> None:
    split = {"mysql_ha_restore_until": "2026-12-26T13:00:00", "_raw_params": "+08"}
    with pytest.raises(AnsibleLookupError, match=r"mysql_ha_restore_until='2026-12-26T13:00:00 \+08'"):
        value_of("mysql_ha_restore_until", split.get)
