# SPDX-License-Identifier: BSD-2-Clause
"""The binlog archiver service: ``python3 -m ...module_utils.backup.stream.service --config PATH``.

``--check`` validates the configuration. Otherwise it runs until SIGTERM.
"""

from __future__ import annotations

import functools
from typing import Optional, Sequence

from ...errors import HaError
from ...service_runner import argument_parser, exit_code, on_stop_signal
from ...services.service_log import log_plain
from ..repository import Repository
from . import config, mysqlbinlog_engine
from .native_engine import Native
from .run import BinlogArchiver
from .source import Connect


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argument_parser("mysql-ha-stream", "Receive and archive a cluster's binlog.", check=True)
    options = parser.parse_args(arguments)
    try:
        settings = config.load(options.config)
        if options.check:
            return 0
        repository = Repository.open(settings.directory, settings.cluster, create=True)
        connect: Connect = functools.partial(Native, settings.login, settings.server_id)
        if settings.engine == mysqlbinlog_engine.NAME:
            connect = mysqlbinlog_engine.Clients(settings.login, settings.server_id, settings.program)
        stream = BinlogArchiver(repository, settings.members, settings.engine, connect, log_plain, settings.codec)
        on_stop_signal(stream.stop)
        stream.run()
    except HaError as error:
        log_plain(str(error))
        return 1 if error.code == "repository_busy" else exit_code(error, "repository_", "stored_key")
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
