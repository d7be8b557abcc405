"""Drills at full load."""
