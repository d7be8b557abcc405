# SPDX-License-Identifier: GPL-3.0-or-later
"""The writer of the Prometheus text format."""

from __future__ import annotations

from ansible_collections.lossless.mysql_ha.plugins.module_utils.services.prometheus import family


def test_family_has_a_header_and_one_line_for_each_known_value() -> None:
    samples = [((), 3.0), ((("a", "x"), ("b", "y")), 0.25), ((("a", "z"),), None)]
    assert family("m", "gauge", "One\\\ntwo.", samples) == (
        '# HELP m One\\\\\\ntwo.\n# TYPE m gauge\nm 3\nm{a="x",b="y"} 0.25\n'
    )


def test_family_without_a_known_value_is_omitted() -> None:
    assert family("m", "gauge", "Help.", [((), None)]) == ""


def test_label_values_are_escaped_to_valid_utf8() -> None:
    written = family("m", "gauge", "Help.", [((("a", 'é"\\\n\udcff'),), 1.0)])
    assert written.endswith('m{a="é\\"\\\\\\n\\\\udcff"} 1\n')


def test_first_of_duplicate_samples_is_kept() -> None:
    labels = (("a", "x"),)
    written = family("m", "gauge", "Help.", [(labels, None), (labels, 1.0), (labels, 2.0)])
    assert written.splitlines()[2:] == ['m{a="x"} 1']
