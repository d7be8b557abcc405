# SPDX-License-Identifier: GPL-3.0-or-later
"""The release gate, which checks one commit, and the rotation of all other suites and drills (tests/README.md)."""
