---
# On the backup host, in check mode: reports the obstacles. A new host gets a copy of PyMySQL for the duration.
- name: Look for PyMySQL
  lossless.mysql_ha.mysql_host_info:
    paths: [/etc/debian_version]
    commands:
      imported: [/usr/bin/python3, -c, import pymysql]
  register: migration_python

- name: Create a temporary directory
  ansible.builtin.tempfile:
    state: directory
  register: migration_scratch
  check_mode: false
  changed_when: false

- name: Check the source
  block:
    - name: Unpack PyMySQL there, without installing it # noqa: command-instead-of-module - the module would install it
      ansible.builtin.shell:
        chdir: "{{ migration_scratch.path }}"
        cmd: |
          set -e
          mkdir -p lists/partial
          apt-get -qq -o Dir::State::lists="$PWD/lists" -o Dir::Cache="$PWD" update
          apt-get -qq -o Dir::State::lists="$PWD/lists" -o Dir::Cache="$PWD" download python3-pymysql
          dpkg-deb --extract python3-pymysql_*.deb .
      check_mode: false
      changed_when: false
      when: migration_python.commands.imported.rc != 0 and migration_python.paths['/etc/debian_version'].exists

    - name: Find the obstacles
      ansible.builtin.import_tasks: migration_copy.yml
      vars:
        migration_environment:
          PYTHONPATH: "{{ migration_scratch.path }}/usr/lib/python3/dist-packages"

    - name: Show the result
      ansible.builtin.debug:
        msg: "{{ migration_stored.obstacles + ['Rows, accounts and grants are compared without --check.', migration_stored.writes] }}"
  always:
    - name: Delete the temporary directory
      ansible.builtin.file:
        path: "{{ migration_scratch.path }}"
        state: absent
      check_mode: false
      changed_when: false
