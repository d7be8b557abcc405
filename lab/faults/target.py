"""What a fault is done to: a host of a running lab."""

from __future__ import annotations

from dataclasses import dataclass

from docker import DockerClient
from docker.models.containers import Container

from lab import bridges, engine, hosts
from lab.config import Config
from lab.errors import LabError
from lab.names import own
from lab.network import Addresses

EFFECT_SECONDS = 30
DEFAULT_STEP = 3600
DEFAULT_PERCENT = 90
DEFAULT_TABLE = "lossless_drill.ledger"
# With root's home, where the password of the server's own root may be.
_START_UNIT = ("systemd-run", "--setenv=HOME=/root", "--collect", "--quiet")


@dataclass(frozen=True)
class Lab:
    """A running lab."""

    client: DockerClient
    config: Config
    where: Addresses


def open_lab(config: Config) -> Lab:
    """The lab of this configuration, which has to be up."""
    client = engine.require()
    where = bridges.find(client, config)
    if where is None:
        raise LabError(f"lab {config.name} is not up; run: make lab-up")
    return Lab(client, config, where)


@dataclass(frozen=True)
class Target:
    """One host and what the fault wants to know besides."""

    lab: Lab
    host: str
    peer: str | None = None
    direction: str = "both"
    seconds: int = DEFAULT_STEP
    percent: int = DEFAULT_PERCENT
    table: str = DEFAULT_TABLE

    def __post_init__(self) -> None:
        """Whoever calls them as the inventory does means the same hosts."""
        object.__setattr__(self, "host", own(self.host))
        object.__setattr__(self, "peer", self.peer and own(self.peer))

    @property
    def container(self) -> Container:
        return hosts.container(self.lab.client, self.lab.config, self.host)

    def run(self, *command: str, check: bool = True) -> str:
        return hosts.execute(self.container, list(command), check=check)

    def at(self, host: str) -> Target:
        return Target(self.lab, host)

    @property
    def running(self) -> bool:
        return self.container.status == "running"

    def expect_running(self) -> None:
        if not self.running:
            raise LabError(f"{self.host} is {self.container.status} already; heal it first")

    def sql(self, statement: str) -> str:
        """As the server's root, and committed whatever the server's ``autocommit`` says."""
        client = (*self.lab.config.mysql_command.split(), "--init-command=SET autocommit = 1")
        return self.run(*client, "-N", "-B", "-e", statement)

    def start_unit(self, unit: str, *command: str) -> None:
        """Something that goes on after this call, until ``stop_unit``."""
        self.run(*_START_UNIT, f"--unit={unit}", *command)

    def stop_unit(self, unit: str) -> None:
        if self.running and self.run("systemctl", "is-active", unit, check=False) == "active":
            self.run("systemctl", "stop", unit)
