---
minor_changes:
  - The runbook is indexed by the headlines of ``mysql-ha status``, and the alerts link to its new sections.
  - Unless all is well, the first line of a playbook's topology summary ends with the manager's headline for that state.
  - The refusal ``may_be_acknowledged`` counts the archived row changes by table, and names transactions that were not decoded.
bugfixes:
  - >-
    After 1,000 newer entries, the manager's history dropped a failover that was not acknowledged, and a withdrawn proof that was
    not given up.
