---
# Entry point: adds to the repository what the recovery target needs and only the off-site copy still has. The services
# keep running. The remote is contacted only if the repository does not suffice.
- name: Recall | Look for the off-site configuration and the library
  ansible.builtin.stat:
    path: "{{ __backup_item }}"
    get_checksum: false
  loop:
    - "{{ __backup_configuration }}/offsite.json"
    - "{{ __backup_library }}/{{ __backup_package | replace('.', '/') }}/recalled.py"
  loop_control:
    loop_var: __backup_item
  register: __backup_recall_parts

- name: Recall | Report a backup host that cannot download
  ansible.builtin.debug:
    msg: >-
      Continuing with the local repository alone. To reach into the off-site copy, first update {{ inventory_hostname }}
      with the playbook lossless.mysql_ha.backup.
  when: __backup_recall_parts.results | rejectattr('stat.exists') | list | length > 0

- name: Recall | Download from the off-site copy
  when: __backup_recall_parts.results | rejectattr('stat.exists') | list | length == 0
  block:
    - name: Recall | Gather the operating system facts
      ansible.builtin.setup:
        gather_subset: [min, distribution]
      when: >-
        ['os_family', 'distribution_version'] | difference(ansible_facts.keys()) | length > 0

    - name: Recall | Load the variables of the operating system family
      ansible.builtin.include_vars: "{{ ansible_facts.os_family | basename | lower }}.yml"

    - name: Recall | Download what the restore needs
      ansible.builtin.include_tasks: offsite_download.yml
      vars:
        __backup_from: "{{ {'cluster': backup_cluster, 'directory': backup_directory, 'remote': backup_offsite_remote} }}"
        __backup_download:
          accept_existing: true
          only_add: true
          since: "{{ backup_recall_since | default('') }}"

    - name: Recall | Record that check mode cannot plan the restore
      ansible.builtin.set_fact:
        backup_recall_pending: true
      when: ansible_check_mode and __backup_download_plan is changed
