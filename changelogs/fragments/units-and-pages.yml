---
minor_changes:
  - The list of full backups on the status page and the check of archived binlogs show sizes in binary units (GiB).
  - Clone progress and the consistency and restore verification reports use the same format for durations.
bugfixes:
  - consistency report - the coverage bar of a fully covered table is now drawn full.
