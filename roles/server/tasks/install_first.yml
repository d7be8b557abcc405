---
# Before MySQL is installed on a host without data.
- name: Install | Refuse a named time zone, which a new server does not know
  ansible.builtin.fail:
    msg: >-
      server_settings has default_time_zone: {{ __server_named_zones | first }}, but the new server on {{ inventory_hostname }}
      would have no time zone tables, and would not start. Use an offset, such as '+00:00', or SYSTEM. Nothing was changed.
  vars:
    __server_named_zones: >-
      {{ server_settings | dict2items | selectattr('key', 'match', '(?i)(loose.)?default.time.zone$') | map(attribute='value')
         | map('string') | reject('match', '(?i)[^a-z]*(system[^a-z]*)?$') | list }}
  when: __server_named_zones | length > 0

# Debian packages initialize the data directory, and these settings cannot be changed afterwards.
- name: Install | Give the package the settings of the data directory
  when: ansible_facts.os_family == 'Debian' and __server_initial_settings | length > 0
  block:
    - name: Install | Write them to a temporary option file
      lossless.mysql_ha.mysql_host_files:
        files:
          - {path: "{{ __server_initial_config | dirname }}", state: any_directory, mode: "0755"}
          - path: "{{ __server_initial_config }}"
            content: |
              [mysqld]
              {% for setting in __server_initial_settings %}
              {{ setting.key }} = {{ setting.value }}
              {% endfor %}
            mode: "0644"

    - name: Install | Answer the question of the vendors' packages about table names
      ansible.builtin.command:
        argv: [debconf-set-selections]
        stdin: mysql-server mysql-server/lowercase-table-names select Enabled
      changed_when: true
      when: "'1' in __server_initial_settings | selectattr('key', 'search', '(?i)lower') | map(attribute='value') | map('string')"
