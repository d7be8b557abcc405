#!/usr/bin/python
# -*- coding: utf-8 -*-
# Copyright: the lossless.mysql_ha authors
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: mysql_backup_key
short_description: Install or rotate the encryption key of backups, and list the keys that they need
version_added: 0.1.0
description:
  - >-
    Installs the key that encrypts new backup files, and the old keys that decrypt earlier ones. Without O(key), it sets
    the owner and mode of an existing key file. Runs as root on the backup host.
  - >-
    No key is ever lost. A replaced key is kept in a directory named like O(key_file) with the suffix C(.d), where every
    module and service looks for old keys.
  - >-
    It refuses keys that open none of the repository's encrypted files, or not the binlog file that is being received.
    Other missing keys cause a warning.
options:
  directory:
    description:
      - The repository. It is only read, and need not exist yet.
    type: path
    required: true
  key_file:
    description:
      - The key file. Without it, the module only checks that the binlog archiver needs no key.
    type: path
  key:
    description:
      - The key for new files, 32 random bytes in base64.
      - If O(key_file) holds another key, that one must be in O(old_keys). The key is then rotated.
    type: str
  old_keys:
    description:
      - Earlier keys, in the same format. A key that is no longer listed stays on the host.
    type: list
    elements: str
    default: []
  owner:
    description:
      - The user who must be able to read the keys.
      - >-
        If this user cannot enter the directory of O(key_file), it is opened to the user's group, provided that it holds
        nothing but the keys.
    type: str
    default: lossless-mysql-backup
extends_documentation_fragment:
  - lossless.mysql_ha.attributes
notes:
  - >-
    Fails with the codes C(stored_key_missing), C(stored_key_invalid), C(stored_key_wrong), C(stored_key_differs),
    C(stored_key_inaccessible), C(stored_unreadable) and C(config_unreadable).
seealso:
  - module: lossless.mysql_ha.mysql_backup
author:
  - lossless.mysql_ha maintainers (@lossless)
"""

EXAMPLES = r"""
- name: Make an existing key readable for the backup services, and list the keys that the backups need
  lossless.mysql_ha.mysql_backup_key:
    directory: /var/lib/lossless-mysql-ha-backup
    key_file: /etc/lossless-mysql-ha/backup.key
  register: backup_keys
  become: true
"""

RETURN = r"""
key_id:
  description: The ID of the key for new files; empty without encryption. An ID is not secret.
  returned: success
  type: str
  sample: 5f1c9a0be4d27c63
encryption_keys:
  description: >-
    Every key that is on the host or that the repository needs. C(state) is V(current), V(old) or V(missing).
    C(binlog_files) and C(full_backups) are what it encrypts in the repository; the off-site copy may have more.
  returned: success
  type: list
  elements: dict
  sample:
    - id: 5f1c9a0be4d27c63
      state: current
      binlog_files: 12
      full_backups: [20261223T011500Z-clone]
      line: "key 5f1c9a0be4d27c63 (current): binlog files: 12, full backups: 1 (newest: 20261223T011500Z-clone)"
unencrypted:
  description: The finished binlog files and full backups in the repository that are not encrypted.
  returned: success
  type: dict
  version_added: 0.4.0
  sample: {binlog_files: 3, full_backups: [20261222T011500Z-clone]}
public_keys:
  description: The public key that verifies the signatures of each key, by key ID. These are not secret.
  returned: success
  type: dict
  version_added: 0.3.0
restart_archiver:
  description: Whether the binlog archiver must be restarted to use the current key.
  returned: success
  type: bool
"""

from ansible_collections.lossless.mysql_ha.plugins.module_utils import ansible as glue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import key_install

SPEC = {
    "directory": {"type": "path", "required": True},
    "key_file": {"type": "path", "no_log": False},
    "key": {"type": "str", "no_log": True},
    "old_keys": {"type": "list", "elements": "str", "default": [], "no_log": True},
    "owner": {"type": "str", "default": "lossless-mysql-backup"},
}


def work(params, check_mode, warn):
    """Install the keys, and report which ones the repository needs."""
    request = key_install.Request(
        params["directory"], params["key_file"] or "", params["owner"], params["key"] or "", params["old_keys"]
    )
    report = key_install.install(request, check_only=check_mode)
    for warning in report.warnings:
        warn(warning)
    return glue.Outcome(bool(report.changes), report.values, "", "".join(f"{each}\n" for each in report.changes))


def main():
    glue.run(SPEC, work)


if __name__ == "__main__":
    main()
