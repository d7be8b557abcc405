# SPDX-License-Identifier: BSD-2-Clause
"""Download the newest backup for a verification: ``python3 -m ...backup.offsite.trial_download --config PATH``.

It runs as the off-site user, who has no key, and always starts from nothing. ``verification/offsite.py`` then restores
the download, or reports why there is none.
"""

from __future__ import annotations

import json
import os
import shutil
from typing import Any, Optional, Sequence

from ...errors import HaError
from ...files import durable_file
from ...service_runner import argument_parser
from ...services.service_log import log_plain
from .. import jobs
from ..disk_space import DiskSpace
from ..repository import OFFSITE, Repository
from . import config
from .bring import NEWEST, RepositoryDownload
from .copy import unusable
from .remote import Remote
from .remote_contents import Trust

DIRECTORY = f"{OFFSITE}/verification"
REPOSITORY, RESULT = f"{DIRECTORY}/repository", f"{DIRECTORY}/result.json"


def download(repository: Repository, remote: Remote, trust: Trust) -> dict[str, Any]:
    """Write and return the result of the download, or its ``error``.

    :raises OSError:
    """
    top, target = (os.path.join(repository.directory, each) for each in (DIRECTORY, REPOSITORY))
    if os.path.lexists(top):
        shutil.rmtree(top)
    durable_file.make_directory(top, mode=0o750)
    space = DiskSpace(repository, jobs.VERIFICATION, target)
    try:
        with jobs.running(repository, jobs.UPLOAD, log_plain) as own, space.claimed(own, 0):
            work = RepositoryDownload(
                target, repository.cluster, remote, report_progress=own.report, trust=trust, space=space
            )
            found = work.download(NEWEST)
    except HaError as error:
        shutil.rmtree(target, ignore_errors=True)
        found = {"error": {"code": error.code, "message": error.message, "next_step": error.next_step}}
    durable_file.replace(os.path.join(repository.directory, RESULT), json.dumps(found), mode=0o640).close()
    return found


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argument_parser("mysql-ha-offsite-trial", "Download a backup for verification.", config_path=config.PATH)
    options = parser.parse_args(arguments)
    os.umask(0o027)
    try:
        settings = config.load(options.config)
        repository = Repository.open(settings.directory, settings.cluster)
        try:
            log_plain(json.dumps(download(repository, settings.remote, Trust(settings.public_keys))))
        except OSError as error:
            raise unusable(repository, error) from error
    except HaError as error:
        log_plain(str(error))
        return 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
