"""The drills of the standby city and of the last server. They take their commands from the runbook."""
