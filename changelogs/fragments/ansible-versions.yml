---
minor_changes:
  - The collection runs on ansible-core 2.16 and later, with or without ``jinja2_native``. The playbooks refuse an older release
    (``docs/controller.md``).
  - "``mysql_ha_databases`` and ``mysql_ha_users`` use the collection ``ansible.mysql``, or else ``community.mysql`` 3.10 or later."
  - On RHEL 8 and 9, ``mysql_ha_rhel_python=python3.12`` moves all services from the retired ``python3.11``.
bugfixes:
  - Galaxy would have rejected the archive. ``make archive`` adds the repository's address, and the role ``drill`` has a README.
  - The expiry check of certificates was off by the UTC offset of the controller.
