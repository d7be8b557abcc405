"""The lab configuration, read from LAB_* environment variables."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path

from lab import layouts, reference
from lab.errors import LabError

CHECKOUT = Path(__file__).resolve().parent.parent
MAX_DB_HOSTS = 9
ALL_HOSTS = ("control1", "app1", *(f"db{number}" for number in range(1, MAX_DB_HOSTS + 1)))
"""Every host that a lab can grow to."""
OPTIONAL_HOSTS = ("control2", "control3", "app2", "app3")
"""Further manager and application hosts. A routed lab has those that LAB_ZONES names."""
DEDICATED_HOSTS = ("witness1", "proxy1", "backup1")
"""The companion ``production`` has these instead of an application host."""
SERIES_DIRECTORIES = {series: CHECKOUT / "build" / f"mysql-{series}" for series in ("8.0", "8.4")}
"""The MySQL series that the lab installs by itself."""
PRODUCTION_COMPANION = "production"
_PRODUCTION_DEFAULTS = {**reference.VARIABLES, "LAB_DB_HOSTS": "2", "LAB_UNTIDY": "no"}
POWER_COMPANION = "power"
RELEASED_COMPANION = "released"
COMPANIONS = ("routed", "replicas", RELEASED_COMPANION, *layouts.DEFAULTS, POWER_COMPANION, PRODUCTION_COMPANION)
"""Additional labs that drills start next to the main one (LAB_COMPANION). They are removed with it."""


@dataclass(frozen=True)
class Place:
    """The location of a host."""

    zone: str
    city: str


@dataclass(frozen=True)
class Config:
    """The requested lab configuration."""

    name: str
    checkout: Path
    state: Path
    db_hosts: int
    base_image: str
    suite: str
    control_suite: str
    mirror: str
    subnet: str
    zones: Mapping[str, Place]
    disk: str
    disk_size: str
    mysql_command: str
    mysqld: Path | None
    next_mysqld: Path | None
    mydumper: Path | None
    untidy: bool
    seed: int
    routed: bool = False
    haproxy: bool = False
    binlog_encryption: bool = False
    acknowledgement: str = ""
    distance: str = ""
    named_layout: layouts.Layout | None = None
    journaled: bool = False
    dedicated: bool = False
    owner: Path | None = None
    """The checkout that created the lab, if it is another one."""

    @property
    def path_hash(self) -> str:
        """A hash that distinguishes this checkout's Docker objects from those of other clones."""
        return path_hash(self.owner or self.checkout)

    @property
    def packages_mysql(self) -> bool:
        """Whether the hosts' Debian suite has MySQL packages. The stable releases have only MariaDB."""
        return self.suite in ("sid", "unstable")

    @property
    def has_drill_tools(self) -> bool:
        """Whether the hosts have the reference suite, with the programs that drills need and sid's image has."""
        return self.suite == reference.SUITE and not self.dedicated

    @property
    def reference_marker(self) -> Path:
        return self.state / reference.REFERENCE

    @property
    def tidy_marker(self) -> Path:
        """Exists if the hosts were created with LAB_UNTIDY=no. Their names in the inventory must not change later."""
        return self.state / "tidy"

    @property
    def db_names(self) -> list[str]:
        return [f"db{number}" for number in range(1, self.db_hosts + 1)]

    @property
    def host_names(self) -> list[str]:
        if self.dedicated:
            return [*self.db_names, "control1", *DEDICATED_HOSTS]
        return [*self.db_names, "control1", "app1", *(host for host in OPTIONAL_HOSTS if host in self.zones)]

    @property
    def ssh_key(self) -> Path:
        return self.state / "ssh" / "id_ed25519"

    @property
    def inventory(self) -> Path:
        return self.state / "inventory" / "hosts.yml"

    def container(self, host: str) -> str:
        return f"{self.name}-{host}"

    def place(self, host: str) -> Place:
        """Return the zone and city of a host. The default is zone a, b, c ... or control or app, in city one."""
        zone = chr(ord("a") + int(host.removeprefix("db")) - 1) if host.startswith("db") else host.rstrip("1")
        return self.zones.get(host, Place(zone=zone, city="one"))

    @property
    def layout(self) -> dict[str, str]:
        """The zone of every possible host of a routed lab."""
        return {host: self.place(host).zone for host in (*ALL_HOSTS, *self.host_names)}

    def companion(self, kind: str) -> Config:
        """Return the configuration of this lab's companion of the given kind."""
        state = self.state.with_name(f"{self.state.name}.{kind}")
        power, dedicated = kind == POWER_COMPANION, kind == PRODUCTION_COMPANION
        name, routed = f"{self.name}-{kind}", not (power or dedicated)
        return replace(self, name=name, state=state, routed=routed, journaled=power, dedicated=dedicated)

    def with_companions(self) -> list[Config]:
        return [*(self.companion(kind) for kind in COMPANIONS), self]

    def laid_out(self, layout: layouts.Layout) -> Config:
        """Return this configuration with the hosts and places of a named layout."""
        zones = {host: Place(zone, layout.cities[zone]) for zone, hosts in layout.zones.items() for host in hosts}
        return replace(self, db_hosts=sum(host.startswith("db") for host in zones), zones=zones, named_layout=layout)


def path_hash(checkout: Path) -> str:
    return hashlib.sha256(str(checkout).encode()).hexdigest()[:8]


def parse_zones(text: str) -> dict[str, Place]:
    """Parse ``db1=a/one,db2=b/two``; the city is optional."""
    zones: dict[str, Place] = {}
    for item in filter(None, (part.strip() for part in text.split(","))):
        host, equals, place = item.partition("=")
        zone, _slash, city = place.partition("/")
        if not equals or not zone or not (host.startswith("db") or host in (*ALL_HOSTS, *OPTIONAL_HOSTS)):
            raise LabError(f"LAB_ZONES: cannot parse '{item}'; use the form db1=a/one,db2=b/one")
        zones[host] = Place(zone=zone, city=city or "one")
    return zones


def _check_places(config: Config) -> None:
    """Reject what needs routed zones in a lab without them, and hosts that would get the same address."""
    placed = [host for host in config.zones if not host.startswith("db")]
    if placed and not config.routed:
        raise LabError(f"LAB_ZONES: only a routed lab can place {placed[0]}; set LAB_ROUTED=yes")
    if config.distance and not config.routed:
        raise LabError("LAB_DISTANCE: only a routed lab has distance; set LAB_ROUTED=yes or LAB_LAYOUT")
    for kind in ("control", "app"):
        zones = [config.place(host).zone for host in config.host_names if host.startswith(kind)]
        if len(set(zones)) < len(zones):
            raise LabError(f"LAB_ZONES: two {kind} hosts are in the same zone; a zone can have only one")


def _companion(config: Config, kind: str, layout: str) -> Config:
    """Apply LAB_COMPANION and LAB_LAYOUT. A layout implies its companion, which always has one."""
    if kind and kind not in COMPANIONS:
        raise LabError(f"LAB_COMPANION={kind}: must be one of {', '.join(COMPANIONS)}")
    if layout and layout not in layouts.LAYOUTS:
        raise LabError(f"LAB_LAYOUT={layout}: must be one of {', '.join(layouts.LAYOUTS)}")
    if named := layouts.LAYOUTS.get(layout) or layouts.DEFAULTS.get(kind):
        if kind not in ("", named.companion):
            raise LabError(f"LAB_LAYOUT: it belongs to the companion {named.companion}, not {kind}; unset one of them")
        return config.companion(named.companion).laid_out(named)
    return config.companion(kind) if kind else config


def _installation(variable: str, text: str, program: str = "mysqld") -> Path | None:
    """Validate the path of an unpacked release archive, or return the directory of a MySQL series."""
    if (variable, text) == ("LAB_MYSQLD", reference.DISTRIBUTION_SERIES):
        return None
    if program == "mysqld" and text in SERIES_DIRECTORIES:
        return SERIES_DIRECTORIES[text]
    if text and not (Path(text).is_absolute() and (Path(text) / "bin" / program).is_file()):
        series = {"LAB_MYSQLD": "8.0, 8.4, 9.7 or ", "LAB_NEXT_MYSQLD": "8.0, 8.4 or "}.get(variable, "")
        raise LabError(f"{variable}={text}: must be {series}the absolute path of a directory with bin/{program}")
    return Path(text) if text else None


def load(environ: Mapping[str, str] | None = None, checkout: Path = CHECKOUT) -> Config:
    """Read the configuration from the environment. An empty variable counts as not set."""
    given = os.environ if environ is None else environ
    if given.get("LAB_COMPANION") == PRODUCTION_COMPANION:
        return _read(given, _PRODUCTION_DEFAULTS, checkout)
    plain = _read(given, {}, checkout)
    if reference.applies(given, exists=plain.inventory.exists(), is_marked=plain.reference_marker.exists()):
        return _read(given, reference.VARIABLES, checkout)
    return plain


def _read(given: Mapping[str, str], defaults: Mapping[str, str], checkout: Path) -> Config:
    def get(name: str, default: str) -> str:
        return given.get(name) or defaults.get(name, default)

    def get_bool(name: str, default: str) -> bool:
        answer = get(name, default).lower()
        if answer not in ("yes", "no"):
            raise LabError(f"{name}={answer}: must be yes or no")
        return answer == "yes"

    owner = Path(given["LAB_CHECKOUT"]).resolve() if given.get("LAB_CHECKOUT") else None
    name = get("LAB_NAME", f"mysqlha-{path_hash(owner or checkout)}")
    if not name.replace("-", "").isalnum() or not name[0].isalnum():
        raise LabError(f"LAB_NAME '{name}': letters, digits and hyphens only; choose another")
    try:
        db_hosts = int(get("LAB_DB_HOSTS", "3"))
    except ValueError as error:
        raise LabError("LAB_DB_HOSTS is not a number; example: LAB_DB_HOSTS=3") from error
    if not 1 <= db_hosts <= MAX_DB_HOSTS:
        raise LabError(f"LAB_DB_HOSTS={db_hosts}: must be between 1 and {MAX_DB_HOSTS}")
    disk = get("LAB_DISK", "auto")
    if disk not in ("auto", "loop", "volume"):
        raise LabError(f"LAB_DISK={disk}: must be auto, loop or volume")
    seed = get("LAB_SEED", "456")
    if not seed.isdigit():
        raise LabError(f"LAB_SEED={seed} is not a number")
    explicit_name = given.get("LAB_NAME")
    routed = get_bool("LAB_ROUTED", "no")
    layout = get("LAB_LAYOUT", "")
    companion = get("LAB_COMPANION", "routed" if routed and not (explicit_name or layout) else "")
    config = Config(
        name=name,
        checkout=checkout,
        state=checkout / get("LAB_STATE_DIR", f"build/lab-{explicit_name}" if explicit_name else "build/lab"),
        db_hosts=db_hosts,
        base_image=get("LAB_BASE_IMAGE", ""),
        suite=get("LAB_SUITE", "sid"),
        control_suite=get("LAB_CONTROL_SUITE", get("LAB_SUITE", "sid")),
        mirror=get("LAB_MIRROR", ""),
        subnet=get("LAB_SUBNET", ""),
        zones=parse_zones(get("LAB_ZONES", "")),
        disk=disk,
        disk_size=get("LAB_DISK_SIZE", "16G"),
        mysql_command=get("LAB_MYSQL", "mysql"),
        mysqld=_installation("LAB_MYSQLD", get("LAB_MYSQLD", "")),
        next_mysqld=_installation("LAB_NEXT_MYSQLD", get("LAB_NEXT_MYSQLD", "")),
        mydumper=_installation("LAB_MYDUMPER", get("LAB_MYDUMPER", ""), "mydumper"),
        untidy=get_bool("LAB_UNTIDY", "yes"),
        seed=int(seed),
        routed=routed,
        haproxy=get_bool("LAB_HAPROXY", "no"),
        binlog_encryption=get_bool("LAB_BINLOG_ENCRYPTION", "no"),
        acknowledgement=get("LAB_ACKNOWLEDGEMENT", ""),
        owner=owner,
        distance=get("LAB_DISTANCE", ""),
    )
    config = _companion(config, companion, layout)
    _check_places(config)
    return replace(config, untidy=False) if config.tidy_marker.exists() and not given.get("LAB_UNTIDY") else config
