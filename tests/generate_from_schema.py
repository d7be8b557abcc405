# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the variable reference and the source of the AWX surveys from ``plugins/plugin_utils/schema.yml``.

Run it in the root of the checkout: ``build/venv/bin/python -m tests.generate_from_schema``.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import yaml

from plugins.plugin_utils import schema
from plugins.plugin_utils.variable_types import TYPES

ROOT = Path(__file__).parents[1]
_TABLE = re.compile(r"(<!-- generated from schema\.yml: (\w+) -->\n\n)(?:\|.*\n)+")
_HEADER = "---\n# The per-run arguments of each playbook, for AWX. Generated from plugins/plugin_utils/schema.yml.\n"


def render_files() -> dict[Path, str]:
    """Return the text that each generated file must have."""
    reference = ROOT / "docs/variables.md"
    return {
        reference: _TABLE.sub(lambda found: found[1] + _render_table(found[2]), reference.read_text()),
        ROOT / "playbooks/vars/argument_specs.yml": _render_surveys(),
    }


def _render_table(table: str) -> str:
    if table == "role_variables":
        by_type: dict[str, list[str]] = {}
        for name, entry in schema.ROLE_TYPES.items():
            by_type.setdefault(_describe_type(entry), []).append(f"`{name}`")
        rows = [f"| {kind} | {', '.join(names)} |\n" for kind, names in by_type.items()]
        return "| type | variables |\n|---|---|\n" + "".join(rows)
    rows = [
        f"| `{name}` | {_describe_type(entry)} | {_describe_default(entry)} | {_describe_meaning(entry)} |\n"
        for name, entry in schema.TABLES[table].items()
    ]
    return "| variable | type | default | meaning |\n|---|---|---|---|\n" + "".join(rows)


def _describe_type(entry: schema.Entry) -> str:
    choices = ", ".join(f"`{each}`" for each in entry.get("choices", ()))
    return TYPES[entry["type"]].label.format(choices=choices) + (", secret" if entry.get("secret") else "")


def _describe_default(entry: schema.Entry) -> str:
    default = entry.get("default")
    if "shown_default" in entry:
        return str(entry["shown_default"])
    if entry.get("required") or entry.get("derived"):
        return "required"
    if isinstance(default, bool):
        return "yes" if default else "no"
    if isinstance(default, (int, float)):
        return str(default).removesuffix(".0")
    if not default:
        return "empty"
    return f"`[{', '.join(default)}]`" if isinstance(default, list) else f"`{default}`"


def _describe_meaning(entry: schema.Entry) -> str:
    return entry.get("description", "") + (" For one run only." if entry.get("one_run") else "")


def _render_surveys() -> str:
    specifications = {
        name: {
            "short_description": playbook["description"],
            "options": {variable: _build_option(playbook, variable) for variable in playbook.get("survey", ())},
        }
        for name, playbook in schema.PLAYBOOKS.items()
    }
    return _HEADER + yaml.dump({"argument_specs": specifications}, Dumper=_Dumper, sort_keys=False, width=160)


def _build_option(playbook: schema.Entry, variable: str) -> dict[str, Any]:
    option = playbook["survey"][variable]
    if entry := schema.SHARED.get(variable):
        option = {"description": option, "type": "bool" if entry["type"] == "yes_no" else "str"}
        # AWX may insist on one of the choices, so a question whose normal answer is empty stays free text.
        if entry["type"] == "choice" and ("default" in entry or variable in playbook.get("required", ())):
            option["choices"] = list(entry["choices"])
    return {**option, "required": True} if variable in playbook.get("required", ()) else option


class _Dumper(yaml.SafeDumper):
    """Indents lists, as yamllint requires."""

    def increase_indent(self, flow: bool = False, indentless: bool = False) -> None:
        super().increase_indent(flow, False)


if __name__ == "__main__":
    for path, text in render_files().items():
        path.write_text(text)
