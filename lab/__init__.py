"""The lab: realistic hosts on one machine, each with systemd, sshd, mysqld and its own addresses.

Run ``python -m lab --help``. Nothing here is part of the built collection.
"""
