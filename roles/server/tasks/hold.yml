---
# Entry point: holds the server's packages, or with server_hold_released lifts that for an update.
- name: Hold | Install the plugin that locks versions on the RHEL family
  ansible.builtin.include_tasks: packages.yml
  vars:
    server_install: [python3-dnf-plugin-versionlock]
  when: ansible_facts.os_family == 'RedHat' and lookup('lossless.mysql_ha.value', 'mysql_ha_hold_packages')

- name: Hold | Hold or release the packages of the server
  lossless.mysql_ha.mysql_host_holds:
    state: "{{ ('released' if server_hold_released | default(false) else 'held') if __server_holds else 'absent' }}"
    same_series: "{{ __server_holds and server_hold_same_series | default(false) }}"
  vars:
    __server_holds: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_hold_packages') }}"
  register: __server_held
  # apt-mark does not wait for another package manager.
  until: __server_held.msg | default('') is not search('lock')
  retries: 24
  delay: 5
