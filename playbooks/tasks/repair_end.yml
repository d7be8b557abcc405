---
# Ends the rounds, and chooses the hosts of the plays that follow.
- name: Choose the hosts to deploy, or note that the cluster serves
  ansible.builtin.add_host:
    name: "{{ item }}"
    groups: ["{{ 'lossless_to_deploy' if repair_deploys else 'lossless_serving' }}"]
  loop: >-
    {{ (repair_step.members or groups.all) if repair_deploys else [] if repair_topology.advice.outage else [inventory_hostname] }}
  changed_when: false
  vars:
    repair_deploys: "{{ repair_step.action == 'deploy' and groups.lossless_to_deploy is undefined and not ansible_check_mode }}"
