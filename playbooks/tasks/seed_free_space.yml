---
# Sets seed_free_bytes, the free disk space for the new server's data directory, which is checked before the clone.
- name: Gather the mounted file systems
  ansible.builtin.setup:
    gather_subset: [mounts]

- name: Record the free space for the data directory
  ansible.builtin.set_fact:
    seed_free_bytes: "{{ (seed_mounts | sort(attribute='mount') | last).size_available }}"
  when: seed_mounts | length > 0
  vars:
    seed_datadir: "{{ server_datadir | default('/var/lib/mysql') }}/"
    seed_mounts: >-
      {%- set found = [] -%}
      {%- for each in ansible_facts.mounts | default([]) if each.size_available is defined -%}
      {%- if seed_datadir.startswith(each.mount.rstrip('/') ~ '/') -%}{%- set _ = found.append(each) -%}{%- endif -%}
      {%- endfor -%}
      {{ found }}
