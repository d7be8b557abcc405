# SPDX-License-Identifier: BSD-2-Clause
"""The binlog archiver service: ``python3 -m ...module_utils.backup.stream.service --config PATH``.

``--check`` validates the configuration. Otherwise it runs until SIGTERM.
"""

from __future__ import annotations

import argparse
import functools
import signal
import sys
from typing import Optional, Sequence

from ...errors import HaError
from ..repository import Repository
from . import config, mysqlbinlog_engine
from .native_engine import Native
from .run import BinlogArchiver
from .source import Connect

EXIT_CONFIG = 78
"""EX_CONFIG of sysexits.h: systemd does not restart the unit, because it would fail again."""


def log(text: str) -> None:
    """Write one line to the systemd journal, even if a name in it contains line breaks."""
    sys.stderr.write(" ".join(text.split()) + "\n")
    sys.stderr.flush()


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(prog="mysql-ha-stream", description="Receive and archive a cluster's binlog.")
    parser.add_argument("--config", required=True, help="the configuration file")
    parser.add_argument("--check", action="store_true", help="only check the configuration")
    options = parser.parse_args(arguments)
    try:
        settings = config.load(options.config)
        if options.check:
            return 0
        repository = Repository.open(settings.directory, settings.cluster, create=True)
        connect: Connect = functools.partial(Native, settings.login, settings.server_id)
        if settings.engine == mysqlbinlog_engine.NAME:
            connect = mysqlbinlog_engine.Clients(settings.login, settings.server_id, settings.program)
        stream = BinlogArchiver(repository, settings.members, settings.engine, connect, log, settings.codec)
        for number in (signal.SIGTERM, signal.SIGINT):
            signal.signal(number, lambda _number, _frame: stream.stop())
        stream.run()
    except HaError as error:
        log(str(error))
        permanent = error.code.startswith(("config_", "repository_", "stored_key"))
        return EXIT_CONFIG if permanent and error.code != "repository_busy" else 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
