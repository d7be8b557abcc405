"""SeaweedFS, a real S3 server. Everything but its S3 port listens on loopback only."""

from __future__ import annotations

import json
from collections.abc import Sequence
from pathlib import Path

from lab import conda_forge

PORTS = 8


def program() -> Path:
    return conda_forge.ensure("seaweedfs", "seaweedfs") / "bin" / "weed"


def identities(key: str, secret: str) -> str:
    """Return the text of s3.json."""
    account = {"name": key, "credentials": [{"accessKey": key, "secretKey": secret}], "actions": ["Admin"]}
    return json.dumps({"identities": [account]})


def arguments(directory: str, address: str, ports: Sequence[int]) -> list[str]:
    """Return the command line. The directory has s3.json, and the first port is that of S3."""
    names = [f"{part}.port{kind}" for part in ("s3", "master", "volume", "filer") for kind in ("", ".grpc")]
    return [
        *("-logtostderr", "server", f"-dir={directory}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.peers=none"),
        *("-s3", f"-s3.config={directory}/s3.json", f"-s3.ip.bind={address}", "-s3.port.iceberg=0"),
        *("-master.telemetry=false", "-master.volumeSizeLimitMB=1000", "-volume.max=100", "-volume.preStopSeconds=0"),
        *(f"-{name}={port}" for name, port in zip(names, ports, strict=True)),
    ]


def rclone_configuration(key: str, secret: str, endpoint: str) -> str:
    return (
        f"[offsite]\ntype = s3\nprovider = Other\naccess_key_id = {key}\nsecret_access_key = {secret}\n"
        f"endpoint = http://{endpoint}\nregion = us-east-1\nforce_path_style = true\nno_check_bucket = true\n"
    )
