# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation of the options that mysql_restore and mysql_donor share."""

from __future__ import annotations


class ModuleDocFragment:
    """Options for restoring a backup into a directory and starting a server on it."""

    DOCUMENTATION = r"""
options:
  directory:
    description:
      - The backup repository. Required for O(state=present).
    type: path
  cluster:
    description:
      - The cluster that the repository must belong to. By default any cluster is accepted.
    type: str
  key_file:
    description:
      - The encryption key file, if the repository is encrypted.
      - Keys from before a rotation are read from the directory of the same name with the suffix C(.d).
    type: path
  workers:
    description:
      - Number of threads that load a dump and apply the binlog. V(0) uses one for each core, from 4 to 24.
      - Files are always unpacked on all cores, up to 24.
    type: int
    default: 4
  program:
    description:
      - Path of C(mysqld). By default it is looked up by name.
    type: path
  statement_timeout:
    description:
      - Timeout in seconds for one statement.
    type: float
    default: 60.0
  start_timeout:
    description:
      - Seconds without progress while the restored server starts or stops.
    type: float
    default: 600.0
  still_timeout:
    description:
      - Fail if no transaction is applied, and the server is idle, for this many seconds.
    type: float
    default: 3600.0
"""
