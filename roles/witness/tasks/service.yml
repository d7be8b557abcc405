---
- name: Service | Install the packages
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: packages
  vars:
    server_install: "{{ __witness_host.missing_packages }}"
  when: __witness_host.missing_packages | length > 0

- name: Service | Install the library of the services
  lossless.mysql_ha.mysql_host_library:
    path: "{{ __witness_library }}"
    archive: "{{ lookup('lossless.mysql_ha.library_archive', inline=true) }}"
  when: __witness_host.library != lookup('lossless.mysql_ha.library_archive', digest=true)

- name: Service | Create the group of the service
  ansible.builtin.group:
    name: "{{ __witness_user }}"
    system: true
  when: __witness_host.commands.group.stdout != __witness_user

- name: Service | Create the unprivileged service user
  ansible.builtin.user:
    name: "{{ __witness_user }}"
    group: "{{ __witness_user }}"
    comment: Witness of a MySQL cluster
    system: true
    shell: /usr/sbin/nologin
    home: /nonexistent
    create_home: false
  when: __witness_host.commands.group.stdout != __witness_user

- name: Service | Install the directories, the configuration and the unit
  lossless.mysql_ha.mysql_host_files:
    files:
      - {path: "{{ __witness_etc | dirname }}", state: directory, owner: root, group: root, mode: "0755"}
      - {path: "{{ __witness_etc }}", state: directory, owner: root, group: "{{ __witness_user }}", mode: "0750"}
      - {path: "{{ __witness_directory }}", state: directory, owner: "{{ __witness_user }}", group: "{{ __witness_user }}", mode: "0700"}
      - path: "{{ __witness_config }}"
        secret: "{{ lookup('lossless.mysql_ha.template_text', 'witness.json.j2') }}"
        owner: "{{ __witness_user }}"
        group: "{{ __witness_user }}"
        mode: "0600"
        validate: "{{ __witness_run + [__witness_package ~ '.service', '--check', '--config'] }}"
      - path: /etc/systemd/system/{{ __witness_unit }}.service
        content: "{{ lookup('ansible.builtin.template', 'witness.service.j2') }}"
        owner: root
        group: root
        mode: "0644"

- name: Service | Install mysql-ha-decrypt
  lossless.mysql_ha.mysql_host_files:
    files: ["{{ __witness_decrypt }}"]
  when: not witness_is_sidecar | bool

- name: Service | Issue or install the certificate
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: certificate
  vars:
    __server_certificate_use: witness
    server_certificate_directory: "{{ __witness_etc }}/tls"
    __server_tls_renews: true
    server_certificate_group: "{{ __witness_user }}"

- name: Service | Store the hashes of the passwords
  ansible.builtin.import_tasks: accounts.yml

- name: Service | Read when the witness started, and when its files last changed
  lossless.mysql_ha.mysql_host_info:
    last_change: "{{ __witness_restarts_for }}"
    units: ["{{ __witness_unit }}"]
    commands:
      started: [stat, --format, "%.6Y", "/run/{{ __witness_unit }}/started"]
  register: __witness_files

# One at a time, so that the others acknowledge meanwhile. systemd returns once the witness listens.
- name: Service | Start the witness, or restart it if its files changed
  ansible.builtin.systemd_service:
    name: "{{ __witness_unit }}"
    state: "{{ 'restarted' if __witness_is_outdated else 'started' }}"
    enabled: true
  throttle: 1
  when: __witness_is_outdated or not __witness_files.units[__witness_unit].values() is all
  vars:
    __witness_is_outdated: "{{ __witness_files.commands.started.stdout | float < __witness_files.last_change }}"
