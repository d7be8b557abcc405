"""The consistency check drill: plant differences on a replica under load, and verify what the check finds."""
