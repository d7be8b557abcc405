# SPDX-License-Identifier: GPL-3.0-or-later
"""Code shared by the drill programs that needs no database: configuration, JSON files and ledger row ids.

No file in this directory imports the collection: a drill that checked the collection with the collection's own code
would repeat its bugs.

The pure function `entry_of` derives a row's account and amount from its id. The checker therefore knows the expected
content of every row, and detects wrong rows as well as missing ones.
"""

from __future__ import annotations

import argparse
import json
import os
import stat
from collections.abc import Iterator
from dataclasses import dataclass
from decimal import Decimal
from typing import Any

EXIT_DONE = 0
EXIT_FAILED = 1
EXIT_BAD_CONFIG = 2

RUN_BITS, WRITER_BITS, SEQUENCE_BITS = 21, 8, 24
"""id = run | writer | sequence. The total is 53 bits, so every JSON parser reads an id exactly."""

MAX_RUN = (1 << RUN_BITS) - 1
MAX_WRITERS = 1 << WRITER_BITS
MAX_SEQUENCE = (1 << SEQUENCE_BITS) - 1
_RUN_SHIFT = WRITER_BITS + SEQUENCE_BITS


class ConfigError(Exception):
    """The configuration file is missing, readable by other users, or invalid. The message never contains a secret."""


@dataclass(frozen=True)
class Entry:
    """The expected content of a ledger row."""

    account: int
    amount: Decimal


def row_id(run: int, writer: int, sequence: int) -> int:
    """Return the id of a row. Raises ValueError if a part does not fit into its bits."""
    if not (0 < run <= MAX_RUN and 0 <= writer < MAX_WRITERS and 0 <= sequence <= MAX_SEQUENCE):
        raise ValueError(f"row id out of range: run {run}, writer {writer}, sequence {sequence}")
    return run << _RUN_SHIFT | writer << SEQUENCE_BITS | sequence


def account_id(run: int, number: int) -> int:
    """Return the id of account `number` of a run. It also lies within `run_bounds`."""
    return run << _RUN_SHIFT | number


def run_bounds(run: int) -> tuple[int, int]:
    """Return the first and last id (inclusive) that a run may use for ledger rows and accounts."""
    return run << _RUN_SHIFT, ((run + 1) << _RUN_SHIFT) - 1


def run_of(identifier: int) -> int:
    """Return the run that a ledger id or account id belongs to."""
    return identifier >> _RUN_SHIFT


def entry_of(identifier: int, accounts: int) -> Entry:
    """Derive a row's account (one of `accounts`) and amount (signed, two decimals) from a hash of its id."""
    scattered = identifier * 0x9E3779B97F4A7C15 & 0xFFFFFFFFFFFFFFFF
    cents = (scattered >> 24 & 0xFFFF) - 0x8000
    return Entry(account_id(run_of(identifier), (scattered >> 48) % accounts), Decimal(cents) / 100)


def config_path(description: str) -> str:
    """Parse the only command line argument, --config FILE, and return the path."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--config", required=True, metavar="FILE", help="JSON file, mode 0600")
    return str(parser.parse_args().config)


def load_config(path: str) -> dict[str, Any]:
    """Read a JSON object. Raises ConfigError, also if the file contains a password and other users can read it."""
    try:
        with open(path, encoding="utf-8") as file:
            mode = stat.S_IMODE(os.fstat(file.fileno()).st_mode)
            document = json.load(file)
    except (OSError, ValueError) as error:
        raise ConfigError(f"cannot read the configuration {path}: {type(error).__name__}") from error
    if not isinstance(document, dict):
        raise ConfigError(f"the configuration {path} is not a JSON object")
    if "password" in document and mode & 0o077:
        raise ConfigError(f"{path} contains a password but has mode {mode:04o}. Run: chmod 600 {path}")
    return document


def required(config: dict[str, Any], *keys: str) -> None:
    """Raise a ConfigError that lists all missing keys, if there are any."""
    missing = sorted(key for key in keys if config.get(key) in (None, "", []))
    if missing:
        raise ConfigError("the configuration is missing required keys: " + ", ".join(missing))


def reject_unknown(config: dict[str, Any], known: Any) -> None:
    """Raise ConfigError for unknown keys, so that a misspelled limit cannot silently fall back to its default."""
    unknown = sorted(set(config) - set(known))
    if unknown:
        raise ConfigError("the configuration has unknown keys: " + ", ".join(unknown))


def positive(config: dict[str, Any], key: str, default: float) -> float:
    """Return the value of `key`. Raises ConfigError unless it is a number greater than zero."""
    value = config.get(key, default)
    if isinstance(value, bool) or not isinstance(value, (int, float)) or not value > 0:
        raise ConfigError(f"{key} must be a number greater than zero")
    return float(value)


def tcp_port(config: dict[str, Any], key: str, default: Any = None) -> int:
    """Return the TCP port in `key`, given as a number or a string. Raises ConfigError if it is invalid."""
    value = str(config.get(key, default))
    if not value.isdecimal() or not 0 < int(value) <= 65535:
        raise ConfigError(f"{key} must be a TCP port from 1 to 65535")
    return int(value)


def parse_timestamp(value: Any) -> float | None:
    """Parse wall-clock seconds from a number or a string. Return None (not observed) for null, "", 0 or other text."""
    try:
        return float(value) or None
    except (TypeError, ValueError):
        return None


def json_line(document: dict[str, Any]) -> str:
    """Return one JSON line with its newline. It is ASCII only, so a torn write cannot split a character."""
    return json.dumps(document, separators=(",", ":")) + "\n"


def read_json_lines(path: str) -> Iterator[dict[str, Any]]:
    """Yield the lines of a log. A line that is not a JSON object is yielded as {"type": "malformed"}, not repaired."""
    with open(path, encoding="utf-8", errors="replace") as file:
        for text in file:
            if not text.strip():
                continue
            try:
                document = json.loads(text)
            except ValueError:
                document = None
            yield document if isinstance(document, dict) else {"type": "malformed"}


def write_file(path: str, text: str) -> None:
    """Replace a file atomically. Raises OSError."""
    temporary = f"{path}.{os.getpid()}.tmp"
    with open(temporary, "w", encoding="utf-8") as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())
    os.replace(temporary, path)


def write_json(path: str, document: dict[str, Any]) -> None:
    """Write an indented JSON document atomically. Raises OSError."""
    write_file(path, json.dumps(document, indent=2, sort_keys=False) + "\n")


def capped(identifiers: list[Any], limit: int) -> dict[str, Any]:
    """Return {"count": the total, "ids": the first `limit`}, so that a massive failure cannot produce a huge report."""
    return {"count": len(identifiers), "ids": identifiers[:limit]}
