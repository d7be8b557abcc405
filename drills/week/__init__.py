"""A week in two hours: one manager and its keepers under load, single faults and short schedules."""
