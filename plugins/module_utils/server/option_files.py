# SPDX-License-Identifier: BSD-2-Clause
"""Parser for MySQL option files that handles comments, quotes, escapes and includes as MySQL's programs do."""

from __future__ import annotations

import glob
import os
import re
import socket
from typing import Container, Iterator, Mapping, Optional

FIRST_FILES = ("/etc/my.cnf", "/etc/mysql/my.cnf")
SECTIONS = ("mysqld", "mysqld_lossless")
"""The second section is read by a server started by its systemd unit (roles/server/templates/lossless.conf.j2)."""

_MAX_INCLUDE_DEPTH = 10
_BEFORE_COMMENT = re.compile(r"""(?:"(?:\\.|[^"])*"?|'(?:\\.|[^'])*'?|[^#])*""")
_INCLUDE = re.compile(r"\s*!\s*include(dir)?\s+(.*\S)")
_ESCAPED = {"n": "\n", "t": "\t", "r": "\r", "b": "\b", "s": " ", '"': '"', "'": "'", "\\": "\\"}


def parse_option_file(text: str, sections: Container[str] = SECTIONS) -> dict[str, str]:
    """Return the options of these sections, named with underscores and without ``loose_``. The last value wins."""
    return {name: value or "" for name, value in list_options(text, sections)}


def list_options(text: str, sections: Container[str]) -> Iterator[tuple[str, Optional[str]]]:
    """Yield the name and value of each option in these sections, in file order. A bare name has the value None."""
    section = ""
    for line in text.split("\n"):
        line = line.strip()
        if not line or line[0] in "#;!":
            continue
        if line.startswith("["):
            section = line[1:].partition("]")[0].strip().lower()
        elif section in sections:
            name, equals, value = _BEFORE_COMMENT.findall(line)[0].partition("=")
            name = name.strip().replace("-", "_").lower().removeprefix("loose_")
            yield name, _unquote(value.strip()) if equals else None


def fallback_path(first: str) -> str:
    """Return the file that leads mysqld's unit to the collection's settings while ``first``, its my.cnf, does not."""
    return os.path.join(os.path.dirname(first), "lossless-fallback", "my.cnf")


def read_server_options(first: str) -> dict[str, str]:
    """Return the options that mysqld's unit gets from this my.cnf and its fallback."""
    pieces = (text for path in (first, fallback_path(first)) for _path, text in read_with_includes(path, {}))
    return parse_option_file("\n".join(pieces))


def error_log_path(options: Mapping[str, str]) -> str:
    """Return the error log of a server with these options. It does not exist if the server logs to the journal."""
    path = os.path.join(options.get("datadir", ""), options.get("log_error") or socket.gethostname())
    return path if os.path.splitext(path)[1] else f"{path}.err"


def _unquote(value: str) -> str:
    if len(value) > 1 and value[0] in "'\"" and value[-1] == value[0]:
        value = value[1:-1]
    return re.sub(r"\\(.)", lambda found: _ESCAPED.get(found[1], found[0]), value)


def read_with_includes(path: str, overrides: Mapping[str, str], depth: int = 0) -> Iterator[tuple[str, str]]:
    """Yield the text of a file and of its includes in reading order, as pairs of real path and text.

    Each piece starts with its section header. Unreadable files are skipped.

    :param overrides: replacement text by real path; the file need not exist yet.
    """
    real = os.path.realpath(path)
    try:
        text = overrides[real] if real in overrides else read(path)
    except OSError:
        return
    section, piece = "[]", ["[]"]
    for line in text.split("\n"):
        included = _INCLUDE.match(line)
        if line.lstrip().startswith("["):
            section = line
        if not included:
            piece.append(line)
        elif depth < _MAX_INCLUDE_DEPTH:
            yield real, "\n".join(piece)
            piece = [section]
            for other in _files_in(included[2], overrides) if included[1] else [included[2]]:
                yield from read_with_includes(other, overrides, depth + 1)
    yield real, "\n".join(piece)


def _files_in(directory: str, overrides: Mapping[str, str]) -> list[str]:
    directory = os.path.realpath(directory)
    existing = glob.glob(os.path.join(glob.escape(directory), "*.cnf"))
    return sorted({*existing, *(path for path in overrides if os.path.dirname(path) == directory)})


def read(path: str) -> str:
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()
