# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the lookups must do to behave alike on every supported ansible-core.

Before 2.19, the result of a template is parsed as a Python literal, a value encrypted inline is not a ``str``, and
``hostvars`` returns a template that it cannot render unchanged.
"""

from __future__ import annotations

import datetime
import re
from typing import Any, Callable, Mapping

from ansible.errors import AnsibleLookupError
from ansible.release import __version__

OLDEST = (2, 16)


def _series(version: str) -> tuple[int, ...]:
    return tuple(int(part) for part in version.split(".")[:2])


PARSES_RESULTS = _series(__version__) < (2, 19)


def require_supported(version: str = __version__) -> None:
    """Refuse an ansible-core that is too old. Ansible itself only warns about ``requires_ansible``."""
    if _series(version) < OLDEST:
        oldest = ".".join(map(str, OLDEST))
        raise AnsibleLookupError(
            f"This is ansible-core {version}, but lossless.mysql_ha needs {oldest} or later. Nothing was changed. With"
            " Python 3.10 or later, run: python3 -m venv ~/ansible-venv && . ~/ansible-venv/bin/activate && pip install"
            f" 'ansible-core>={oldest}'. In AWX or AAP, choose a newer execution environment."
        )


def _map_scalars(convert: Callable[[Any], Any], value: Any) -> Any:
    if isinstance(value, Mapping):
        return {key: _map_scalars(convert, entry) for key, entry in value.items()}
    if isinstance(value, (list, tuple)):
        return [_map_scalars(convert, entry) for entry in value]
    return convert(value)


def decrypt(value: Any) -> Any:
    """Replace each ``!vault`` value, at any depth, with its text."""
    if not PARSES_RESULTS:
        return value
    return _map_scalars(lambda each: each.data if getattr(each, "__ENCRYPTED__", False) is True else each, value)


def read_host_variable(host_vars: Mapping[str, Any], name: str, host: str) -> Any:
    """Return a variable from ``hostvars``, and refuse one that refers to an undefined variable."""

    def check(each: Any) -> Any:
        if isinstance(each, str) and not hasattr(each, "__UNSAFE__") and re.search(r"(?s)\{\{.*\}\}", each):
            raise AnsibleLookupError(
                f"{name} of {host} cannot be evaluated: it refers to hostvars, or to a variable that is undefined for"
                " that host. Define that variable in the inventory, or write the value itself."
            )
        return each

    return decrypt(_map_scalars(check, host_vars[name])) if PARSES_RESULTS else host_vars[name]


def keep_text(value: Any) -> Any:
    """Mark the strings in a lookup's result, so that the series ``8.4`` or the password ``1e5`` stays a string.

    A date becomes the text that it would be in JSON: it is no literal, and would turn its whole mapping into a string.
    """
    if not PARSES_RESULTS:
        return value
    # Later releases deprecate this module.
    from ansible.utils.unsafe_proxy import NativeJinjaUnsafeText

    def mark(each: Any) -> Any:
        each = each.isoformat() if isinstance(each, datetime.date) else each
        return NativeJinjaUnsafeText(each) if isinstance(each, str) else each

    return _map_scalars(mark, value)
