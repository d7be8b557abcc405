# SPDX-License-Identifier: GPL-3.0-or-later
"""The shared HTML frame: escaping, the Content-Security-Policy and the colour variables."""

from __future__ import annotations

import base64
import hashlib
import re

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.report import style as report_style
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import style as manager_style
from ansible_collections.lossless.mysql_ha.plugins.module_utils.pages.html_frame import Frame, escape, icon

FRAMES = pytest.mark.parametrize("frame", [report_style.FRAME, manager_style.FRAME], ids=["report", "manager"])


def test_markup_is_escaped_and_only_unknown_values_become_a_dash() -> None:
    assert escape("<a b=\"c\" d='e'>&") == "&lt;a b=&quot;c&quot; d=&#x27;e&#x27;&gt;&amp;"
    assert [escape(value) for value in (None, "", "-", 0)] == ["&ndash;"] * 3 + ["0"]


def test_title_and_icon_names_stay_text() -> None:
    assert "<b>" not in Frame("", {}).render("</title><b>", icon('"><b>', '"><b>'))


@FRAMES
def test_policy_allows_exactly_the_inline_style_and_script(frame: Frame) -> None:
    expected = {"default-src 'none'", "img-src data:"}
    for tag, content in re.findall(r"<(style|script)>(.*?)</\1>", frame.render("title", ""), re.DOTALL):
        expected.add(f"{tag}-src 'sha256-{base64.b64encode(hashlib.sha256(content.encode()).digest()).decode()}'")
    assert set(frame.policy.split("; ")) == expected


def test_file_contains_its_policy_and_served_page_does_not() -> None:
    frame = Frame("p{margin:0}", {})
    assert f'content="{frame.policy}"' in frame.render("title", "").split("<style>")[0]
    assert "Content-Security-Policy" not in Frame("", {}, served=True).render("title", "")


@FRAMES
def test_every_colour_used_is_defined(frame: Frame) -> None:
    used, defined = (set(re.findall(pattern, frame.stylesheet)) for pattern in (r"var\((--[\w-]+)", r"(--[\w-]+):"))
    assert used <= defined
