# SPDX-License-Identifier: BSD-2-Clause
"""The version of the collection, for hosts that have no galaxy.yml. Pure."""

from __future__ import annotations

VERSION = "0.3.0"
