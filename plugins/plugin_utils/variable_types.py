# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The types that ``schema.yml`` names, each with its parser and its name in the manual."""

from __future__ import annotations

from typing import Any, Callable, Mapping, NamedTuple

from . import applications, nested, values
from .values import Parser

_ROUND_TRIPS = values.mappings("between", "rtt", between=values.list_of(values.label), rtt=values.milliseconds)


class Type(NamedTuple):
    """A type. With ``takes_arguments``, ``parser`` builds the parser from the variable's choices or range."""

    label: str
    parser: Callable[..., Any]
    takes_arguments: bool = False


def _choices(*choices: str) -> Parser:
    return values.names(values.one_of(*choices))


TYPES: Mapping[str, Type] = {
    "text": Type("text", values.text),
    "strict_text": Type("text", values.strict_text),
    "exact": Type("text", values.exact),
    "label": Type("text", values.label),
    "joined": Type("text", values.joined),
    "user": Type("text", values.user),
    "operator_name": Type("text", values.operator_name),
    "long_secret": Type("text", values.long_secret),
    "source_password": Type("text", values.source_password),
    "pem": Type("text or path", values.pem),
    "yes_no": Type("yes/no", values.yes_no),
    "choice": Type("{choices}", values.one_of, takes_arguments=True),
    "choices": Type("list of {choices}", _choices, takes_arguments=True),
    "number": Type("number", values.number, takes_arguments=True),
    "port": Type("number", values.number(1, 65535)),
    "port_or_off": Type("number or `off`", values.port_or_off),
    "fraction": Type("fraction", values.fraction),
    "seconds": Type("seconds", values.seconds),
    "duration": Type("seconds", values.duration),
    "seconds_or_off": Type("seconds", values.seconds_or_off),
    "failure_timeout": Type("seconds", values.failure_timeout),
    "write_stall": Type("seconds", values.write_stall),
    "whole_seconds": Type("seconds", values.whole_seconds, takes_arguments=True),
    "milliseconds": Type("milliseconds", values.whole_milliseconds, takes_arguments=True),
    "days": Type("days", values.days),
    "whole_days": Type("days", values.whole_days, takes_arguments=True),
    "mebibytes": Type("MiB", values.mebibytes, takes_arguments=True),
    "bandwidth": Type("MiB/s", values.bandwidth),
    "mysql_size": Type("bytes", values.mysql_size),
    "timestamp": Type("date and time", values.timestamp),
    "path": Type("path", values.path),
    "absolute_path": Type("path", values.absolute),
    "home_path": Type("path", values.absolute_or_home),
    "address": Type("address", values.address),
    "host_pattern": Type("host pattern", values.joined),
    "sql_names": Type("names, as text or a list", values.sql_names),
    "list": Type("list", values.list_of(values.text)),
    "exact_list": Type("list", values.list_of(values.exact)),
    "names": Type("list", values.names()),
    "codes": Type("list", _choices, takes_arguments=True),
    "addresses": Type("list", values.names(values.address)),
    "virtual_addresses": Type("list", values.names(values.virtual_address)),
    "modes": Type("list", values.names(nested.MODE)),
    "members": Type("list", nested.MEMBERS),
    "round_trips": Type("list", _ROUND_TRIPS),
    "databases": Type("list", applications.databases),
    "users": Type("list", applications.users),
    "runs": Type("list", nested.RUNS),
    "assertions": Type("list", nested.ASSERTIONS),
    "limits": Type("mapping", nested.LIMITS),
}


def build_parser(entry: Mapping[str, Any]) -> Parser:
    """Return the parser for a variable of the schema."""
    kind = TYPES[entry["type"]]
    return kind.parser(*entry.get("choices", entry.get("range", ()))) if kind.takes_arguments else kind.parser
