---
# On a database host, after restore_inspect.yml: describes the server that it has or will get.
- name: Read the options of mysqld, and the release that the distribution offers
  lossless.mysql_ha.mysql_host_info:
    commands:
      options: [my_print_defaults, mysqld, server]
      # Builds differ in this default.
      character_set: [sh, -c, "PATH=$PATH:/usr/sbin mysqld --no-defaults --verbose --help | sed -n 's/^character-set-server  */--character_set_server=/p'"]
      seasons: [sh, -c, 'date -d 1/1 +%z; date -d 7/1 +%z']
      offered: >-
        {{ ['true'] if restore_inspected.host.version or server_install_from != 'distribution'
           else ['apt-cache', 'show', '--no-all-versions', 'mysql-server'] if ansible_facts.os_family == 'Debian'
           else ['dnf', '--quiet', 'repoquery', '--latest-limit=1', '--queryformat=Version: %{version}']
                + lookup('lossless.mysql_ha.value', 'server_packages') }}
  register: migration_host

- name: Describe the server
  ansible.builtin.set_fact:
    migration_interpreter: "{{ server_python }}"
    migration_target: >-
      {{ {'name': inventory_hostname,
          'version': restore_inspected.host.version or (__server_series if server_install_from is search('_repository$')
            else migration_host.commands.offered.stdout | regex_findall('(?m)^Version: ([0-9.]+)') | first | default('')),
          'server_id': server_id | int,
          'options': migration_host.commands.character_set.stdout.splitlines() + migration_host.commands.options.stdout.splitlines(),
          'settings': server_settings,
          'utc_offset': ansible_facts.date_time.tz_offset,
          'has_dst': migration_host.commands.seasons.stdout.split() | unique | length > 1} }}
