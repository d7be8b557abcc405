---
minor_changes:
  - >-
    Messages, task names, status headlines and the manual use standard terminology. Codes, verdicts, JSON fields and
    values, and metrics are unchanged. Scripts that match message text or task names must be updated.
