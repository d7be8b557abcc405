---
# What is free where the data directory of a new server lies, for the check before the clone. Sets seed_free_bytes.
- name: File systems
  ansible.builtin.setup:
    gather_subset: [mounts]

- name: Free where the data directory is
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
