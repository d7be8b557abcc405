---
# No status file means that the keeper has not run since boot.
- name: Status | Look for the status file
  ansible.builtin.stat:
    path: "{{ __vip_status }}"
    get_checksum: false
  register: __vip_status_file

- name: Status | Read the status file
  ansible.builtin.slurp:
    src: "{{ __vip_status }}"
  register: __vip_status_content
  when: __vip_status_file.stat.exists

- name: Status | Record whether the keeper holds the lease and needs a restart
  ansible.builtin.set_fact:
    __vip_said: "{{ __vip_found }}"
    __vip_holding: "{{ __vip_found.holding | default(false) }}"
    __vip_outdated: "{{ (__vip_found.started_at | default(0) | float) < (__vip_files.files | map(attribute='ctime') | max | float) }}"
  vars:
    __vip_found: "{{ (__vip_status_content.content | b64decode | from_json) if __vip_status_file.stat.exists else {} }}"
