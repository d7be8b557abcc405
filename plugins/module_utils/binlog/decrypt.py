# SPDX-License-Identifier: BSD-2-Clause
"""The command ``mysql-ha-decrypt``: print a binlog, a relay log or an archived file in plain text."""

from __future__ import annotations

import argparse
import shutil
import signal
import sys
from typing import Optional, Sequence

from ..errors import HaError
from .files import open_content


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(
        prog="mysql-ha-decrypt",
        description="Print a binlog, a relay log or a file of a rejoin archive, decrypted with this host's keys."
        " A file that is not encrypted is printed as it is.",
    )
    parser.add_argument("file")
    path = parser.parse_args(arguments).file
    try:
        with open_content(path) as content:
            shutil.copyfileobj(content, sys.stdout.buffer)
    except HaError as error:
        sys.stderr.write(f"{error}\n")
        return 1
    except OSError as error:
        sys.stderr.write(f"cannot copy {path} to the output: {error.strerror or error}\n")
        return 1
    return 0


if __name__ == "__main__":
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    raise SystemExit(main())
