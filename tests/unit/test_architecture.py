# SPDX-License-Identifier: GPL-3.0-or-later
"""Arrows go one way, deciders are pure, and nothing waits or swallows errors where nobody looks.

Everything is read from the source, nothing is imported. The rules are those of docs/architecture.md; ``findings`` is
run on small bad trees as well, to show that each rule can fail.
"""

from __future__ import annotations

import ast
import functools
import re
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

CHECKOUT = Path(__file__).resolve().parents[2]
COLLECTION = "ansible_collections.lossless.mysql_ha."
GLUE = "ansible"
# Plugins that run on the controller, inside Ansible itself.
CONTROLLER = ("plugins/lookup/", "plugins/action/", "plugins/filter/", "plugins/plugin_utils/")
GROUND = frozenset({"gtid", "errors", "refusal", "coerce", "units", "service_log"})

_READING = frozenset({"ground", "server", "topology"})
_SERVICE = frozenset({"config_file", "durable_file", "fault_points", "service_runner"})
_SEMI_SYNC = _READING | {"binlog", "clone", "replication"}
_REPORTING = frozenset({"prometheus", "html_frame", "html_style"})

# Which rooms a room may use besides itself. A room that is not here is a finding: decide where it belongs.
ROOMS: dict[str, frozenset[str]] = {
    "ground": frozenset(),
    "config_file": frozenset({"ground"}),
    "durable_file": frozenset(),
    "fault_points": frozenset(),
    "journal": frozenset({"ground", "durable_file"}),
    "http_service": frozenset({"ground"}),
    "prometheus": frozenset(),
    "service_runner": frozenset({"ground"}),
    "atomic_json": frozenset(),
    "hook_environment": frozenset(),
    "html_style": frozenset(),
    "html_frame": frozenset({"html_style"}),
    "server": frozenset({"ground"}),
    "topology": frozenset({"ground", "server"}),
    "binlog": frozenset({"ground"}),
    "rows": frozenset({"ground", "server"}),
    "clone": _READING,
    "replication": _READING | {"binlog", "clone"},
    "failover": _SEMI_SYNC | {"durable_file", "fault_points", "journal"},
    "rejoin": _SEMI_SYNC | _SERVICE | {"rows"},
    "keeper": _READING
    | {"config_file", "http_service", "prometheus", "service_runner", "atomic_json", "hook_environment"},
    "consistency": _SEMI_SYNC | _REPORTING | {"rows", "config_file", "durable_file", "service_runner"},
    # Who calls it has the copy compared: a backup that vouches for itself proves nothing.
    "backup": _SEMI_SYNC | _SERVICE | {"rows", "http_service", "atomic_json"},
    "restore": _SEMI_SYNC | _REPORTING | _SERVICE | {"rows", "http_service", "backup", "consistency", "atomic_json"},
    "verification": _SEMI_SYNC
    | _REPORTING
    | _SERVICE
    | {"rows", "http_service", "backup", "restore", "consistency", "atomic_json"},
    # InnoDB Cluster. It and the rooms of semi-sync do not know each other; the manager knows both.
    "group": _READING | {"clone", "journal"} | _SERVICE,
    "router": frozenset({"ground", "server"}) | _SERVICE,
    "manager": _SEMI_SYNC
    | _REPORTING
    | _SERVICE
    | {"http_service", "journal", "failover", "group", "hook_environment"},
}
DECIDERS = frozenset(
    {"plan", "policy", "verdict", "election", "lease", "fence_plan", "lease_quorum", "durability", "proof", "diagnose"}
)
"""Files of these names say that they are pure, and so are checked."""

# What is used of these is pure in itself and lives in a file that is not.
PURE_BUT_FOR = {
    ("rejoin/plan.py", "binlog/tail.py"): "Tail",
    ("rejoin/plan.py", "binlog/transactions.py"): "Transaction",
    ("backup/offsite/download_plan.py", "backup/repository.py"): "FULL, STREAM",
    ("rows/lookup.py", "server/session.py"): "identifier",
    ("consistency/repair.py", "server/session.py"): "identifier",
    ("consistency/recent/time_column.py", "server/session.py"): "identifier",
    ("rejoin/compare_plan.py", "binlog/rows_json.py"): "value_of",
    ("binlog/statement_scope.py", "binlog/events.py"): "Query",
    ("replication/situation.py", "server/accounts.py"): "replication_user",
    ("group/metadata_model.py", "server/accounts.py"): "METADATA",
    ("binlog/events.py", "uuid"): "UUID",
    ("manager/failover_dry_run.py", "manager/config.py"): "ClusterConfig",
    ("manager/failover_dry_run.py", "manager/recover.py"): "Cause, request_for",
    ("manager/status.py", "manager/config.py"): "ClusterConfig",
    ("manager/status.py", "manager/full_check.py"): "FullCheck",
    ("manager/status.py", "manager/view.py"): "View",
}
# The clock, chance, the network, files and other processes: for a decider they are arguments.
IMPURE_MODULES = frozenset(
    {
        "time",
        "datetime",
        "socket",
        "select",
        "ssl",
        "random",
        "secrets",
        "uuid",
        "os",
        "io",
        "pathlib",
        "shutil",
        "tempfile",
        "threading",
        "multiprocessing",
        "subprocess",
        "signal",
        "asyncio",
        "concurrent",
        "urllib",
        "http",
        "fcntl",
        "logging",
    }
)
IMPURE_CALLS = frozenset({"open", "print", "input", "exec", "eval"})

# Where waiting is the work: (file, function): why.
MAY_SLEEP = {
    ("roles/drill/files/manager_client.py", "wait_for"): "a manager that acts in its own time",
    ("roles/haproxy/files/control.py", "verify"): "HAProxy's next health check",
    ("plugins/module_utils/keeper/health_service.py", "main"): "the interval of systemd's watchdog",
    ("plugins/module_utils/backup/stream/control.py", "start"): "a service that connects",
    ("plugins/module_utils/backup/repository.py", "_acquire_lock"): "another process that writes there",
    ("plugins/module_utils/backup/full/service.py", "take"): "handed in, so that tests do not wait",
    ("plugins/module_utils/failover/effects.py", "wait"): "the window in which silence is evidence",
    ("plugins/module_utils/failover/effects.py", "connected"): "receivers that connect",
    ("plugins/module_utils/journal.py", "_lock"): "another run that ends",
    ("plugins/module_utils/server/local.py", "_connect"): "a server that starts",
    ("plugins/module_utils/server/local.py", "resume"): "a server whose replication comes back",
    ("plugins/module_utils/server/stop_guard.py", "guard"): "handed in, so that tests do not wait",
    ("plugins/module_utils/rejoin/peers.py", "ask"): "handed in, so that tests do not wait",
    ("plugins/module_utils/rejoin/disk_space.py", "wait"): "handed in, so that tests do not wait",
    ("plugins/module_utils/rejoin/reopen.py", "__init__"): "handed in, so that tests do not wait",
    ("plugins/module_utils/rejoin/compare.py", "compare"): "a row in flight on the primary that comes to rest",
    ("plugins/module_utils/consistency/recheck.py", "__init__"): "handed in, so that tests do not wait",
    ("plugins/module_utils/consistency/chunk_compare.py", "__init__"): "handed in, so that tests do not wait",
    ("plugins/module_utils/consistency/keyless_compare.py", "__init__"): "handed in, so that tests do not wait",
    ("plugins/module_utils/consistency/throttle.py", "__init__"): "handed in, so that tests do not wait",
    ("plugins/module_utils/consistency/run.py", "run"): "handed in, so that tests do not wait",
    ("plugins/module_utils/consistency/snapshot.py", "at_one_gtid"): "handed in, so that tests do not wait",
    ("plugins/module_utils/consistency/recent/by_time.py", "__init__"): "handed in, so that tests do not wait",
    ("plugins/module_utils/consistency/recent/by_binlog.py", "__init__"): "handed in, so that tests do not wait",
    ("plugins/module_utils/consistency/recent/activity.py", "activity"): "handed in, so that tests do not wait",
    (
        "plugins/module_utils/clone/copy.py",
        "follow",
    ): "a copy that is at work, and a server that starts again after it",
    ("plugins/module_utils/backup/background.py", "follow_in_background"): "a backup that another process takes",
    ("plugins/module_utils/backup/background.py", "kill_running"): "a process that was killed",
    ("plugins/module_utils/backup/full/logical.py", "pause"): "no more bytes a second than are allowed",
    ("plugins/module_utils/backup/full/tool_process.py", "suspend"): "likewise",
    ("plugins/module_utils/backup/full/snapshot.py", "open_together"): "handed in, so that tests do not wait",
    ("plugins/module_utils/restore/wait_for_archiver.py", "read"): "until the stream has compressed a file",
    ("plugins/module_utils/restore/instance.py", "start"): "a server that starts",
    ("plugins/module_utils/restore/instance.py", "stop"): "a server that ends",
    ("plugins/module_utils/restore/table/replica_throttle.py", "__init__"): "handed in, so that tests do not wait",
    ("plugins/module_utils/restore/table/merge.py", "__init__"): "handed in, so that tests do not wait",
    ("plugins/module_utils/replication/repoint.py", "_wait"): "threads of a replica start and stop by themselves",
    ("plugins/module_utils/replication/repoint.py", "wait_executed"): "an applier that works",
    ("plugins/module_utils/replication/effects.py", "wait"): "a replica that receives",
    ("plugins/module_utils/replication/effects.py", "_until"): "a connection that comes up",
    ("plugins/module_utils/replication/semi_sync.py", "_until_active"): "semi-sync that becomes active",
    ("plugins/module_utils/server/local.py", "online"): "a member that joins its group",
    ("plugins/module_utils/group/effects.py", "_until"): "a group that elects, a member that recovers",
    ("plugins/module_utils/group/effects.py", "_wait"): "a group that expels a member",
    ("plugins/module_utils/group/effects.py", "_change"): "a member that starts or stops by itself",
    ("plugins/module_utils/group/service.py", "main"): "the other members, after a power cut",
    ("roles/drill/files/fault.py", "until"): "a process that stops",
}
# Where every error is caught: (file, function): why.
MAY_CATCH_ALL = {
    ("plugins/module_utils/server/pool.py", "_run_into_future"): "handed on to whoever asks for the thread's result",
}
# What a module imports besides its glue and the rooms: (file, module): why.
MODULE_EXTRAS = {
    ("plugins/modules/mysql_binlog_archive.py", "socket"): "says on which host it ran",
    ("plugins/modules/mysql_binlog_archive.py", "time"): "says when it ran",
    ("plugins/modules/mysql_consistency.py", "time"): "says when it ran",
    ("plugins/modules/mysql_rejoin.py", "socket"): "says on which host it ran",
    ("plugins/modules/mysql_rejoin.py", "time"): "says when it ran",
}
MODULE_STDLIB = frozenset({"__future__", "typing", "dataclasses"})


@functools.lru_cache(maxsize=500)
def _parsed(path: Path, _changed: int) -> ast.Module:
    return ast.parse(path.read_text(encoding="utf-8"))


class Source:
    """One Python file, and what it imports."""

    def __init__(self, root: Path, path: Path) -> None:
        self.root = root
        self.path = path
        self.name = path.relative_to(root).as_posix()
        self.tree = _parsed(path, path.stat().st_mtime_ns)
        self.utils = root / "plugins" / "module_utils"

    @property
    def inside(self) -> str:
        """The path below module_utils, or the empty text."""
        return self.path.relative_to(self.utils).as_posix() if self.utils in self.path.parents else ""

    def imports(self) -> Iterator[str]:
        """Absolute names of modules; those of our own rooms as ``@server/session.py``."""
        for node in ast.walk(self.tree):
            if isinstance(node, ast.Import):
                for alias in node.names:
                    yield self._own(alias.name, "") or alias.name
            elif isinstance(node, ast.ImportFrom):
                for alias in node.names:
                    yield self._target(node, alias.name)

    def absolute(self) -> Iterator[str]:
        """The modules that are named in full, as they are written."""
        for node in ast.walk(self.tree):
            if isinstance(node, ast.Import):
                yield from (alias.name for alias in node.names)
            elif isinstance(node, ast.ImportFrom) and not node.level:
                yield node.module or ""

    def _target(self, node: ast.ImportFrom, name: str) -> str:
        if not node.level:
            return self._own(node.module or "", name) or (node.module or "")
        base = self.path.parent
        for _level in range(node.level - 1):
            base = base.parent
        if self.utils != base and self.utils not in base.parents:
            return f"@outside/{node.module or name}"
        return self._file(base.joinpath(*(node.module or "").split(".")) if node.module else base, name)

    def _own(self, module: str, name: str) -> str:
        prefix = f"{COLLECTION}plugins.module_utils"
        if module != prefix and not module.startswith(f"{prefix}."):
            return ""
        return self._file(self.utils.joinpath(*module[len(prefix) :].strip(".").split(".")), name)

    def _file(self, place: Path, name: str) -> str:
        """The file that ``from place import name`` reads."""
        for candidate in (
            place / f"{name}.py",
            place / name / "__init__.py",
            place.with_suffix(".py"),
            place / "__init__.py",
        ):
            if candidate.is_file() and (name or candidate.name != ".py"):
                return f"@{candidate.relative_to(self.utils).as_posix()}"
        return f"@missing/{place.name}.{name}"

    def functions(self) -> Iterator[tuple[str, ast.AST]]:
        """Every node with the name of the function it stands in."""

        def walk(node: ast.AST, function: str) -> Iterator[tuple[str, ast.AST]]:
            for child in ast.iter_child_nodes(node):
                inner = child.name if isinstance(child, (ast.FunctionDef, ast.AsyncFunctionDef)) else function
                yield inner, child
                yield from walk(child, inner)

        return walk(self.tree, "")


def sources(root: Path, *folders: str) -> list[Source]:
    return [
        Source(root, path)
        for folder in folders
        for path in sorted((root / folder).rglob("*.py"))
        if "__pycache__" not in path.parts
    ]


def says_pure(source: Source) -> bool:
    """Whether its own first words promise it."""
    return bool(re.search(r"\bPure[.:;]", ast.get_docstring(source.tree) or ""))


def room_of(inside: str) -> str:
    """``server/session.py`` is in server, ``gtid.py`` is on the ground."""
    first, slash, _rest = inside.partition("/")
    if slash:
        return first
    stem = first.removesuffix(".py")
    return "ground" if stem in GROUND or stem == "__init__" else stem


# --- the rules: each yields sentences --------------------------------------------------------------------------------
def wrong_arrows(root: Path) -> Iterator[str]:
    """Between the rooms of module_utils."""
    for source in sources(root, "plugins/module_utils"):
        room = room_of(source.inside)
        if room == GLUE:
            continue
        if room not in ROOMS:
            yield f"{source.name}: the room {room!r} is not in ROOMS"
            continue
        for target in source.absolute():
            if target.startswith("ansible_collections"):
                yield f"{source.name} imports {target}: rooms import each other relatively"
        for target in source.imports():
            if not target.startswith("@"):
                continue
            other = room_of(target[1:])
            if target.startswith(("@missing/", "@outside/")):
                yield f"{source.name} imports {target[1:]}, which is not there"
            elif other != room and other not in ROOMS[room]:
                yield f"{source.name} imports {target[1:]}: {room} may not use {other}"


def strangers(root: Path) -> Iterator[str]:
    """ansible, pymysql, the lab, the tests, and imports that nobody can read."""
    for source in sources(root, "plugins"):
        for target in source.imports():
            top = target.split(".")[0]
            if top == "ansible" and source.inside != f"{GLUE}.py" and not source.name.startswith(CONTROLLER):
                yield f"{source.name} imports ansible: only module_utils/{GLUE}.py does, and plugins of the controller"
            if top == "pymysql" and source.inside != "server/session.py":
                yield f"{source.name} imports pymysql: only server/session.py does"
            if top in ("lab", "tests") or target.startswith((f"{COLLECTION}lab", f"{COLLECTION}tests")):
                yield f"{source.name} imports {target}: the collection ships without it"
            if top == "importlib":
                yield f"{source.name} imports importlib: an import has to be seen in the source"
        for _function, node in source.functions():
            if isinstance(node, ast.Name) and node.id == "__import__":
                yield f"{source.name} calls __import__: an import has to be seen in the source"


def busy_modules(root: Path) -> Iterator[str]:
    """A module is documentation, arguments and one call."""
    for source in sources(root, "plugins/modules"):
        for target in source.imports():
            ours = target.startswith("@") and not target.startswith(("@missing/", "@outside/"))
            if not (ours or target in MODULE_STDLIB or (source.name, target) in MODULE_EXTRAS):
                yield f"{source.name} imports {target}: a module imports module_utils.{GLUE} and rooms"
        for _function, node in source.functions():
            if isinstance(node, (ast.While, ast.AsyncFor)):
                yield f"{source.name}:{node.lineno} loops: that is work of a room"


def impure(root: Path) -> Iterator[str]:
    """Deciders take the clock, chance and the network as arguments."""
    every = sources(root, "plugins/module_utils")
    pure = {source.inside for source in every if says_pure(source)}
    for source in every:
        if source.inside not in pure:
            continue
        for target in source.imports():
            top = target.split(".")[0]
            if target.startswith("@"):
                package = target.endswith("/__init__.py") or target == "@__init__.py"
                if target[1:] not in pure and not package and (source.inside, target[1:]) not in PURE_BUT_FOR:
                    yield f"{source.name} is pure and imports {target[1:]}, which is not"
            elif (source.inside, target) in PURE_BUT_FOR:
                continue
            elif top in IMPURE_MODULES or top not in sys.stdlib_module_names:
                yield f"{source.name} is pure and imports {target}"
        for _function, node in source.functions():
            if isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id in IMPURE_CALLS:
                yield f"{source.name}:{node.lineno} is pure and calls {node.func.id}"


def _all_errors(node: ast.expr | None) -> bool:
    """Whether an except clause, or suppress(), names every error."""
    if node is None:
        return True
    if isinstance(node, ast.Tuple):
        return any(_all_errors(element) for element in node.elts)
    name = node.attr if isinstance(node, ast.Attribute) else node.id if isinstance(node, ast.Name) else ""
    return name in ("Exception", "BaseException")


def _called(node: ast.AST) -> str:
    if not isinstance(node, ast.Call):
        return ""
    return node.func.attr if isinstance(node.func, ast.Attribute) else getattr(node.func, "id", "")


def swallowed_errors(root: Path) -> Iterator[str]:
    for source in sources(root, "plugins", "roles"):
        for function, node in source.functions():
            if (source.name, function) in MAY_CATCH_ALL:
                continue
            if isinstance(node, ast.ExceptHandler) and _all_errors(node.type):
                yield f"{source.name}:{node.lineno} catches every error in {function or 'the file'}"
            if _called(node) == "suppress" and any(_all_errors(a) for a in node.args):  # type: ignore[attr-defined]
                yield f"{source.name}:{node.lineno} suppresses every error in {function or 'the file'}"  # type: ignore[attr-defined]


def sleeps(root: Path) -> Iterator[str]:
    """Waiting by the clock, instead of for what is waited for. A reference counts: it will be called."""
    for source in sources(root, "plugins", "roles"):
        for function, node in source.functions():
            slept = isinstance(node, ast.Attribute) and node.attr == "sleep" and getattr(node.value, "id", "") == "time"
            taken = (
                isinstance(node, ast.ImportFrom) and node.module == "time" and "sleep" in {a.name for a in node.names}
            )
            if (slept or taken) and (source.name, function) not in MAY_SLEEP:
                yield f"{source.name}:{node.lineno} sleeps in {function or 'the file'}"  # type: ignore[attr-defined]


def drills_that_know_the_collection(root: Path) -> Iterator[str]:
    """What judges a failover shares no code with it."""
    for source in sources(root, "roles/drill"):
        for target in source.imports():
            if target.startswith(("@", "ansible")):
                yield f"{source.name} imports {target}: a drill shares no code with what it judges"


def circles_around_the_lab(root: Path) -> Iterator[str]:
    """Each of these folders may use those before it."""
    order = ("lab", "harness", "drills", "benchmarks")
    for number, folder in enumerate(order):
        for source in sources(root, folder):
            for target in source.imports():
                if target.split(".")[0] in order[number + 1 :]:
                    yield f"{source.name} imports {target}: {folder} may not use what rests on it"


RULES: tuple[Callable[[Path], Iterator[str]], ...] = (
    wrong_arrows,
    strangers,
    busy_modules,
    impure,
    swallowed_errors,
    sleeps,
    drills_that_know_the_collection,
    circles_around_the_lab,
)


def findings(root: Path) -> list[str]:
    return [sentence for rule in RULES for sentence in rule(root)]


# --- this checkout ---------------------------------------------------------------------------------------------------
@pytest.mark.parametrize("rule", RULES, ids=lambda rule: rule.__name__)
def test_the_collection(rule: Callable[[Path], Iterator[str]]) -> None:
    assert list(rule(CHECKOUT)) == []


def test_a_group_rests_on_topology_only_through_the_copying_of_a_server() -> None:
    used = {
        name for path in CHECKOUT.glob("plugins/module_utils/group/*.py") for name in Source(CHECKOUT, path).imports()
    }
    assert {name for name in used if name.startswith(("@topology", "@clone"))} == {"@clone/copy.py"}


def test_the_order_of_the_rooms_has_no_circle() -> None:
    for room, allowed in ROOMS.items():
        for other in allowed:
            assert room not in ROOMS[other], f"{room} and {other}"
            assert ROOMS[other] <= allowed, f"{room} may use {other}, so it may use what that rests on"


def test_the_page_says_the_same() -> None:
    """The last column of docs/architecture.md is made from ROOMS: ``python tests/unit/test_architecture.py``."""
    page = (CHECKOUT / "docs" / "architecture.md").read_text(encoding="utf-8")
    assert with_uses(page) == page
    rooms = {room for room in ROOMS if (CHECKOUT / "plugins" / "module_utils" / room).is_dir()}
    assert rooms == set(re.findall(r"^\| `(\w+)/` \|", page, re.MULTILINE)) & set(ROOMS)


def with_uses(page: str) -> str:
    """The page with what each room may use; the ground, which all may use, is not said."""

    there = {path.stem for path in (CHECKOUT / "plugins" / "module_utils").iterdir()}

    def row(match: re.Match[str]) -> str:
        name, holds = match.groups()
        if name not in ROOMS:
            return match.group()
        uses = [room for room in ROOMS if room in ROOMS[name] - {"ground"} and room in there]
        return f"| `{name}/` | {holds} | {', '.join(uses)} |"

    return re.sub(r"^\| `(\w+)/` \| (.*) \| ?.*\|$", row, page, flags=re.MULTILINE)


def test_deciders_say_that_they_are_pure() -> None:
    silent = [
        source.name
        for source in sources(CHECKOUT, "plugins/module_utils")
        if source.path.stem in DECIDERS and not says_pure(source)
    ]
    assert silent == []


def test_no_exception_is_left_over() -> None:
    """An exception that nothing needs any more would allow the next mistake."""
    used: set[tuple[str, str]] = set()
    for source in sources(CHECKOUT, "plugins", "roles"):
        for function, node in source.functions():
            if isinstance(node, ast.Attribute) and node.attr == "sleep":
                used.add((source.name, function))
            if isinstance(node, ast.ExceptHandler) and _all_errors(node.type):
                used.add((source.name, function))
        used |= {(source.name, target) for target in source.imports()}
        used |= {(source.inside, target.removeprefix("@")) for target in source.imports()}
    exceptions = {*MAY_SLEEP, *MAY_CATCH_ALL, *MODULE_EXTRAS, *PURE_BUT_FOR}
    left_over = exceptions - used
    assert {
        (name, what) for name, what in left_over if (CHECKOUT / name).exists() or (name, what) in PURE_BUT_FOR
    } == set()


def test_what_a_pure_file_takes_from_one_that_is_not_is_what_was_looked_at() -> None:
    for (pure, other), names in PURE_BUT_FOR.items():
        source = Source(CHECKOUT, CHECKOUT / "plugins" / "module_utils" / pure)
        modules = {other.removesuffix(".py").replace("/", "."), Path(other).stem}
        taken = {
            alias.name
            for node in ast.walk(source.tree)
            if isinstance(node, ast.ImportFrom) and node.module in modules
            for alias in node.names
        }
        assert taken == set(names.split(", ")), f"{pure} takes {taken} from {other}"


# --- the checker can fail --------------------------------------------------------------------------------------------
GOOD = {
    "plugins/module_utils/__init__.py": "",
    "plugins/module_utils/errors.py": '"""Pure."""\nclass HaError(Exception): ...',
    "plugins/module_utils/gtid.py": '"""Pure."""\nimport re\nfrom .errors import HaError',
    "plugins/module_utils/ansible.py": "from ansible.module_utils import basic\nfrom .errors import HaError",
    "plugins/module_utils/server/__init__.py": "",
    "plugins/module_utils/server/state.py": '"""Pure."""\nimport dataclasses\nfrom ..gtid import GtidSet',
    "plugins/module_utils/server/session.py": "import pymysql\nfrom ..errors import HaError\nfrom . import state",
    "plugins/module_utils/topology/__init__.py": "",
    "plugins/module_utils/topology/diagnose.py": '"""Pure."""\n'
    "from ..server.state import x\nfrom ..server import state",
    "plugins/module_utils/failover/__init__.py": "",
    "plugins/module_utils/failover/plan.py": '"""Pure."""\n'
    "from ..topology import diagnose\nfrom ..topology.diagnose import y",
    "plugins/modules/mysql_x.py": (
        f"from {COLLECTION}plugins.module_utils import ansible as glue\n"
        f"from {COLLECTION}plugins.module_utils.failover.plan import z\n"
    ),
    "roles/drill/files/writer.py": "import time\nimport pymysql",
    "lab/hosts.py": "",
}


def tree(place: Path, **changes: str) -> Path:
    for name, text in {**GOOD, **changes}.items():
        path = place / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
    return place


def test_a_good_tree_has_no_findings(tmp_path: Path) -> None:
    assert findings(tree(tmp_path)) == []


SERVER = "plugins/module_utils/server/session.py"
PURE = '"""Pure."""\n'
STATE = "plugins/module_utils/server/state.py"
PLAN = "plugins/module_utils/failover/plan.py"
MODULE = "plugins/modules/mysql_x.py"
BAD = [
    # arrows
    (STATE, "from ..topology.diagnose import x", "server may not use topology"),
    (STATE, "from ..topology import diagnose", "server may not use topology"),
    (STATE, "def f():\n    from ..failover import plan", "server may not use failover"),
    (STATE, "if TYPE_CHECKING:\n    from ..failover.plan import x", "server may not use failover"),
    ("plugins/module_utils/gtid.py", "from .server import state", "ground may not use server"),
    ("plugins/module_utils/errors.py", "from . import ansible", "ground may not use ansible"),
    (SERVER, "from ..ansible import run", "server may not use ansible"),
    ("plugins/module_utils/keeper/loop.py", "from ..failover.plan import x", "keeper may not use failover"),
    ("plugins/module_utils/attic/x.py", "", "the room 'attic' is not in ROOMS"),
    (SERVER, f"from {COLLECTION}plugins.module_utils.server.state import x", "import each other relatively"),
    (SERVER, "from .nowhere import x", "which is not there"),
    (SERVER, "from ....lab import x", "which is not there"),
    # strangers
    (SERVER, "from ansible.module_utils.basic import AnsibleModule", "imports ansible"),
    (SERVER, "import ansible.constants", "imports ansible"),
    (MODULE, "from ansible.module_utils.basic import AnsibleModule", "imports ansible"),
    (STATE, "import pymysql", "only server/session.py"),
    (STATE, "from pymysql.cursors import DictCursor", "only server/session.py"),
    (SERVER, "from lab.hosts import x", "ships without it"),
    (SERVER, "import tests.unit.samples", "ships without it"),
    (SERVER, f"from {COLLECTION}tests.unit import samples", "ships without it"),
    (SERVER, "import importlib\nimportlib.import_module('lab')", "has to be seen"),
    (SERVER, "__import__('lab')", "has to be seen"),
    # modules
    (MODULE, "import time", "imports time"),
    (MODULE, "import pymysql", "only server/session.py"),
    (MODULE, "def f():\n    while True:\n        pass", "loops"),
    # purity
    *(
        (PLAN, f"import {name}", f"is pure and imports {name}")
        for name in ("time", "socket", "random", "os", "threading")
    ),
    (PLAN, "from os import path", "is pure and imports os"),
    (PLAN, "import os.path", "is pure and imports os.path"),
    (PLAN, "from datetime import datetime", "is pure and imports datetime"),
    (PLAN, "import yaml", "is pure and imports yaml"),
    (PLAN, "from ..server.session import Session", "is pure and imports server/session.py, which is not"),
    (PLAN, "from ..server import session", "is pure and imports server/session.py, which is not"),
    (PLAN, "x = open('/etc/passwd')", "is pure and calls open"),
    # errors and sleeps
    (SERVER, "try:\n    x\nexcept:\n    pass", "catches every error"),
    (SERVER, "try:\n    x\nexcept Exception:\n    pass", "catches every error"),
    (SERVER, "try:\n    x\nexcept BaseException as e:\n    pass", "catches every error"),
    (SERVER, "try:\n    x\nexcept (OSError, Exception):\n    pass", "catches every error"),
    (SERVER, "try:\n    x\nexcept builtins.Exception:\n    pass", "catches every error"),
    ("roles/server/files/x.py", "try:\n    x\nexcept Exception:\n    pass", "catches every error"),
    (SERVER, "with contextlib.suppress(Exception):\n    x", "suppresses every error"),
    (SERVER, "with suppress(OSError, BaseException):\n    x", "suppresses every error"),
    (SERVER, "def f():\n    time.sleep(1)", "sleeps in f"),
    (SERVER, "from time import sleep", "sleeps in the file"),
    (SERVER, "def f(wait=time.sleep): ...", "sleeps in f"),
    ("roles/drill/files/writer.py", "import time\ntime.sleep(1)", "sleeps in the file"),
    # around the lab
    ("lab/hosts.py", "from harness.cluster import Cluster", "lab may not use"),
    ("harness/cluster.py", "def f():\n    import drills.judge", "harness may not use"),
    ("drills/run.py", "from benchmarks import figures", "drills may not use"),
    # drills
    ("roles/drill/files/writer.py", f"from {COLLECTION}plugins.module_utils.gtid import GtidSet", "shares no code"),
    ("roles/drill/files/writer.py", f"import {COLLECTION}plugins.module_utils.gtid", "shares no code"),
]


@pytest.mark.parametrize(("name", "text", "finding"), BAD, ids=[f"{Path(b[0]).name}: {b[1][:40]}" for b in BAD])
def test_a_bad_tree_is_found_out(tmp_path: Path, name: str, text: str, finding: str) -> None:
    found = findings(tree(tmp_path, **{name: PURE + text if name == PLAN else text}))
    assert any(finding in sentence and name in sentence for sentence in found), found


def test_what_is_allowed_somewhere_is_not_allowed_elsewhere(tmp_path: Path) -> None:
    """The exceptions hold for one function of one file."""
    bad = "import time\ndef other():\n    time.sleep(1)\ndef wait():\n    time.sleep(1)"
    found = findings(tree(tmp_path, **{"plugins/module_utils/failover/effects.py": bad}))
    assert found == ["plugins/module_utils/failover/effects.py:3 sleeps in other"]


if __name__ == "__main__":
    _PAGE = CHECKOUT / "docs" / "architecture.md"
    _PAGE.write_text(with_uses(_PAGE.read_text(encoding="utf-8")), encoding="utf-8")
