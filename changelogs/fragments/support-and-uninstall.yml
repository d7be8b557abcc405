---
minor_changes:
  - The playbook ``support_bundle`` collects the status, settings and logs of all hosts, without secrets or rows.
  - The playbook ``uninstall`` removes the collection, and leaves MySQL running with its data.
