---
- name: Service | Create the configuration directory
  ansible.builtin.file:
    path: "{{ __manager_config | dirname }}"
    state: directory
    owner: root
    group: root
    mode: "0755"

# A module that ran here earlier may have created it with its own umask.
- name: Service | Create the default parent directory of the failover journals
  ansible.builtin.file:
    path: /var/lib/lossless-mysql-ha
    state: directory
    owner: root
    group: root
    mode: "0755"
  when: manager_journal_directory is match('/var/lib/lossless-mysql-ha/')

# The setgid bit marks the directory as shared: the collection gives files created in it to that group (journal.py).
- name: Service | Create the failover journal directory, shared with the modules
  ansible.builtin.file:
    path: "{{ manager_journal_directory }}"
    state: directory
    owner: root
    group: "{{ __manager_user }}"
    mode: "02770"

# Do not follow links: the manager's user can write here and must not be able to redirect root.
- name: Service | Share the existing failover journals
  ansible.builtin.file:
    path: "{{ manager_journal_directory }}"
    state: directory
    recurse: true
    follow: false
    group: "{{ __manager_user }}"
    mode: u+rwX,g+rwX,o-rwx

# The manager validates the file before the old one is replaced, and reports the invalid line. No password reaches the
# output: diff is off, and validation errors quote no values.
- name: Service | Write the configuration
  ansible.builtin.template:
    src: manager.json.j2
    dest: "{{ __manager_config }}"
    owner: "{{ __manager_user }}"
    group: "{{ __manager_user }}"
    mode: "0600"
    validate: >-
      /usr/bin/env PYTHONDONTWRITEBYTECODE=1 PYTHONPATH={{ __manager_library }}
      {{ manager_python }} -m {{ __manager_package }}.service --check --config %s
  diff: false

- name: Service | Install the CLI
  ansible.builtin.template:
    src: mysql-ha.j2
    dest: /usr/local/bin/mysql-ha
    owner: root
    group: root
    mode: "0755"

- name: Service | Install the man page and the bash completion
  ansible.builtin.copy:
    src: share/
    dest: /usr/local/share/
    owner: root
    group: root
    mode: "0644"
    directory_mode: "0755"

- name: Service | Install the unit
  ansible.builtin.template:
    src: manager.service.j2
    dest: /etc/systemd/system/{{ __manager_unit }}.service
    owner: root
    group: root
    mode: "0644"
  register: __manager_unit_written

- name: Service | Reload systemd
  ansible.builtin.systemd_service:
    daemon_reload: true
  when: __manager_unit_written is changed  # noqa: no-handler - has to be before the start, not at the end of the play

- name: Service | Register the backup host
  ansible.builtin.include_tasks: register_backup_host.yml

- name: Service | Set the owner of the registrations
  ansible.builtin.include_tasks: own_backup_hosts.yml

- name: Service | Start or restart the manager
  ansible.builtin.include_tasks: restart.yml
  vars:
    __manager_starts: "{{ not (ansible_check_mode and __manager_unit_written is changed) }}"  # systemd may not know it yet
