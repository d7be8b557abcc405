---
# For logs outside the data directory. validate_config.yml has refused a directory that is not the role's to take.
- name: Log directories | Check whether mysqld can write to the directory
  ansible.builtin.command:
    argv: [runuser, -u, mysql, --, test, -w, "{{ __server_log_directory }}"]
  register: __server_log_access
  changed_when: false
  failed_when: false
  check_mode: false

- name: Log directories | Take over a missing or empty directory
  when: __server_log_access.rc != 0
  block:
    - name: Log directories | Give the directory to mysql
      lossless.mysql_ha.mysql_host_files:
        files:
          - {path: "{{ __server_log_directory }}", state: directory, owner: mysql, group: mysql, mode: "0750"}

    - name: Log directories | Label it like the data directory for SELinux
      ansible.builtin.command:
        argv: "{{ __server_labelling + [__server_log_directory] }}"
      loop: [[semanage, fcontext, --add, --equal, /var/lib/mysql], [restorecon, -R]]
      loop_control:
        loop_var: __server_labelling
      register: __server_labelled
      changed_when: true
      failed_when: __server_labelled.rc != 0 and 'already' not in __server_labelled.stderr
      when: ansible_facts.selinux.status | default('disabled') == 'enabled'
