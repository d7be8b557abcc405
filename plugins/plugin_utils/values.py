# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Parsers that convert user-supplied variable values to their types. Pure.

In an INI inventory and with ``-e name=value``, every value is a string: ``no``, ``3306``, ``a,b``. YAML converts some
strings unexpectedly: ``no`` is a boolean and ``+10:00`` is 600. A parser returns the typed value, or raises
``InvalidValue`` with the text that follows "it must be".
"""

from __future__ import annotations

import datetime
import ipaddress
import math
import re
from functools import partial
from typing import Any, Callable, Mapping

import yaml
from ansible.module_utils.parsing.convert_bool import boolean

from ..module_utils import detection
from ..module_utils.refusal import is_operator_name
from ..module_utils.topology.places import parse_milliseconds
from ..module_utils.units import parse_duration, parse_size

Parser = Callable[[Any], Any]


class InvalidValue(ValueError):
    """An invalid value. The message describes the expected value."""


def has_unit(value: Any) -> bool:
    """Return whether a valid quantity is more than a number, so that Ansible's types int and float refuse it."""
    try:
        float(value)
    except ValueError:
        return True
    return False


def not_set(value: Any) -> bool:
    """Return whether the value is empty: ``name=``, or ``name:`` in YAML."""
    return value is None or (isinstance(value, str) and not value.strip())


def text(value: Any) -> str:
    if isinstance(value, int) and not isinstance(value, bool):
        return str(value)
    return strict_text(value)


def strict_text(value: Any) -> str:
    """Parse a string, rejecting a number that YAML may have made of it."""
    if not isinstance(value, str):
        raise InvalidValue("text; write it in quotes" if isinstance(value, (bool, int, float)) else "text")
    return value.strip()


def exact(value: Any) -> str:
    """Parse a string without stripping whitespace."""
    return value if isinstance(value, str) else text(value)


def long_secret(value: Any) -> str:
    """Parse a secret from which others are derived. One of those would let a short one be guessed offline."""
    found = strict_text(value)
    if len(found) < 20:
        raise InvalidValue("at least 20 characters long; generate it with: openssl rand -base64 24")
    return found


def user(value: Any) -> str:
    """Parse a MySQL account name."""
    found = text(value)
    if len(found) > 32:
        raise InvalidValue("a name of at most 32 characters")
    return found


def source_password(value: Any) -> str:
    """Parse a replication password. ``CREATE USER`` accepts over 32 bytes, but a replica cannot use them."""
    found = exact(value)
    if len(found.encode()) > 32:
        raise InvalidValue("at most 32 bytes long, MySQL's limit for replication passwords")
    return found


def label(value: Any) -> str:
    """Parse a string that YAML may have read as a float: series ``8.4``, rack ``1.2``."""
    return str(value) if isinstance(value, float) else text(value)


def timestamp(value: Any) -> str:
    """Parse a point in time into text for a module. YAML reads an unquoted one as a date or a number."""
    return value.isoformat() if isinstance(value, datetime.date) else label(value)


def pem(value: Any) -> str:
    """Parse a PEM certificate or key, or the path of one."""
    return value if isinstance(value, str) and "-----BEGIN" in value else path(value)


def operator_name(value: Any) -> str:
    """Parse the name of the operator who takes responsibility for a decision."""
    found = "" if isinstance(value, bool) else text(value)
    if not is_operator_name(found):
        raise InvalidValue("the name of the operator who makes this decision: your own, not a placeholder")
    return found


def yes_no(value: Any) -> bool:
    try:
        return bool(boolean(value))
    except TypeError as error:
        raise InvalidValue("yes or no") from error


def number(least: int | None = None, most: int | None = None) -> Parser:
    """Return a parser for an integer in the given range."""
    expected = "a number"
    if least is not None:
        expected += f" from {least} to {most}" if most is not None else f" of at least {least}"

    def kind(value: Any) -> int:
        try:
            found = int(value) if isinstance(value, str) or (isinstance(value, float) and value.is_integer()) else value
        except ValueError:
            found = None
        if isinstance(found, bool) or not isinstance(found, int):
            raise InvalidValue(expected)
        if (least is not None and found < least) or (most is not None and found > most):
            raise InvalidValue(expected)
        return int(found)

    return kind


def decimal(value: Any) -> float:
    try:
        found = math.nan if isinstance(value, bool) else float(value)
    except (TypeError, ValueError):
        found = math.nan
    if not math.isfinite(found):
        raise InvalidValue("a number")
    return found


def fraction(value: Any) -> float:
    """Parse a share of a whole, also as a percentage. A bare 60 is refused."""
    expected = "above 0 and at most 1, such as 0.6, or a percentage such as 60%"
    written = str(value).strip()
    try:
        found = decimal(written[:-1]) / 100 if written.endswith("%") else decimal(value)
    except InvalidValue as error:
        raise InvalidValue(expected) from error
    if not 0 < found <= 1:
        raise InvalidValue(expected)
    return found


def seconds(value: Any) -> float:
    """Parse a duration into seconds, which may be fractional."""
    found = parse_duration(value)
    if found is None:
        raise InvalidValue("a number of seconds, or a duration such as 500ms, 15s or 2h")
    return found


def duration(value: Any) -> float:
    """Parse seconds for a file or a command line, in which 5 must not become 5.0."""
    found = seconds(value)
    return int(found) if found.is_integer() else found


def days(value: Any) -> float:
    found = parse_duration(value, "d")
    if found is None:
        raise InvalidValue("a number of days, or a duration such as 36h or 7d")
    return found


def _whole(convert: Parser, unit: str, examples: str, least: int = 0, most: int | None = None) -> Parser:
    """Return a parser for a quantity that is whole in its unit. It refuses what it would have to round."""
    limits = f" from {least} to {most}" if most is not None else f", at least {least}" if least else ""

    def kind(value: Any) -> int:
        found = convert(value)
        if found is None or not math.isclose(found, round(found)) or not least <= found <= (most or math.inf):
            raise InvalidValue(f"a whole number of {unit}{limits}; it may have a unit, as in {examples}")
        return round(float(found))

    return kind


whole_milliseconds = partial(_whole, partial(parse_duration, unit="ms"), "milliseconds", "500ms or 4s")
whole_seconds = partial(_whole, parse_duration, "seconds", "90s, 4h or 7d")
whole_days = partial(_whole, partial(parse_duration, unit="d"), "days", "90d")
mebibytes = partial(_whole, partial(parse_size, unit="MiB"), "MiB", "512M or 10G")


def bandwidth(value: Any) -> int:
    """Parse a rate into MiB/s."""
    size = value.strip().removesuffix("/s") if isinstance(value, str) else value
    return int(_whole(partial(parse_size, unit="MiB"), "MiB/s", "50M or 1GiB/s")(size))


def mysql_size(value: Any) -> str:
    """Parse a size for an option file. A notation that mysqld reads is kept, and any other becomes bytes."""
    if re.fullmatch(r"[0-9]+[KMGTkmgt]?", str(value).strip()):
        return str(value).strip()
    found = parse_size(value)
    if found is None:
        raise InvalidValue("a size such as 512M or 1.5G")
    return str(round(found))


def is_off(value: Any) -> bool:
    return str(value).strip().lower() in ("off", "no", "false")


def seconds_or_off(value: Any) -> float:
    """Parse a time limit that 0, or a word such as off, disables."""
    return 0.0 if is_off(value) else seconds(value)


def port_or_off(value: Any) -> int:
    """Parse the port of a service that 0, or a word such as off, disables."""
    try:
        return 0 if is_off(value) else int(number(0, 65535)(value))
    except InvalidValue as error:
        raise InvalidValue(f"{error}, or off") from error


def write_stall(value: Any) -> float:
    found = seconds_or_off(value)
    if 0 < found < detection.SHORTEST_WRITE_STALL:
        raise InvalidValue(f"at least {detection.SHORTEST_WRITE_STALL:g} seconds, or off")
    return found


def failure_timeout(value: Any) -> float:
    found = seconds(value)
    if not detection.is_valid(found):
        raise InvalidValue(detection.TIMEOUT_RANGE)
    return found


def milliseconds(value: Any) -> float:
    """Parse a round-trip time, which may have a unit."""
    found = parse_milliseconds(value)
    if found is None:
        raise InvalidValue("a time from 0 to 60 s, such as 25 ms")
    return found


def one_of(*choices: str) -> Parser:
    def kind(value: Any) -> str:
        found = str(value).strip().lower() if isinstance(value, (str, float)) else value
        if found not in choices:
            raise InvalidValue(" or ".join([", ".join(choices[:-1]), choices[-1]]) if choices[1:] else choices[0])
        return str(found)

    return kind


def path(value: Any) -> str:
    """Parse a path and remove its trailing slash."""
    found = strict_text(value)
    return found.rstrip("/") or found[:1]


def absolute(value: Any) -> str:
    """Parse an absolute path."""
    found = path(value)
    if not found.startswith("/"):
        raise InvalidValue("a path that begins with /")
    return found


def absolute_or_home(value: Any) -> str:
    """Parse an absolute path or one that starts with ``~``, for paths that only modules read and expand."""
    found = path(value)
    return found if found.startswith("~") else absolute(found)


def address(value: Any) -> str:
    """Parse a host name or an IP address, dropping any prefix length."""
    found = strict_text(value).strip("[]")
    if not re.search(r"[\s/:]|^[0-9.]+$", found):
        return found
    try:
        return str(ipaddress.ip_interface(found).ip)
    except ValueError as error:
        raise InvalidValue("an IP address or a name") from error


def virtual_address(value: Any) -> str:
    """Parse a VIP as ``mysql_vip`` accepts it, with an optional prefix length."""
    found = strict_text(value)
    try:
        ipaddress.ip_interface(found)
    except ValueError as error:
        raise InvalidValue("IP addresses such as 10.0.0.9 or 10.0.0.9/24") from error
    return found


def joined(value: Any) -> str:
    """Parse a list or a comma-separated string, such as a host pattern, into a comma-separated string."""
    return ",".join(list_of(text)(value))


def sql_names(value: Any) -> str:
    """Parse a name, or a list of names, into comma-separated text. The modules split it, minding backticks."""
    return ",".join(map(text, value)) if isinstance(value, (list, tuple)) else text(value)


def list_of(kind: Parser, separators: str = ",") -> Parser:
    """Return a parser for a list, which also accepts a comma-separated string or a single entry."""

    def parse_list(value: Any) -> list[Any]:
        found = decode(value, "[")
        if isinstance(found, str):
            found = [entry for entry in re.split(f"[{separators}]", found) if entry.strip()]
        elif not isinstance(found, (list, tuple)):
            found = [found]
        return [kind(entry) for entry in found]

    return parse_list


def names(kind: Parser = text) -> Parser:
    """Return a parser for a list of names, which may also be separated by whitespace."""
    return list_of(kind, r",\s")


def mappings(*needed: str, **kinds: Parser) -> Parser:
    """Return a parser for a list of mappings, which also accepts a single mapping."""
    one = mapping(*needed, **kinds)

    def kind(value: Any) -> list[dict[str, Any]]:
        found = decode(value, "[{-")
        return [one(entry) for entry in (found if isinstance(found, (list, tuple)) else [found])]

    return kind


def mapping(*needed: str, **kinds: Parser) -> Parser:
    """Return a parser for a mapping, which drops keys whose value is None.

    :param needed: the required keys.
    :param kinds: the parsers of the known keys; other keys are passed through.
    """

    def kind(value: Any) -> dict[str, Any]:
        found = decode(value, "{")
        if not isinstance(found, Mapping):
            raise InvalidValue('a mapping, such as {"name": "value"}')
        given = {str(key): entry for key, entry in found.items() if entry is not None}
        if not set(needed) <= set(given):
            raise InvalidValue(f"a mapping with {', '.join(needed)}")
        return {key: _entry(key, entry, kinds) for key, entry in given.items()}

    return kind


def _entry(key: str, value: Any, kinds: Mapping[str, Parser]) -> Any:
    try:
        return kinds[key](value) if key in kinds else value
    except InvalidValue as error:
        raise InvalidValue(f"a mapping in which {key} is {error}") from error


def decode(value: Any, begins: str) -> Any:
    """Decode a string as JSON or YAML if it starts with one of the characters in ``begins``."""
    if not isinstance(value, str) or not value.strip().startswith(tuple(begins)):
        return value
    try:
        return yaml.safe_load(value)
    except yaml.YAMLError as error:
        raise InvalidValue("a list or a mapping; this is neither JSON nor YAML") from error
