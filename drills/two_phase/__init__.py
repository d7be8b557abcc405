"""The drill ``two_phase_commit``: after kill -9 under load, the rows must equal a binlog replay. See run.py."""
