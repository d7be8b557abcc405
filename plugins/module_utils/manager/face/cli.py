# SPDX-License-Identifier: BSD-2-Clause
"""Former entry point of ``mysql-ha``, now ``manager/ui/cli.py``.

An installed ``/usr/local/bin/mysql-ha`` names it until the role ``manager`` runs again, while other roles may update
the library earlier.
"""

from __future__ import annotations

from ..ui.cli import main

if __name__ == "__main__":
    raise SystemExit(main())
