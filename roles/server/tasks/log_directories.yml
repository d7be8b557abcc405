---
# For logs outside the data directory. validate_config.yml has refused a directory that is not the role's to take.
- name: Log directories | Check whether mysqld can write to the directory
  ansible.builtin.command:
    argv: [runuser, -u, mysql, --, test, -w, "{{ __server_log_directory }}"]
  register: __server_log_access
  changed_when: false
  failed_when: false
  check_mode: false

- name: Log directories | Give a missing or empty directory to mysql
  lossless.mysql_ha.mysql_host_files:
    files:
      - {path: "{{ __server_log_directory }}", state: directory, owner: mysql, group: mysql, mode: "0750"}
  when: __server_log_access.rc != 0

# The test above runs in Ansible's SELinux domain, so it says nothing about mysqld's.
- name: Log directories | Label the directory for SELinux
  when: ansible_facts.selinux.status | default('disabled') == 'enabled'
  block:
    - name: Log directories | Read its owner and its label
      ansible.builtin.command:
        argv: [stat, --dereference, --format=%U %C, "{{ __server_log_directory }}"]
      register: __server_log_label
      changed_when: false
      failed_when: false
      check_mode: false

    - name: Log directories | Label it like the data directory
      ansible.builtin.command:
        argv: "{{ __server_labelling + [__server_log_directory] }}"
      loop: [[semanage, fcontext, --add, --equal, /var/lib/mysql], [restorecon, -R]]
      loop_control:
        loop_var: __server_labelling
      register: __server_labelled
      changed_when: true
      failed_when: __server_labelled.rc != 0 and 'already' not in __server_labelled.stderr
      when: __server_log_label.stdout is match('mysql ') and ':mysqld_' not in __server_log_label.stdout
