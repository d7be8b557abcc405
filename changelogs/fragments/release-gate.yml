---
minor_changes:
  - >-
    ``make demo`` takes about two minutes, ends with a healthy cluster, and says what to try next. ``make test`` takes under ten
    minutes; ``make test-extended`` runs the tests that have left it.
  - >-
    ``make release-gate`` checks one commit on MySQL 8.4, and ``make archive`` needs a commit that has passed it.
    ``make release-check`` runs all other tests, the oldest result first. ``docs/test-coverage.md`` shows the age of the results.
breaking_changes:
  - >-
    ``make demo``, ``make test`` and ``make system`` replace the lab's hosts, with their data. To keep a lab, give these commands
    another one with ``LAB_NAME=``.
bugfixes:
  - "``make test`` failed after ``make demo``, and an interrupted run left its containers running."
  - The lab's fault ``clock_step`` kept mysqld from starting on Debian 12.
