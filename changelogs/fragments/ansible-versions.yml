---
minor_changes:
  - The collection runs on ansible-core 2.16 and later, with or without ``jinja2_native``. The playbooks refuse an older release
    (``docs/controller.md``).
  - "``mysql_ha_databases`` and ``mysql_ha_users`` use the collection ``ansible.mysql``, or else ``community.mysql`` 3.10 or later."
  - On RHEL 8.10, and 9.4 and later, the roles default to ``python3.12`` instead of the retired ``python3.11``. A host on which
    Ansible itself runs with 3.11 keeps it. For other deployed hosts, run ``site`` and ``backup`` before any other playbook.
bugfixes:
  - Galaxy would have rejected the archive. ``make archive`` adds the repository's address, and the role ``drill`` has a README.
  - The expiry check of certificates was off by the UTC offset of the controller.
