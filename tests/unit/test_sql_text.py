# SPDX-License-Identifier: GPL-3.0-or-later
"""Quoted text is one token, whatever it contains."""

from __future__ import annotations

import re

from ansible_collections.lossless.mysql_ha.plugins.module_utils.sql_text import (
    identifier,
    string_literal,
    tokens_of,
    unquote,
)
from hypothesis import given, settings
from hypothesis import strategies as st

TEXT = st.text("`'\"\\;-#/*! \n\0aé", max_size=12)


@settings(derandomize=True, deadline=None)
@given(TEXT, TEXT)
def test_quoted_text_stays_one_token_and_keeps_its_value(name, value):
    verb, column, equals, literal, end = tokens_of(f"SET {identifier(name)} = {string_literal(value)} /* ' */;")
    assert (verb, unquote(column), equals, end) == ("SET", name, "=", ";")
    assert re.sub(r"(?s)[\\'](.)", r"\1", literal[1:-1]) == value
