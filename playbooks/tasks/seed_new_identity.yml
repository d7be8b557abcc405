---
# Gives a new server_uuid to each of seed_new that belongs to the cluster as it was before a restore. A clone keeps the
# server_uuid, and that one has GTIDs of discarded transactions. Variables: as in seed_clone.yml.
- name: Find out why the servers cannot be cloned
  ansible.builtin.include_tasks: {file: seed_clone.yml, apply: {check_mode: true}}
  vars:
    seed_looks: true
    seed_minds: []

- name: Replace the identities
  become: true
  vars:
    seed_retired: >-
      {{ seed_cloned.results | selectattr('evidence.reasons', 'defined') | map(attribute='evidence.reasons') | flatten
         | selectattr('code', 'equalto', 'server_retired') | map(attribute='evidence.member') | list }}
  block:
    - name: Delete the file with the server_uuid
      ansible.builtin.file:
        path: "{{ hostvars[item].seed_server.datadir }}/auto.cnf"
        state: absent
      delegate_to: "{{ item }}"
      loop: "{{ seed_retired }}"

    - name: Restart mysqld, which generates a new one
      ansible.builtin.systemd_service:
        name: "{{ hostvars[item].seed_server.unit }}"
        state: restarted
      delegate_to: "{{ item }}"
      loop: "{{ seed_retired }}"
