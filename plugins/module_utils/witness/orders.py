# SPDX-License-Identifier: BSD-2-Clause
"""A witness's identity and its orders, which survive a restart.

Whether it may receive is an empty file. A freeze deletes that, which also works on a full disk.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import uuid
from typing import Any, Mapping, Optional

from ..errors import HaError
from ..files import durable_file
from ..gtid import EMPTY
from . import tail

FORMAT = 1
STATE, RUNNING = "state.json", "running"


@dataclasses.dataclass(frozen=True)
class Source:
    """The source to follow. ``uuid``: the server that was first found there; no other is followed."""

    host: str
    port: int
    user: str
    password: str = dataclasses.field(repr=False)
    connect_retry: int = 1
    heartbeat_period: float = 0.5
    uuid: str = ""


@dataclasses.dataclass(frozen=True)
class Orders:
    """The witness's persistent state: its UUID, the source to follow, and whether to acknowledge.

    :param version: the MySQL version of the last source.
    :param term: the newest membership record that the witness has received, as a table row.
    """

    server_uuid: str
    source: Optional[Source] = None
    acknowledge: bool = False
    version: str = "8.0.26"
    term: Optional[Mapping[str, Any]] = None


def load(directory: str) -> Orders:
    """Read the orders. A new directory gets a new identity, so that no membership record counts it.

    :raises HaError: ``witness_damaged``.
    :raises OSError:
    """
    path = os.path.join(directory, STATE)
    try:
        with open(path, encoding="utf-8") as stream:
            values = json.load(stream)
        if values.pop("format") != FORMAT:
            raise ValueError("it was written by a later release")
        return Orders(**dict(values, source=Source(**values["source"]) if values["source"] else None))
    except FileNotFoundError:
        set_running(directory, False)
        if not os.path.exists(os.path.join(directory, tail.INDEX)):
            tail.write_index(directory, EMPTY, 0)
        orders = Orders(str(uuid.uuid4()))
        save(directory, orders)
        return orders
    except (AttributeError, KeyError, TypeError, ValueError) as error:
        raise HaError(
            "witness_damaged",
            f"cannot read {path}: {error}",
            next_step=f"Move {directory} away, and run the playbook lossless.mysql_ha.site while the primary is up.",
        ) from error


def save(directory: str, orders: Orders) -> None:
    text = json.dumps(dict(dataclasses.asdict(orders), format=FORMAT))
    durable_file.replace(os.path.join(directory, STATE), text + "\n").close()


def is_running(directory: str) -> bool:
    return os.path.exists(os.path.join(directory, RUNNING))


def set_running(directory: str, running: bool) -> None:
    path = os.path.join(directory, RUNNING)
    if running:
        os.close(durable_file.open_file(path, os.O_WRONLY | os.O_CREAT))
    else:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(path)
    durable_file.sync_directory(directory)
