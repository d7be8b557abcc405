"""The drill that follows the runbook, with the commands and the expected headlines from that page."""
