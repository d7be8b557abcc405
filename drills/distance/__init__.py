"""Drills for the loss and the partition of a zone or city."""
