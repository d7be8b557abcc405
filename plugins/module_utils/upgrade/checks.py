# SPDX-License-Identifier: BSD-2-Clause
"""Find what would stop a server from starting on a newer series, or would fail there. Pure."""

from __future__ import annotations

import dataclasses
import re
from typing import Iterable, Iterator, Mapping, Sequence

from ..refusal import Reason
from ..server.dialect import version_tuple
from .series import Series

NATIVE = "mysql_native_password"
_RESTRICT_FK = "restrict_fk_on_non_standard_key"
_LISTED = 20
_NO_CLEAN_SHUTDOWN = "2"
_ON = ("", "1", "on", "force", "force_plus_permanent")
_OFF = ("0", "off", "false")


@dataclasses.dataclass(frozen=True)
class Definition:
    """The CREATE statement of one object. ``title``: its kind and name."""

    title: str
    statement: str
    sql_mode: str = ""
    is_table: bool = False


@dataclasses.dataclass(frozen=True)
class Facts:
    """The facts about one server that the upgrade checks need.

    :param options: what ``my_print_defaults mysqld`` prints.
    :param plugins: the active plugins.
    :param accounts: the authentication plugin of each account that is not locked.
    :param float_counters: the FLOAT and DOUBLE columns with AUTO_INCREMENT.
    :param prefix_partitions: the columns of a PARTITION BY KEY that are indexed by a prefix.
    :param nonstandard_keys: the foreign keys that do not reference exactly the columns of a unique key.
    :param spatial_indexes: as ``table (index)``.
    :param partition_dates: the bounds of each partition by a date or time column.
    """

    version: str
    options: Sequence[str] = ()
    plugins: Sequence[str] = ()
    fast_shutdown: str = "1"
    accounts: Mapping[str, str] = dataclasses.field(default_factory=dict)
    definitions: Sequence[Definition] = ()
    float_counters: Sequence[str] = ()
    prefix_partitions: Sequence[str] = ()
    nonstandard_keys: Sequence[str] = ()
    spatial_indexes: Sequence[str] = ()
    partition_dates: Mapping[str, str] = dataclasses.field(default_factory=dict)


def is_upgraded(version: str, target: Series) -> bool:
    return version_tuple(version)[:2] == target.number


def find_reasons(facts: Facts, target: Series) -> Iterator[Reason]:
    """Yield every reason against upgrading this server now."""
    if is_upgraded(facts.version, target):
        return
    if not target.oldest <= version_tuple(facts.version)[:2] < target.number:
        yield Reason(
            "upgrade_path_unsupported",
            f"MySQL {facts.version} cannot be upgraded to {target.name}",
            {"version": facts.version},
            "Upgrade from 8.0 to 8.4, and from there to 9.7. There is no downgrade.",
        )
        return
    yield from _configuration(facts, target)
    yield from check_data(facts, target)


def check_release(facts: Facts, release: tuple[int, ...]) -> Iterator[Reason]:
    """Yield the reasons that come from changes within a series. They also hold for an upgrade past that release."""
    old = version_tuple(facts.version)
    if old < (8, 0, 31) <= release:
        reserved = Series((8, 0), (8, 0), frozenset(), frozenset(), frozenset({"INTERSECT"}), frozenset())
        yield from _definitions(facts.definitions, reserved, "8.0.31 and later")
    if old < (8, 0, 29) <= release:
        yield from _if_any(
            "upgrade_table_unsupported",
            "from MySQL 8.0.29 on, these tables cannot be opened, because of the delimiters in their partition bounds",
            (name for name, bounds in facts.partition_dates.items() if _has_unusual_date(bounds)),
            "Reorganize the partitions with bounds of the form 'YYYY-MM-DD hh:mm:ss'.",
        )
    if has_spatial_fix(release) and not has_spatial_fix(old):
        yield from _if_any(
            "upgrade_spatial_index",
            "spatial indexes from before MySQL 8.0.41, 8.4.4 and 9.2 can be corrupt in those releases and later",
            facts.spatial_indexes,
            "Drop them beforehand, and create them again afterwards.",
        )


def has_spatial_fix(release: tuple[int, ...]) -> bool:
    return (8, 0, 41) <= release < (8, 1) or (8, 4, 4) <= release < (9,) or release >= (9, 2)


def _has_unusual_date(bounds: str) -> bool:
    dates = re.findall(r"'(\s*\d+\W+\d+\W+\d+[^']*)'", bounds)
    return not all(re.fullmatch(r"\d+-\d+-\d+(?:[ T]\d+(?::\d+){0,2}(?:\.\d+)?)?", each) for each in dates)


def check_data(facts: Facts, target: Series) -> Iterator[Reason]:
    """Yield the reasons that lie in the accounts and definitions, and so also hold for a migration."""
    yield from _accounts(facts, target)
    yield from _foreign_keys(facts, target)
    yield from _definitions(facts.definitions, target, target.name)
    yield from _if_any(
        "upgrade_table_unsupported",
        "AUTO_INCREMENT on FLOAT or DOUBLE is no longer supported",
        facts.float_counters,
        "Change these columns to an integer type.",
    )
    yield from _if_any(
        "upgrade_table_unsupported",
        "PARTITION BY KEY no longer supports a column that is indexed by a prefix",
        facts.prefix_partitions,
        "Partition these tables by their other columns, or index the whole column.",
    )


def _if_any(code: str, problem: str, found: Iterable[str], next_step: str) -> Iterator[Reason]:
    names = sorted(set(found))
    if names:
        more = f" and {len(names) - _LISTED} more" if len(names) > _LISTED else ""
        yield Reason(code, f"{problem}: {', '.join(names[:_LISTED])}{more}", {"found": names}, next_step)


def _options(facts: Facts) -> Iterator[tuple[str, str]]:
    for line in facts.options:
        name, _equals, value = line.removeprefix("--").partition("=")
        yield name.replace("-", "_").lower(), value.lower()


def _configuration(facts: Facts, target: Series) -> Iterator[Reason]:
    # With the prefix loose, mysqld ignores an option that it does not know.
    names = {name: re.sub("^(skip|enable|disable|maximum)_", "", name) for name, _value in _options(facts)}
    yield from _if_any(
        "upgrade_option_removed",
        f"MySQL {target.name} would not start with these options",
        (
            name
            for name, bare in names.items()
            if bare in target.removed_options or bare.startswith(target.removed_prefixes)
        ),
        "Remove them from this host's option files, or from server_settings and run site. To keep one until the"
        " upgrade, prefix it with loose_.",
    )
    yield from _if_any(
        "upgrade_plugin_removed",
        f"MySQL {target.name} does not have these plugins",
        (name for name in facts.plugins if name.lower() in target.removed_plugins),
        "Uninstall them. Move the keys of a keyring plugin to a component first (docs/encrypted-tablespaces.md).",
    )
    ciphers = (
        (name, cipher.upper())
        for name, value in _options(facts)
        if re.fullmatch("(loose_)?(admin_)?(ssl_cipher|tls_ciphersuites)", name)
        for cipher in filter(None, value.split(":"))
    )
    yield from _if_any(
        "upgrade_cipher_removed",
        f"MySQL {target.name} rejects these ciphers",
        (f"{cipher} ({name})" for name, cipher in ciphers if target.ciphers and cipher not in target.ciphers),
        "Remove them from that option, or remove the option.",
    )
    if facts.fast_shutdown == _NO_CLEAN_SHUTDOWN:
        yield Reason(
            "upgrade_needs_clean_shutdown",
            "with innodb_fast_shutdown=2 the new release would need crash recovery, which an upgrade does not support",
            {},
            "Set it to 1.",
        )


def _accounts(facts: Facts, target: Series) -> Iterator[Reason]:
    options = {name.removeprefix("loose_"): value for name, value in _options(facts)}
    enabled = target.has_native_password and options.get(NATIVE, "off") in _ON
    unusable = target.removed_plugins | (set() if enabled else {NATIVE})
    users = [f"{name} ({plugin})" for name, plugin in facts.accounts.items() if plugin in unusable]
    if not enabled and NATIVE in options.get("authentication_policy", ""):
        users.append("the option authentication_policy")
    keep = f" Or keep the plugin: add loose_{NATIVE}: true to server_settings, and run site."
    yield from _if_any(
        "upgrade_authentication_removed",
        f"these use an authentication plugin that MySQL {target.name} does not load",
        users,
        "On the primary: ALTER USER ... IDENTIFIED WITH caching_sha2_password BY 'password'."
        + (keep if target.has_native_password else ""),
    )


def _foreign_keys(facts: Facts, target: Series) -> Iterator[Reason]:
    restricted = target.restricts_foreign_keys
    for name, value in _options(facts):
        option = re.fullmatch(f"(?:loose_)?(?:(skip_|disable_)|enable_)?{_RESTRICT_FK}", name)
        if option:
            restricted = target.restricts_foreign_keys and bool(option[1]) == (value in _OFF)
    yield from _if_any(
        "upgrade_foreign_key_nonstandard",
        f"these foreign keys reference no whole unique key, so MySQL {target.name} would refuse to create them, and to"
        " alter or rename the tables that they reference",
        facts.nonstandard_keys if restricted else (),
        "Add a unique key on exactly the referenced columns, in their order, or drop the foreign key. Or keep them: add"
        f" loose_{_RESTRICT_FK}: false to server_settings, and run site.",
    )


def _definitions(definitions: Sequence[Definition], target: Series, release: str) -> Iterator[Reason]:
    unparsable, names, calls = [], [], []
    for each in definitions:
        code, quoted = split_sql(each.statement, each.sql_mode)
        bare = set(re.findall(r"(?<![\w$@.])[\w$]+(?![\w$]*\.[\w$`])", code))
        # MySQL prints the statement of a table itself, in words that it can read.
        words = bare & target.reserved_words if not each.is_table else set()
        statements = re.findall(target.removed_syntax, code) if target.removed_syntax else []
        unparsable += [f"{each.title} ({word})" for word in (*words, *statements)]
        names += [f"{each.title} ({name})" for name in quoted if name.upper() in target.reserved_words]
        called = set(re.findall(r"(?<![\w$@.])(\w+) ?\(", code))
        calls += [f"{each.title} ({name})" for name in called & target.removed_functions]
    yield from _if_any(
        "upgrade_syntax_removed",
        f"MySQL {release} would not start, because it cannot parse",
        unparsable,
        "Recreate them: put a reserved word into backticks, and use the REPLICA and SOURCE forms of a statement.",
    )
    yield from _if_any(
        "upgrade_function_removed",
        f"these call a function that MySQL {release} does not have built in",
        calls,
        "Rewrite them, for example with SHA2(). See docs/upgrade.md.",
    )
    yield from _if_any(
        "upgrade_reserved_word",
        f"these names are reserved words in MySQL {release}, so a query that does not quote them will fail",
        names,
        "Rename them, or check that your applications quote them.",
    )


def split_sql(sql: str, sql_mode: str) -> tuple[str, set[str]]:
    """Return the statement in upper case without strings, comments and quoted names, and those names."""
    escape = "" if "NO_BACKSLASH_ESCAPES" in sql_mode else r"\\.|"
    literal = rf"""'(?:{escape}[^'])*'|"(?:{escape}[^"])*"|/\*(?!!).*?\*/|(?:#|--(?=\s))[^\n]*"""
    quoted = set()

    def blank(found: re.Match[str]) -> str:
        if found[0][0] == "`" or (found[0][0] == '"' and "ANSI_QUOTES" in sql_mode):
            quoted.add(found[0][1:-1])
            return "``"
        return " "

    code = re.sub(rf"`[^`]*`|{literal}", blank, sql, flags=re.DOTALL)
    return " ".join(code.upper().split()), quoted
