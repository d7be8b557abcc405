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

- name: Service | List the manager's program and configuration files
  ansible.builtin.find:
    paths:
      - "{{ __manager_library }}"
      - "{{ __manager_config | dirname }}"
      - /etc/systemd/system
    patterns:
      - "*.py"
      - "{{ __manager_config | basename }}"
      - "{{ __manager_unit }}.service"
    recurse: true
  register: __manager_files

# Never restart a manager during a failover. Status -1 means that the manager is not running.
- name: Service | Wait until no failover is in progress
  ansible.builtin.uri:
    url: http://localhost/health
    unix_socket: "{{ __manager_socket }}"
    status_code: [-1, 200, 503]
  register: __manager_said
  until: __manager_said.status == -1 or __manager_said.json.acting == 0
  retries: "{{ manager_start_timeout | int }}"
  delay: 1
  changed_when: false
  check_mode: false

- name: Service | Start the manager, or restart it if its files changed
  ansible.builtin.systemd_service:
    name: "{{ __manager_unit }}"
    state: "{{ 'restarted' if __manager_said.status != -1 and __manager_outdated else 'started' }}"
    enabled: true
  throttle: 1
  when: not (ansible_check_mode and __manager_unit_written is changed)  # systemd may not know it yet
  vars:
    __manager_outdated: >-
      {{ (__manager_said.json.started_at | default(0) | float)
         < (__manager_files.files | map(attribute='ctime') | max | float) }}
