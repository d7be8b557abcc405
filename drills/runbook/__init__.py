"""The drills that follow the runbook and the tutorial, with the commands and the expected output from those pages."""
