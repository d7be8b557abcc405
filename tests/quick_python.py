# SPDX-License-Identifier: GPL-3.0-or-later
"""Ansible and its linters do the same with less processor time, while the tests run. Python imports this at its start.

* Ansible sends the sources of a module in a zip file, and compiling them is a third of what a task costs. What is
  compiled is kept under the hash of its source, so the code that runs is the code that was sent.
* These programs build large trees that live to their end: the collector of cycles looks at them less often.
"""

from __future__ import annotations

import _imp
import gc
import marshal
import os
import sys
import zipimport

_SELDOM = (200_000, 50, 100)
_compile, _get = zipimport._compile_source, zipimport._get_module_code
_gotten = {}


def _once(pathname, source, *more):
    place = f"/tmp/.compiled-once-{os.geteuid()}"
    kept = f"{place}/{_imp.source_hash(0, source).hex()}-{len(source)}"
    try:
        with open(kept, "rb") as file:
            code = marshal.loads(file.read())
    except (OSError, EOFError, ValueError):
        code = _compile(pathname, source, *more)
        os.makedirs(place, mode=0o700, exist_ok=True)
        with open(f"{kept}.{os.getpid()}", "wb") as file:
            marshal.dump(code, file)
        os.replace(file.name, kept)
    _imp._fix_co_filename(code, pathname)
    return code


def _asked_twice(importer, name):
    """Python gets the code once for the name of its file, and once to run it."""
    gc.set_threshold(*_SELDOM)
    key = (importer.archive, importer.prefix, name)
    if key not in _gotten:
        _gotten[key] = _get(importer, name)
    return _gotten[key]


zipimport._compile_source, zipimport._get_module_code = _once, _asked_twice
if any(name in word for word in sys.orig_argv[:3] for name in ("bin/ansible", "ansible_test", "pylint", "molecule")):
    gc.set_threshold(*_SELDOM)
