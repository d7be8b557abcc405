# SPDX-License-Identifier: GPL-3.0-or-later
"""Extract the public interface of a checkout, and list what a later checkout has removed from it.

The interface is: modules with their options and results, roles, playbooks, make targets, and the manager's commands,
routes and metrics. An option is compared by type, default, choices and whether it is required. After a release, run in
the root of the checkout:

    build/venv/bin/python -m tests.unit.released.interface | gzip -9n >tests/unit/released/RELEASE.json.gz
"""

from __future__ import annotations

import ast
import json
import re
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import yaml

_OPTION = frozenset({"type", "required", "default", "choices", "options"})


def offered(root: Path) -> dict[str, Any]:
    """Return the interface of a checkout as JSON values."""
    shared = _fragments(root)
    modules, returns = {}, {}
    for path in sorted((root / "plugins/modules").glob("*.py")):
        constants = string_constants(path)
        documentation = yaml.safe_load(constants["DOCUMENTATION"])
        options: dict[str, Any] = {}
        for fragment in documentation.get("extends_documentation_fragment") or ():
            options |= shared.get(fragment.split(".")[2], {})
        modules[path.stem] = _shape(options | (documentation.get("options") or {}))
        returns[path.stem] = sorted(yaml.safe_load(constants["RETURN"]))
    roles = {}
    for path in sorted(root.glob("roles/*/meta/argument_specs.yml")):
        for entry, spec in yaml.safe_load(path.read_text())["argument_specs"].items():
            roles[f"{path.parts[-3]}:{entry}"] = _shape(spec.get("options") or {})
    manager = _texts(root / "plugins/module_utils/manager", "*.py")
    manager += _texts(root / "plugins/module_utils", "service_runner.py")
    routes = re.findall(r"`((?:GET |POST )?/(?:api|health|metrics|clusters?)\b[^`\s]*)", _texts(root / "docs", "*.md"))
    found = {
        "modules": modules,
        "returns": returns,
        "roles": roles,
        "playbooks": [path.stem for path in (root / "playbooks").glob("*.yml")],
        "make": re.findall(r"^([a-z][a-z-]*):.*## ", (root / "Makefile").read_text(), re.MULTILINE),
        "commands": re.findall(r'\badd(?:_argument)?\(\s*"([a-z-]+)"', manager),
        "routes": [route for route in routes if "..." not in route],
        "metrics": re.findall(r'"(mysql_ha_[a-z0-9_]+)"', manager),
    }
    found = {part: sorted(set(these)) if isinstance(these, list) else these for part, these in found.items()}
    return dict(json.loads(json.dumps(found, default=str)))


def _texts(folder: Path, pattern: str) -> str:
    return "\n".join(path.read_text() for path in sorted(folder.rglob(pattern)))


def string_constants(path: Path) -> dict[str, str]:
    """Return the string constants of a file, including those of its classes."""
    return {
        node.targets[0].id: node.value.value
        for node in ast.walk(ast.parse(path.read_text()))
        if isinstance(node, ast.Assign)
        and isinstance(node.targets[0], ast.Name)
        and isinstance(node.value, ast.Constant)
        and isinstance(node.value.value, str)
    }


def _fragments(root: Path) -> dict[str, Any]:
    return {
        path.stem: yaml.safe_load(string_constants(path)["DOCUMENTATION"]).get("options") or {}
        for path in (root / "plugins/doc_fragments").glob("*.py")
    }


def _shape(options: Mapping[str, Any]) -> dict[str, Any]:
    return {
        name: {
            "type": option.get("type", "str"),
            "required": bool(option.get("required")),
            "default": option.get("default"),
            "choices": sorted(map(str, option.get("choices") or ())),
            "options": _shape(option.get("options") or option.get("suboptions") or {}),
        }
        for name, option in options.items()
    }


def gone(before: Any, after: Any, place: str = "") -> Iterator[str]:
    """Yield a line for each removal. Additions are ignored."""
    if isinstance(before, list):
        yield from (f"{place}: {entry} is gone" for entry in before if entry not in after)
    elif set(before) == _OPTION:
        yield from _narrowed(before, after, place)
    else:
        for name, was in before.items():
            where = f"{place}.{name}".lstrip(".")
            if name in after:
                yield from gone(was, after[name], where)
            else:
                yield f"{where} is gone"


def _narrowed(before: Mapping[str, Any], after: Mapping[str, Any], place: str) -> Iterator[str]:
    """Yield a line for each way in which an option accepts less, or has another default."""
    for field in ("type", "default"):
        if before[field] != after[field]:
            yield f"{place}: its {field} was {before[field]!r} and is {after[field]!r}"
    if after["required"] and not before["required"]:
        yield f"{place}: it is required now"
    if after["choices"] and not before["choices"]:
        yield f"{place}: it took anything, and takes only {', '.join(after['choices'])}"
    elif after["choices"]:
        yield from gone(before["choices"], after["choices"], f"{place}, choices")
    yield from gone(before["options"], after["options"], place)


if __name__ == "__main__":
    json.dump(offered(Path.cwd()), sys.stdout, sort_keys=True, separators=(",", ":"))
