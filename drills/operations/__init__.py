"""Drills of what years in production bring: rebuilds, reboots, expiring certificates, and applications."""
