# SPDX-License-Identifier: GPL-3.0-or-later
"""CPU savings for Ansible and its linters during tests.

A .pth file imports this on the controller, and callback_plugins/packed_once.py sends it with each module.

* Ansible ships a module's sources in a zip file, and compiling them is a third of a task's cost. Compiled code is
  cached under the hash of its source, so the code that runs is the code that was sent.
* These programs build large trees that live until exit, so the garbage collector runs less often.
"""

from __future__ import annotations

import _imp
import gc
import marshal
import os
import sys
import zipimport

_GC_THRESHOLDS = (200_000, 50, 100)
_compile, _get = zipimport._compile_source, zipimport._get_module_code
_code_cache = {}


def cached(source, filename, compile_it):
    cache_dir = f"/tmp/.compiled-once-{os.geteuid()}"
    cache_file = f"{cache_dir}/{_imp.source_hash(0, source).hex()}-{len(source)}.{sys.implementation.cache_tag}"
    try:
        with open(cache_file, "rb") as file:
            code = marshal.loads(file.read())
    except (OSError, EOFError, ValueError):
        code = compile_it()
        os.makedirs(cache_dir, mode=0o700, exist_ok=True)
        with open(f"{cache_file}.{os.getpid()}", "wb") as file:
            marshal.dump(code, file)
        os.replace(file.name, cache_file)
    _imp._fix_co_filename(code, filename)
    return code


def _compile_cached(pathname, source, *more):
    return cached(source, pathname, lambda: _compile(pathname, source, *more))


def _get_code_cached(importer, name):
    """Cache the module's code: Python requests it twice, once for the file name and once to run it."""
    gc.set_threshold(*_GC_THRESHOLDS)
    key = (importer.archive, importer.prefix, name)
    if key not in _code_cache:
        _code_cache[key] = _get(importer, name)
    return _code_cache[key]


zipimport._compile_source, zipimport._get_module_code = _compile_cached, _get_code_cached
if any(
    name in argument for argument in sys.orig_argv[:3] for name in ("bin/ansible", "ansible_test", "pylint", "molecule")
):
    gc.set_threshold(*_GC_THRESHOLDS)
