"""Data volumes: a size-limited loop file system if this machine can mount one, otherwise a Docker volume."""

from __future__ import annotations

import os
import shutil
from pathlib import Path

import docker.errors
from docker import DockerClient

from lab.config import Config
from lab.errors import LabError
from lab.labels import labels, selector
from lab.process import run
from lab.progress import log_progress

ROOT = Path("/var/lib/mysql-ha-lab")
"""Not under build/: tools that walk the checkout must not walk the servers' data."""


_MKFS = ["mkfs.ext4", "-q", "-F", "-m", "0"]
_NO_JOURNAL = ["-O", "^has_journal"]
"""On top of the machine's own journal, another one made fdatasync four times slower (1,600/s against 5,000/s)."""

DATA, STATE, KEYRING = "/var/lib/mysql", "/var/lib", "/var/lib/mysql-keyring"


def image_file(config: Config, disk: str) -> Path:
    """Return the image of a disk. A data disk has the name of its host."""
    return ROOT / config.name / f"{disk}.img"


def mount_point(config: Config, disk: str) -> Path:
    return ROOT / config.name / disk


def contents(config: Config, disk: str) -> Path:
    """Return the directory that the host sees: a subdirectory, to keep lost+found out of the data directory."""
    return mount_point(config, disk) / "data"


def journaled(host: str) -> dict[str, str]:
    """Return the disks of a host in a lab with journaled disks, by their mount point in the host.

    They are separate because a sync commits the journal of its whole file system, which would hide a missing one.
    """
    database = {DATA: host, KEYRING: f"{host}-keyring"} if host.startswith("db") else {}
    return {STATE: f"{host}-state", **database}


def ensure_journaled(client: DockerClient, config: Config, host: str, image: str) -> list[str]:
    """Create and mount the journaled disks of a host, and return its Docker bind mounts."""
    if kind(config) != "loop":
        raise LabError(f"lab {config.name} needs loop devices; create it as root, on the engine's machine")
    sources = {path: mount(config, disk) for path, disk in journaled(host).items()}
    if not any(Path(sources[STATE]).iterdir()):
        copy = ["-c", f"cp -a {STATE}/. /disk && sync -f /disk"]
        volumes = [f"{sources[STATE]}:/disk"]
        client.containers.run(image, copy, entrypoint="sh", volumes=volumes, network_mode="none", remove=True)
    return [f"{source}:{path}" for path, source in sources.items()]


def kind(config: Config) -> str:
    """Return 'loop' if root can mount a file system for the engine, otherwise 'volume'."""
    if config.disk != "auto":
        return config.disk
    able = os.geteuid() == 0 and not os.environ.get("DOCKER_HOST") and Path("/dev/loop-control").exists()
    return "loop" if able and shutil.which("mkfs.ext4") else "volume"


def ensure(client: DockerClient, config: Config, host: str) -> str:
    """Create the host's data volume and return the source of its Docker bind mount."""
    existing = image_file(config, host).exists()
    if not existing and kind(config) == "volume":
        return _ensure_volume(client, config, host)
    try:
        return mount(config, host)
    except LabError as error:
        if config.disk == "loop" or existing:
            raise
        log_progress(
            f"{host}: cannot mount a loop device ({error}); using a Docker volume, so disk_full is unavailable"
        )
        image_file(config, host).unlink(missing_ok=True)
        return _ensure_volume(client, config, host)


def _ensure_volume(client: DockerClient, config: Config, host: str) -> str:
    name = config.container(host)
    try:
        client.volumes.get(name)
    except docker.errors.NotFound:
        client.volumes.create(name, labels=labels(config, host))
    return name


def mount(config: Config, disk: str) -> str:
    """Mount a loop disk, after creating it if necessary, and return the directory of its contents."""
    image, mounted = image_file(config, disk), mount_point(config, disk)
    mounted.mkdir(parents=True, exist_ok=True)
    if not image.exists():
        fresh = image.with_suffix(".new")
        run(["truncate", "-s", config.disk_size, str(fresh)], timeout=30, hint="check LAB_DISK_SIZE (example: 16G)")
        run([*_MKFS, *([] if config.journaled else _NO_JOURNAL), str(fresh)], timeout=120, hint="try LAB_DISK=volume")
        fresh.rename(image)
    if not mounted.is_mount():
        run(["mount", "-o", "loop", str(image), str(mounted)], timeout=60, hint="try LAB_DISK=volume")
    data = contents(config, disk)
    data.mkdir(exist_ok=True)
    return str(data)


def unmount(config: Config, disk: str) -> None:
    mounted = mount_point(config, disk)
    if mounted.is_mount():
        run(["umount", str(mounted)], timeout=60, hint=f"list its users with: fuser -vm {mounted}")


def discard(client: DockerClient, config: Config, host: str) -> None:
    """Remove the data volume of a host that no longer exists."""
    for volume in client.volumes.list(filters={"name": config.container(host)}):
        volume.remove(force=True)
    unmount(config, host)
    image_file(config, host).unlink(missing_ok=True)


def remove(client: DockerClient, config: Config) -> None:
    """Remove every data volume of this lab."""
    for volume in client.volumes.list(filters=selector(config)):
        volume.remove(force=True)
    remove_loops(config)


def remove_loops(config: Config) -> None:
    directory = ROOT / config.name
    if not directory.is_dir():
        return
    for mounted in sorted(path for path in directory.iterdir() if path.is_dir()):
        unmount(config, mounted.name)
    shutil.rmtree(directory)
