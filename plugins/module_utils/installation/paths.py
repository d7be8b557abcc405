# SPDX-License-Identifier: BSD-2-Clause
"""Where the roles install the collection's files."""

from __future__ import annotations

import glob

NAME = "lossless-mysql-ha"
ETC = f"/etc/{NAME}"
UNITS = f"/etc/systemd/system/{NAME}-*"
CONFIGURATION = (f"{ETC}/*.json", f"{ETC}/*/*.json")
PROXY_CONFIGURATION = f"{ETC}/haproxy/*.cfg"
OPTION_FILE = ("/etc/mysql/*/zz-lossless.cnf", "/etc/my.cnf.d/zz-lossless.cnf")
DROP_IN = "/etc/systemd/system/*.service.d/lossless.conf"


def find(*patterns: str) -> list[str]:
    return [path for pattern in patterns for path in sorted(glob.glob(pattern))]
