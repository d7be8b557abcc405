"""Drills of the playbook ``restore_cluster``."""
