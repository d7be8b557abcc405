"""Compare a consistency report with the expected result. Pure. tests/unit/drills_reconcile shows each check failing.

A report comes from ``consistency/run.py``.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.findings import (
    COUNT,
    EXTRA,
    LAGGING,
    MISSING,
    PASS,
    SCHEMA_DIFFERS,
    UNSTABLE,
)

from drills.core.checks import Check, check
from drills.reconcile.plants import Identity, Plant, Shape, identity
from drills.reconcile.tables import ALWAYS_CHANGING, SCHEMA

TITLES = {
    "found": "Every difference that was planted is found, with its exact key and kind",
    "nothing_else": "Nothing else is reported on any server",
    "verdicts": "Each table has the expected verdict",
    "verdict": "The run has the expected verdict",
    "assertions": "Business assertions have the expected verdicts",
    "servers": "Server-level problems are reported",
    "schema": "A schema difference is reported with a code",
    "steady": "No check reports a false difference, and each one finishes",
    "patient": "With a timeout longer than the delay, all tables are identical",
    "impatient": "With a timeout shorter than the delay, the replica is reported as lagging",
    "locked": "Constantly changing rows were compared under a lock",
    "waited": "No writer waited longer than the lock time limit plus a margin",
    "paced": "The row was updated at the required rate",
    "in_flight": "A row was in flight often enough when it was compared",
    "wrote": "The application kept writing",
    "restored": "All planted differences are undone: every server is identical at the end",
    "round": "The round ran to completion",
}
_SHOWN = 5
HEALTHY = frozenset({PASS, UNSTABLE, LAGGING})

Verdicts = Mapping[tuple[str, str], Collection[str]]
"""The verdicts allowed instead of a pass, by unqualified table name and replica."""


def found_in(report: Mapping[str, Any], mode: str) -> list[tuple[str, Identity]]:
    """Return the replica and the identity of every reported difference."""
    return [
        (str(table["replica"]), identity_of(f"{table['schema']}.{table['table']}", each))
        for table in report["tables"]
        if table["mode"] == mode
        for each in table["differences"]
    ]


def identity_of(table: str, difference: Mapping[str, Any]) -> Identity:
    """Return the identity of a reported difference."""
    if difference["kind"] != COUNT:
        return identity(table, difference["kind"], difference["key"], tuple(difference["columns"]))
    on_primary, on_replica = dict(difference["primary"]), dict(difference["replica"])
    times = int(on_primary.pop("rows")), int(on_replica.pop("rows"))
    return identity(table, COUNT, on_primary, (), times)


def found(report: Mapping[str, Any], mode: str, replica: str, plants: Sequence[Plant]) -> Check:
    """Check that every planted difference is found, and that keyed rows have an image from each side that has them."""
    wanted = Counter(plant.identity for plant in plants if mode in plant.modes)
    seen = Counter(each for where, each in found_in(report, mode) if where == replica)
    wrong = [f"not found: {text(each)}" for each in sorted((wanted - seen).elements())]
    for table in report["tables"]:
        for each in table["differences"] if table["replica"] == replica and table["mode"] == mode else ():
            if each["kind"] != COUNT and (bool(each["primary"]), bool(each["replica"])) != _sides(each["kind"]):
                wrong.append(f"wrong row images for {each['kind']}: {text(identity_of(table['table'], each))}")
    return check("found", _few(wrong), f"{sum(wanted.values())} of {sum(wanted.values())}", seen=bool(wanted))


def _sides(kind: str) -> tuple[bool, bool]:
    return kind != EXTRA, kind != MISSING


def nothing_else(
    report: Mapping[str, Any], mode: str, replica: str, plants: Sequence[Plant], *, schemas: Collection[str] = ()
) -> Check:
    """Check that nothing else is reported. ``schemas``: unqualified tables whose definition differs on the replica."""
    wanted = Counter(plant.identity for plant in plants)
    seen = found_in(report, mode)
    wrong = [f"{where}: {text(each)}" for where, each in seen if where != replica]
    mine = Counter(each for where, each in seen if where == replica)
    wrong += [f"{replica}: {text(each)}" for each in sorted((mine - wanted).elements())]
    for table in report["tables"]:
        if table["mode"] != mode:
            continue
        name = f"{table['table']} on {table['replica']}"
        if table["difference_count"] != len(table["differences"]):
            wrong.append(f"{name}: {table['difference_count']} counted, {len(table['differences'])} listed")
        expected = table["replica"] == replica and table["table"] in schemas
        if table["verdict"] == SCHEMA_DIFFERS and not expected:
            wrong.append(f"{name}: {table['code']}")
    return check("nothing_else", _few(wrong), f"{len(seen)} differences, all of them planted")


def verdicts(report: Mapping[str, Any], mode: str, tables: Collection[str], allowed: Verdicts) -> Check:
    """Check that each table was compared on each replica and has a pass or an allowed verdict."""
    reported = {(str(each["table"]), str(each["replica"])): each for each in report["tables"] if each["mode"] == mode}
    wanted = {*allowed, *((table, replica) for table in tables for replica in report["replicas"])}
    wrong = [f"{table} on {replica}: not compared" for table, replica in sorted(wanted - set(reported))]
    for (table, replica), each in sorted(reported.items()):
        may = allowed.get((table, replica), (PASS,))
        if each["verdict"] not in may:
            wrong.append(f"{table} on {replica}: {each['verdict']} ({each['code']}), not {' or '.join(sorted(may))}")
        elif each["verdict"] == PASS and each["covered"] < 1:
            wrong.append(f"{table} on {replica}: a pass, but only {each['covered']:.0%} was compared")
    counts = Counter(each["verdict"] for each in reported.values())
    shown = ", ".join(f"{number} {verdict}" for verdict, number in sorted(counts.items()))
    return check("verdicts", _few(wrong), shown, seen=bool(reported))


def verdict(report: Mapping[str, Any], *wanted: str) -> Check:
    wrong = [] if report["verdict"] in wanted else [f"{report['verdict']}, not {' or '.join(wanted)}"]
    wrong += [] if report["finished"] else ["the run did not finish"]
    return check("verdict", wrong, str(report["verdict"]))


def assertions(report: Mapping[str, Any], replica: str, wanted: Mapping[str, str]) -> Check:
    """Check the assertions. ``wanted``: each one's verdict on that replica; on all others it must pass."""
    reported = report["assertions"]
    wrong = []
    for each in reported:
        may = wanted.get(each["name"], PASS) if each["replica"] == replica else PASS
        if each["verdict"] != may:
            wrong.append(f"{each['name']} on {each['replica']}: {each['verdict']} ({each['why']}), not {may}")
    evaluated = {each["name"] for each in reported if each["replica"] == replica}
    wrong += [f"{name} was not evaluated on {replica}" for name in wanted if name not in evaluated]
    return check("assertions", _few(wrong), f"{len(reported)} results", seen=bool(reported))


def servers(report: Mapping[str, Any], wanted: Sequence[tuple[str, str, str]]) -> Check:
    """Check the server-level findings. ``wanted``: the replica, verdict and code of each."""
    seen = [(each["replica"], each["verdict"], each["code"]) for each in report["servers"]]
    wrong = [f"not reported: {' '.join(each)}" for each in wanted if each not in seen]
    wrong += [f"unexpected: {' '.join(each)}" for each in seen if each not in wanted]
    return check("servers", wrong, "; ".join(f"{name}: {code}" for name, _verdict, code in seen) or "nothing")


def schema(report: Mapping[str, Any], mode: str, replica: str, shapes: Sequence[Shape]) -> Check:
    reported = {each["table"]: each for each in report["tables"] if each["replica"] == replica and each["mode"] == mode}
    wrong = []
    for shape in shapes:
        each = reported.get(shape.table, {"verdict": "nothing", "code": "", "why": ""})
        if (each["verdict"], each["code"]) != (SCHEMA_DIFFERS, shape.code) or shape.column not in each["why"]:
            wrong.append(f"{shape.name}: {each['verdict']} {each['code']} ({each['why']}), not {shape.code}")
    shown = "; ".join(f"{shape.name}: {shape.code}" for shape in shapes)
    return check("schema", _few(wrong), shown, seen=bool(shapes))


def steady(reports: Sequence[Mapping[str, Any]]) -> Check:
    """Check that lag and concurrent writes cause no difference or error, and that each run finishes."""
    wrong = []
    for number, report in enumerate(reports, 1):
        wrong += [] if report["finished"] else [f"comparison {number} did not finish"]
        for each in (*report["servers"], *report["tables"]):
            if each["verdict"] not in HEALTHY:
                where = f"{each.get('table', 'server')} on {each['replica']}"
                wrong.append(f"comparison {number}, {where}: {each['verdict']} ({each['why']})")
    rows = sum(report["counts"]["rows"] for report in reports)
    again = sum(report["counts"]["rechecked"] for report in reports)
    summary = f"{len(reports)} comparisons, {rows} rows, {again} of them rechecked individually"
    return check("steady", _few(wrong), summary, seen=bool(reports) and rows > 0)


def patient(reports: Sequence[Mapping[str, Any]]) -> Check:
    """Check that every table passes, except that constantly changing ones may be unstable."""
    wrong = [
        f"{each['table']} on {each['replica']}: {each['verdict']} ({each['why']})"
        for report in reports
        for each in report["tables"]
        if each["verdict"] != PASS and not (each["table"] in ALWAYS_CHANGING and each["verdict"] == UNSTABLE)
    ]
    passed = sum(each["verdict"] == PASS for report in reports for each in report["tables"])
    return check("patient", _few(wrong), f"{passed} passed in {len(reports)} comparisons", seen=passed > 0)


def impatient(reports: Sequence[Mapping[str, Any]], replica: str) -> Check:
    late = Counter(each["verdict"] for report in reports for each in report["tables"] if each["replica"] == replica)
    wrong = [] if late[LAGGING] or not late else [f"nothing on {replica} lags: {dict(late)}"]
    return check("impatient", wrong, f"{late[LAGGING]} of {sum(late.values())} tables lag", seen=bool(late))


def locked(held: Sequence[float]) -> Check:
    longest = max(held, default=0.0)
    return check("locked", [], f"{len(held)} times, {longest * 1000:.0f} ms at most", seen=bool(held))


def waited(longest: float, lock: float, margin: float, turns: int, a_second: float) -> Check:
    """Check ``longest``, the seconds of the slowest among ``turns`` writes.

    :param a_second: updates per second of the paced row.
    """
    wrong = (
        [f"{longest:.2f} s; the limit is {lock:g} s plus a margin of {margin:g} s"] if longest > lock + margin else []
    )
    return check(
        "waited",
        wrong,
        f"{longest * 1000:.0f} ms at most in {turns} updates, {a_second:.0f} a second of one row",
        seen=turns > 0,
    )


def paced(a_second: float, wanted: float) -> Check:
    """Check the update rate. A client that makes up for delays is within 10% of it, unless the machine is too slow."""
    wrong = [f"only {a_second:.0f} updates a second of the row, not {wanted:.0f}"] if a_second < 0.9 * wanted else []
    return check("paced", wrong, f"{a_second:.0f} updates a second of one row")


def in_flight(again: int, wanted: int) -> Check:
    """Check how many rows were rechecked in all runs."""
    wrong = [f"only {again} rows were rechecked, not {wanted}"] if again < wanted else []
    return check("in_flight", wrong, f"{again} rows were rechecked")


def wrote(turns: Mapping[str, int], errors: Sequence[str], clients: Collection[str]) -> Check:
    wrong = [*errors, *(f"{name} wrote nothing" for name in clients if not turns.get(name))]
    return check("wrote", _few(wrong), f"{sum(turns.values())} iterations of {len(turns)} clients", seen=bool(clients))


def restored(report: Mapping[str, Any]) -> Check:
    """Check a run made after all differences were undone, with no writes in progress."""
    wrong = [] if report["verdict"] == PASS else [f"the whole run: {report['verdict']}"]
    wrong += [
        f"{each.get('table', 'server')} on {each['replica']}: {each['verdict']} ({each['why']})"
        for each in (*report["servers"], *report["tables"])
        if each["verdict"] != PASS
    ]
    rows = report["counts"]["rows"]
    summary = f"{report['counts']['tables']} tables, {rows} rows, on {', '.join(report['replicas'])}"
    return check("restored", _few(wrong), summary, seen=rows > 0)


def text(each: Identity) -> str:
    return " ".join(part for part in each if part).replace(f"{SCHEMA}.", "")


def _few(wrong: Sequence[str]) -> list[str]:
    more = [f"and {len(wrong) - _SHOWN} more"] if len(wrong) > _SHOWN else []
    return [*wrong[:_SHOWN], *more]
