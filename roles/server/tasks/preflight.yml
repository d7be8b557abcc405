---
- name: Preflight | Load the variables
  ansible.builtin.import_tasks: variables.yml

- name: Preflight | Refuse invalid variables
  ansible.builtin.fail:
    msg: "{{ __server_unclear | join(' ') }} Nothing was changed."
  when: __server_unclear | length > 0
  vars:
    __server_unclear: "{{ query('lossless.mysql_ha.unclear', 'server') }}"

- name: Preflight | Check that the distribution is supported
  ansible.builtin.assert:
    that:
      - ansible_facts.distribution in __server_supported
      - >-
        __server_unreleased | bool
        or (ansible_facts.distribution_major_version | int) >= __server_supported[ansible_facts.distribution]
    fail_msg: >-
      {{ inventory_hostname }} runs {{ ansible_facts.distribution }} {{ ansible_facts.distribution_version }}. This role
      supports {{ __server_supported | dictsort | map('join', ' ') | join(', ') }} and later.
    quiet: true

- name: Preflight | Check that the package source has MySQL
  ansible.builtin.assert:
    that: server_install_from != 'distribution' or __server_distribution_has_mysql | bool
    fail_msg: >-
      {{ ansible_facts.distribution }} {{ ansible_facts.distribution_release }} has no MySQL packages (it ships MariaDB,
      whose replication is incompatible). Set server_install_from to mysql_repository, percona_repository or present.
    quiet: true

- name: Preflight | Check that this host is a database host
  ansible.builtin.assert:
    that: inventory_hostname in __server_host_names
    fail_msg: >-
      {{ inventory_hostname }} is not among server_hosts ({{ __server_host_names | join(', ') }}). Set mysql_ha_hosts to
      the group of the database hosts.
    quiet: true

- name: Preflight | Read the host
  ansible.builtin.import_tasks: host.yml

# mysqld binds its admin port to one address. Behind NAT, or if /etc/hosts maps the host's name to 127.0.1.1, mysqld
# would fail to start or be unreachable.
- name: Preflight | Check that the admin address is local
  ansible.builtin.assert:
    that: >-
      __server_admin_means in __server_addresses
      or (__server_admin_means is match('127[.]|::1$') and __server_admin_means == server_admin_address)
    fail_msg: >-
      Cannot bind the admin port of {{ inventory_hostname }} to {{ server_admin_address }}, which
      {{ 'does not resolve on that host' if __server_admin_means == ''
      else 'is not one of its addresses' if __server_admin_means == server_admin_address
      else 'resolves there to ' ~ __server_admin_means ~ ', where other hosts cannot reach it' }}. Its addresses are
      {{ __server_addresses | reject('match', 'fe80:') | join(', ') }}.
      Set mysql_ha_address on the host to the one that the other servers use. Nothing was changed.
    quiet: true
  vars:
    # Ansible finds the addresses only on a host that has the program ip.
    __server_addresses: >-
      {{ ansible_facts.all_ipv4_addresses + ansible_facts.all_ipv6_addresses if ansible_facts.all_ipv4_addresses is defined
         else __server_host.commands.addresses.stdout.split() }}
    __server_admin_means: "{{ __server_host.commands.admin_address.stdout.split() | first | default('') }}"

- name: Preflight | Refuse a server_id that is invalid or not unique
  ansible.builtin.fail:
    msg: >-
      The server_id values are {{ __server_ids }}; each must be unique and between 1 and 4294967295. They are derived
      from the hosts' IPv4 addresses. If a host has no IPv4 address in mysql_ha_address or ansible_host, or two hosts
      share one, set mysql_ha_server_id on the host.
  when: not 1 <= server_id | int <= 4294967295 or __server_ids.values() | unique | length < __server_ids | length

- name: Preflight | Check that server_settings is a mapping
  ansible.builtin.assert:
    that: server_settings is mapping
    fail_msg: >-
      server_settings must be a mapping. Write it in a YAML file, or as JSON: -e '{"server_settings":
      {"long_query_time": 1}}'. Nothing was changed.
    quiet: true

- name: Preflight | Refuse protected options in server_settings
  ansible.builtin.assert:
    that: __server_forbidden_settings | length == 0
    fail_msg: >-
      server_settings must not contain {{ __server_forbidden_settings | join(', ') }}: a guarantee of the collection
      depends on it, or a variable of this role sets it. Remove it from server_settings.
    quiet: true
  vars:
    __server_forbidden_settings: "{{ lookup('lossless.mysql_ha.derived', 'protected_settings') }}"

- name: Preflight | Check a custom certificate
  ansible.builtin.import_tasks: tls_check.yml
  vars:
    __server_tls_checked: database
