---
breaking_changes:
  - >-
    playbooks - a likely misspelt variable or an empty target stops a playbook that destroys data or moves the primary, including
    ``failover``. Run ``validate`` after the update, and list variables of your own in ``mysql_ha_ignore_variables``.
  - playbooks - a value that ``-e`` has cut at a space is refused, as is a placeholder such as ``YOUR_NAME`` for an operator.
minor_changes:
  - validate - the new playbook checks an inventory without contacting a host.
  - playbooks - unknown variables, misspelt groups, one-run permissions in the inventory and numbers such as ``4:00`` get a warning.
  - >-
    variables - durations and sizes take units (``2s``, ``7d``, ``10G``), and the write and health ports take ``off``. Bare numbers
    keep their meaning. A role's variable takes a unit in the inventory only.
bugfixes:
  - server - a ``server_memory_fraction`` of 60 asked for 60 times the memory. It is refused; write ``0.6`` or ``60%``.
