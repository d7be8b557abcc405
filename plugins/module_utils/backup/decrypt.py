# SPDX-License-Identifier: BSD-2-Clause
"""Decrypt and decompress one repository file: ``python3 -m ...module_utils.backup.decrypt --key-file KEY FILE OUT``.

It needs no repository and no cluster. The output is private, and gets its name only once all of it is authenticated.
"""

from __future__ import annotations

import argparse
import errno
import os
import sys
import tempfile
from typing import Optional, Sequence

from ..errors import HaError
from .file_codec import ENC, read_chunks, read_key
from .stream.partial_binlog import ENDING


def decrypt(path: str, output: str, key: Optional[bytes]) -> None:
    """Write the original content of ``path`` to the new file ``output``.

    :raises HaError: as ``read_chunks``.
    :raises OSError: the output exists or cannot be written.
    """
    if os.path.lexists(output):
        raise FileExistsError(errno.EEXIST, os.strerror(errno.EEXIST), output)
    with tempfile.NamedTemporaryFile(dir=os.path.dirname(output) or ".", prefix=".decrypting-") as file:
        file.writelines(read_chunks(path, key, unfinished=path.endswith(ENDING + ENC)))
        file.flush()
        os.link(file.name, output)


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(prog="mysql-ha-decrypt", description="Decrypt and decompress one backup file.")
    parser.add_argument("--key-file", help="the key file; old keys are looked up in KEY_FILE.d")
    parser.add_argument("file", help="a file of the repository, with its suffixes (.zst, .enc)")
    parser.add_argument("output", help="the file to create; it must not exist")
    options = parser.parse_args(arguments)
    if not options.key_file and options.file.endswith(ENC):
        parser.error("--key-file is required for an encrypted file")
    if options.key_file and not options.file.endswith(ENC):
        parser.error(f"the name of an encrypted file ends with {ENC}; omit --key-file for other files")
    try:
        decrypt(options.file, options.output, read_key(options.key_file) if options.key_file else None)
    except HaError as error:
        sys.stderr.write(f"{error}\n")
        return 1
    except OSError as error:
        sys.stderr.write(f"cannot write {options.output}: {error.strerror}. Choose another output file.\n")
        return 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
