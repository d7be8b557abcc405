"""Sphinx configuration for make docs."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

project = html_title = "lossless.mysql_ha"
extensions = ["myst_parser", "sphinx_antsibull_ext"]
html_theme = "furo"
html_show_copyright = False
html_static_path = ["static"]
html_css_files = ["site.css"]
html_search_scorer = str(Path(__file__).with_name("search_scorer.js"))
highlight_language = "none"
myst_heading_anchors = 4
antsibull_ext_color_scheme = "default-autodark"
# The reference links to the Ansible manual, which is not fetched.
suppress_warnings = ["ref.ref", "toc.not_included"]


def _without_contents(_app: Any, _name: str, source: list[str]) -> None:
    """Remove the table of contents: the theme has its own, and flags a second one as an error."""
    source[0] = re.sub(r"(?m)^\.\. contents::\n(?: +:.*\n)*", "", source[0])


def setup(app: Any) -> None:
    app.connect("source-read", _without_contents)
