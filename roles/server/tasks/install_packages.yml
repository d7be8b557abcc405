---
# A database server must not send telemetry. The agent comes with Percona's packages and would start immediately.
- name: Install | Mask the Percona telemetry agent
  ansible.builtin.systemd_service:
    name: percona-telemetry-agent
    masked: true
  when: server_install_from == 'percona_repository'

- name: Install | Install the packages on Debian and Ubuntu
  ansible.builtin.include_tasks: install_debian.yml
  when: ansible_facts.os_family == 'Debian'

- name: Install | Install the packages on the RHEL family
  ansible.builtin.include_tasks: install_redhat.yml
  when: ansible_facts.os_family == 'RedHat'
