"""Drills of changes that a cluster goes through once: a new series, encryption at rest, and its migration."""
