"""Volumes and containers of a lab: up, down, status."""

from __future__ import annotations

import io
import struct
import subprocess
import tarfile
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path

import docker
import docker.errors
from docker import DockerClient
from docker.models.containers import Container

from lab import bridges, disk_freeze, disks, existing_server, geography, hardening, image, installation, keys, labels
from lab.config import ALL_HOSTS, DEDICATED_HOSTS, OPTIONAL_HOSTS, Config
from lab.errors import LabError
from lab.names import short_name
from lab.network import Addresses
from lab.process import wait_until
from lab.progress import log_progress
from lab.vendor import repository

UNIFIED = Path("/sys/fs/cgroup/unified")
_WITH_MYSQL = ("db", "app", "backup")
"""Hosts that run MySQL: the database hosts, and the host that takes and restores backups."""
CAPABILITIES = ["SYS_ADMIN", "NET_ADMIN", "NET_RAW", "SYS_NICE"]
BOOT_SECONDS = 90
_BOOTED = ["systemctl", "is-active", "multi-user.target"]
LOGIN_ID = 1000
"""UID and GID of the account deploy, which the image creates."""
_FRAME = struct.Struct(">B3xL")
"""Frame header of Docker's multiplexed exec output: stream number and payload length."""


@dataclass(frozen=True)
class HostStatus:
    """One line of `lab status`."""

    name: str
    address: str
    container: str
    system: str
    mysql: str


@dataclass(frozen=True)
class Recipe:
    """The inputs shared by all hosts of a lab at creation."""

    client: DockerClient
    image: str
    where: Addresses
    public_key: str
    spare: bool = False


def names(client: DockerClient, config: Config) -> list[str]:
    """Return the requested hosts plus the existing ones; a lab only grows until `down`. Spare hosts are left out."""
    existing = {each.labels[labels.HOST] for each in containers(client, config) if labels.SPARE not in each.labels}
    return sorted(existing | set(config.host_names), key=lambda name: (not name.startswith("db"), name))


def db_names(client: DockerClient, config: Config) -> list[str]:
    return [name for name in names(client, config) if name.startswith("db")]


def labs(client: DockerClient, config: Config) -> list[str]:
    """Return the names of this checkout's labs that have hosts."""
    mine = f"{labels.CHECKOUT}={config.path_hash}"
    found = client.containers.list(all=True, filters={"label": mine}, ignore_removed=True)
    return sorted({each.labels[labels.NAME] for each in found if labels.HOST in each.labels})


def containers(client: DockerClient, config: Config) -> list[Container]:
    return client.containers.list(all=True, filters=labels.selector(config), ignore_removed=True)


def container(client: DockerClient, config: Config, name: str) -> Container:
    """Return the container of an existing host, given its short name or its inventory name."""
    host = short_name(name)
    try:
        return client.containers.get(config.container(host))
    except docker.errors.NotFound as error:
        raise LabError(f"there is no host {host} in lab {config.name}; run: make lab-up") from error


def execute(target: Container, command: list[str], check: bool = True) -> str:
    """Run a command inside a host and return its output."""
    if target.client is None:
        raise AssertionError("the container has no Docker client")
    api = target.client.api
    try:
        run = api.exec_create(target.id, command)["Id"]
        output = _start(api, run)
        code = api.exec_inspect(run)["ExitCode"]
    except docker.errors.APIError as error:
        raise LabError(f"{target.name}: cannot run {command[0]}: {error.explanation}; see: make lab-status") from error
    text = output.decode(errors="replace").strip()
    if check and code != 0:
        raise LabError(f"{target.name}: {' '.join(command)[:120]} failed ({code}): {text[-300:]}")
    return text


def _start(api: docker.APIClient, run: str) -> bytes:
    """Start an exec instance and return its interleaved standard output and standard error.

    Avoids the client's ``exec_start``, which reads the socket directly, bypassing the response buffer, and loses data
    that arrives with the HTTP headers: about one response in 400 on a busy machine.
    """
    body = {"Detach": False, "Tty": False}
    answer = api.post(f"{api.base_url}/v{api.api_version}/exec/{run}/start", json=body)
    if not answer.ok:
        raise docker.errors.APIError(answer.reason, answer, answer.text)
    data, output = answer.content, b""
    while len(data) >= _FRAME.size:
        _stream, length = _FRAME.unpack_from(data)
        output += data[_FRAME.size : _FRAME.size + length]
        data = data[_FRAME.size + length :]
    return output


def up(client: DockerClient, config: Config, write_inventory: Callable[[Addresses, list[str]], None]) -> None:
    """Start every host. Running hosts are left alone, unless their SSH key is lost."""
    if not (config.packages_mysql or config.mysqld):
        raise LabError(f"Debian {config.suite} has no MySQL packages; set LAB_MYSQLD=8.4, or LAB_SUITE=sid for 9.7")
    if not config.ssh_key.exists() and containers(client, config):
        # The checkout was deleted and recreated at the same path without `make lab-down`.
        log_progress("found leftover hosts of this lab whose SSH key is gone: recreating them")
        down(client, config)
    public_key = keys.ensure(config)
    image_name = image.ensure(client, config)
    hosts = names(client, config)
    where = bridges.ensure(client, config, hosts)
    if where.routed:
        geography.store(config, where, hosts)
    recipe = Recipe(client, image_name, where, public_key)
    control = Recipe(client, image.ensure(client, replace(config, suite=config.control_suite)), where, public_key)
    for host in hosts:  # sequentially: mounting loop devices in parallel is not worth the race
        if config.journaled:
            disks.ensure_journaled(client, config, host, (control if host.startswith("control") else recipe).image)
        elif host.startswith("db"):
            disks.ensure(client, config, host)
    with ThreadPoolExecutor(max_workers=len(hosts)) as pool:
        list(pool.map(lambda host: start_host(config, host, control if host.startswith("control") else recipe), hosts))
    write_inventory(where, hosts)
    with ThreadPoolExecutor(max_workers=len(hosts)) as pool:
        list(pool.map(lambda host: wait_ready(client, config, host, where), hosts))
    if where.routed:
        distant = next((host for host in hosts if where.subnet(host) != where.subnet("app1")), hosts[0])
        _expect_routes(container(client, config, "app1"), where, distant)
    if config.dedicated:
        for host in hosts:
            hardening.apply(config, host, container(client, config, host), execute)
        repository.serve(config, container(client, config, repository.HOST), execute)
    elif config.mysqld:
        users = [container(client, config, host) for host in hosts if host.startswith(_WITH_MYSQL)]
        with ThreadPoolExecutor(max_workers=len(users)) as pool:
            list(pool.map(lambda target: installation.use(target, execute), users))
    if config.untidy:
        existing_server.make(config, {host: container(client, config, host) for host in hosts}, execute)
    log_progress(f"{len(hosts)} hosts are up: {', '.join(hosts)}")


def _expect_routes(source: Container, where: Addresses, host: str) -> None:
    """Verify connectivity between zones; a firewall on this machine may still drop the packets."""

    def reaches(address: str) -> bool:
        return " 0% packet loss" in execute(source, ["ping", "-c", "1", "-W", "2", address], check=False)

    wait_until(
        lambda: all(reaches(str(address)) for address in (where.host(host), where.host6(host)) if address),
        deadline=15,
        what=f"{source.name} reaching {host} in another zone",
        hint="run: python -m lab heal; then check this machine's forwarding rules: iptables-save, ip6tables-save",
    )


def start_host(config: Config, host: str, recipe: Recipe) -> None:
    """Start a host, and create it first if it does not exist."""
    client = recipe.client
    try:
        target = client.containers.get(config.container(host))
    except docker.errors.NotFound:
        target = _create(config, host, recipe)
        install_key(target, recipe.public_key)
    target.reload()
    if target.attrs["Config"]["Image"] != recipe.image:
        log_progress(
            f"{host} runs an older image ({target.attrs['Config']['Image']}); update with: make lab-down lab-up"
        )
    if target.status == "paused":
        target.unpause()
    elif target.status != "running":
        try:
            target.start()
        except docker.errors.APIError as error:
            raise LabError(f"cannot start {host}: {error.explanation}; try: make lab-down lab-up") from error
        log_progress(f"starting {host} ({recipe.where.host(host)})")


def _create(config: Config, host: str, recipe: Recipe) -> Container:
    client, where = recipe.client, recipe.where
    binds = []
    if config.journaled and not recipe.spare:
        binds += disks.ensure_journaled(client, config, host, recipe.image)
    elif host.startswith("db") and not recipe.spare:
        binds.append(f"{disks.ensure(client, config, host)}:{disks.DATA}")
    if host.startswith(_WITH_MYSQL):
        binds += installation.binds(config)
    if str(client.info().get("CgroupVersion", "1")) == "1":
        if not (UNIFIED / "cgroup.procs").exists():
            raise LabError(f"the engine uses cgroup v1 and there is no v2 tree at {UNIFIED}; boot with cgroup v2")
        binds.append(f"{UNIFIED}:/lab/cgroup2")
    bridge = bridges.name_of(config, where.subnet(host))
    v6 = where.host6(host)
    endpoint = client.api.create_endpoint_config(
        ipv4_address=str(where.host(host)), ipv6_address=str(v6) if v6 else None, mac_address=where.mac(host)
    )
    made = client.api.create_container(
        recipe.image,
        name=config.container(host),
        hostname=host,
        environment={"LAB_CONTAINER": config.container(host), "container": "docker"},
        labels=labels.labels(config, host) | ({labels.SPARE: "yes"} if recipe.spare else {}),
        volumes=[hardening.BINLOG_MOUNT] if config.dedicated and host.startswith("db") else None,
        stop_signal="SIGRTMIN+3",
        host_config=client.api.create_host_config(
            binds=binds,
            cap_add=CAPABILITIES,
            security_opt=["seccomp=unconfined", "apparmor=unconfined"],
            tmpfs={"/run": "mode=755,exec", "/run/lock": "mode=1777", "/tmp": "mode=1777,exec"},
            network_mode=bridge,
            # Static host entries, because Docker's DNS drops a host as soon as it stops.
            extra_hosts={other: str(where.host(other)) for other in where.zones or ALL_HOSTS if other != host},
        ),
        networking_config=client.api.create_networking_config({bridge: endpoint}),  # type: ignore[arg-type]
    )
    return client.containers.get(made["Id"])


def install_key(target: Container, public_key: str) -> None:
    """Authorize the lab's SSH key for root and deploy."""
    content = public_key.encode()
    for home, owner in (("/root", 0), ("/srv/deploy", LOGIN_ID)):
        archive = io.BytesIO()
        with tarfile.open(fileobj=archive, mode="w") as tar:
            entry = tarfile.TarInfo("authorized_keys")
            entry.size, entry.mode, entry.uid, entry.gid = len(content), 0o600, owner, owner
            tar.addfile(entry, io.BytesIO(content))
        target.put_archive(f"{home}/.ssh", archive.getvalue())


def system_state(target: Container) -> str:
    return execute(target, ["systemctl", "is-system-running"], check=False).rpartition("\n")[2]


def ssh_command(config: Config, address: str) -> list[str]:
    return ["ssh", "-i", str(config.ssh_key), "-o", "BatchMode=yes", *keys.options(config), f"root@{address}"]


def wait_ready(client: DockerClient, config: Config, host: str, where: Addresses) -> None:
    """Wait until systemd has booted and SSH login works."""
    target = container(client, config, host)

    def booted() -> bool:
        target.reload()
        if target.status != "running":
            raise LabError(f"{host} exited while booting; read: docker logs {target.name}")
        return system_state(target) in ("running", "degraded")

    try:
        wait_until(
            booted, deadline=BOOT_SECONDS, what=f"{host} booting", hint=f"read: docker logs {target.name}", every=0.3
        )
    except LabError:
        # The system stays "starting" for as long as a rejoin runs, which can include a clone.
        if target.status != "running" or execute(target, _BOOTED, check=False) != "active":
            raise
    if system_state(target) == "degraded":
        failed = execute(target, ["systemctl", "list-units", "--failed", "--plain", "--no-legend"], check=False)
        log_progress(f"{host} is up, but has failed units: {' '.join(failed.split())}")
    login = [*ssh_command(config, str(where.host(host))), "-o", "ConnectTimeout=3", "true"]

    ssh_error = ""

    def login_works() -> bool:
        nonlocal ssh_error
        done = subprocess.run(login, check=False, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=30)
        ssh_error = " | ".join(done.stderr.split("\n")[-3:]).strip(" |")
        return done.returncode == 0

    wait_until(login_works, deadline=30, what=f"SSH to {host}", hint=lambda: f"{ssh_error}; try: {' '.join(login)}")


def status(client: DockerClient, config: Config) -> list[HostStatus]:
    """Return the status of every existing host."""
    where = bridges.find(client, config)
    if where is None:
        return []
    rows = []
    for target in sorted(containers(client, config), key=lambda item: str(item.name)):
        host = target.labels[labels.HOST]
        running = target.status == "running"
        system = system_state(target) if running else "-"
        mysql = "-"
        if running and host.startswith("db"):
            mysql = execute(target, ["systemctl", "is-active", "mysql"], check=False)
        rows.append(HostStatus(host, str(where.host(host)), str(target.status), system, mysql))
    return rows


def down(client: DockerClient, config: Config) -> None:
    """Remove every container, network and volume of this lab."""
    disk_freeze.thaw_all(config)
    found = containers(client, config)
    if found:
        log_progress(f"removing {len(found)} hosts of lab {config.name}")
        with ThreadPoolExecutor(max_workers=len(found)) as pool:
            list(pool.map(_remove, found))
    bridges.remove(client, config)
    disks.remove(client, config)
    _remove_cgroups(config)
    keys.forget(config)


def destroy(client: DockerClient, config: Config, names: Sequence[str]) -> None:
    """Remove these hosts at once, with their data. ``up`` then creates new ones under their names."""
    for name in names:
        disk_freeze.thaw_all(config, name)
    with ThreadPoolExecutor(max_workers=len(names)) as pool:
        list(pool.map(_remove, [container(client, config, name) for name in names]))
    for name in names:
        disks.discard(client, config, name)
    keys.forget(config)


def _remove(target: Container) -> None:
    try:
        target.remove(force=True, v=True)
    except docker.errors.NotFound:
        return


def _remove_cgroups(config: Config) -> None:
    possible = (*ALL_HOSTS, *OPTIONAL_HOSTS, *DEDICATED_HOSTS)
    for top in filter(Path.exists, (UNIFIED / config.container(host) for host in possible)):
        try:
            for directory in sorted(top.rglob("*"), reverse=True):
                if directory.is_dir():
                    directory.rmdir()
            top.rmdir()
        except OSError as error:
            log_progress(f"cannot remove an empty control group: {error.filename} ({error.strerror})")
