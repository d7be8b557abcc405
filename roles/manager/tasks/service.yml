---
# A module that ran here earlier may have created it with its own umask.
- name: Service | Set the permissions of the default parent directory of the failover journals
  ansible.builtin.file:
    path: "{{ __manager_journal_parent }}"
    state: directory
    owner: root
    group: root
    mode: "0755"
  when:
    - manager_journal_directory is match(__manager_journal_parent ~ '/')
    - __manager_host.commands.parent.stdout not in ['', 'root:root 755']

- name: Service | Install the directories, the configuration, the CLI and the unit
  lossless.mysql_ha.mysql_host_files:
    files:
      - {path: "{{ __manager_config | dirname }}", state: directory, owner: root, group: root, mode: "0755"}
      # The setgid bit marks the directory as shared: the collection gives files created in it to that group (journal.py).
      - {path: "{{ manager_journal_directory }}", state: directory, owner: root, group: "{{ __manager_user }}", mode: "02770"}
      - path: "{{ __manager_config }}"
        secret: "{{ lookup('lossless.mysql_ha.template_text', 'manager.json.j2') }}"
        owner: "{{ __manager_user }}"
        group: "{{ __manager_user }}"
        mode: "0600"
        # Validation errors name the invalid line, and quote no values.
        validate: [env, PYTHONDONTWRITEBYTECODE=1, "PYTHONPATH={{ __manager_library }}", "{{ manager_python }}", -m,
                   "{{ __manager_package }}.service", --check, --config]
      - path: /usr/local/bin/mysql-ha
        content: "{{ lookup('ansible.builtin.template', 'mysql-ha.j2') }}"
        owner: root
        group: root
        mode: "0755"
      - {path: /usr/local/share/man/man1, state: any_directory, owner: root, group: root, mode: "0755"}
      - path: /usr/local/share/man/man1/mysql-ha.1
        content: "{{ lookup('ansible.builtin.file', 'share/man/man1/mysql-ha.1', rstrip=false) }}"
        owner: root
        group: root
        mode: "0644"
      - {path: /usr/local/share/bash-completion/completions, state: any_directory, owner: root, group: root, mode: "0755"}
      - path: /usr/local/share/bash-completion/completions/mysql-ha
        content: "{{ lookup('ansible.builtin.file', 'share/bash-completion/completions/mysql-ha', rstrip=false) }}"
        owner: root
        group: root
        mode: "0644"
      - path: /etc/systemd/system/{{ __manager_unit }}.service
        content: "{{ lookup('ansible.builtin.template', 'manager.service.j2') }}"
        owner: root
        group: root
        mode: "0644"
  register: __manager_written

# Do not follow links: the manager's user can write here and must not be able to redirect root.
- name: Service | Share the existing failover journals
  ansible.builtin.file:
    path: "{{ manager_journal_directory }}"
    state: directory
    recurse: true
    follow: false
    group: "{{ __manager_user }}"
    mode: u+rwX,g+rwX,o-rwx
  when:
    - __manager_host.paths[manager_journal_directory].exists
    - __manager_host.commands.unshared.rc != 0 or __manager_host.commands.unshared.stdout != ''

- name: Service | Register the backup host
  ansible.builtin.import_tasks: register_backup_host.yml

- name: Service | Set the owner of the registrations
  ansible.builtin.include_tasks: own_backup_hosts.yml
  when: __manager_copied is changed or not __manager_owns_registrations

- name: Service | Start or restart the manager
  ansible.builtin.include_tasks: restart.yml
  when: not __manager_is_settled
  vars:
    # In check mode, systemd does not know a new unit.
    __manager_starts: "{{ not (ansible_check_mode and __manager_written.changed_paths | select('search', '[.]service$') | list) }}"
