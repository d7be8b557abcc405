---
- name: Preflight | Gather the operating system family
  ansible.builtin.setup:
    gather_subset: [min]
  when: ansible_facts.os_family is not defined

- name: Preflight | Load the variables of the operating system family
  ansible.builtin.include_vars: "{{ ansible_facts.os_family | basename | lower }}.yml"

- name: Preflight | Refuse invalid variables
  ansible.builtin.fail:
    msg: "{{ __manager_unclear | join(' ') }}"
  when: __manager_unclear | length > 0
  vars:
    __manager_unclear: "{{ query('lossless.mysql_ha.unclear', 'manager') }}"

# Two inventories may share a manager host. The second must not end the monitoring of the first one's clusters.
- name: Preflight | Protect the other monitored clusters
  when: not manager_forget_clusters | bool
  block:
    - name: Preflight | List the monitored clusters
      ansible.builtin.import_tasks: watched.yml

    - name: Preflight | Check that manager_clusters includes every monitored cluster
      ansible.builtin.assert:
        that: manager_watches.others | length == 0
        fail_msg: >-
          The manager on {{ inventory_hostname }} also monitors {{ manager_watches.others | join(', ') }}, which would
          lose automatic failover. The manager was not changed. To monitor all clusters, list them in manager_clusters,
          or choose another host for this cluster with mysql_ha_manager_hosts. To stop monitoring the others, run the
          playbook lossless.mysql_ha.manager.
        quiet: true

- name: Preflight | Read the packages, the files, the service user and the running manager
  lossless.mysql_ha.mysql_host_info:
    packages: "{{ lookup('lossless.mysql_ha.value', 'manager_packages') }}"
    library: "{{ __manager_library }}"
    paths: ["{{ manager_ca_cert }}", "{{ manager_journal_directory }}"]
    last_change: "{{ __manager_restarts_for }}"
    units: ["{{ __manager_unit }}"]
    commands:
      responses: "{{ __manager_query }}"
      parent: [stat, --dereference, --format, "%U:%G %a", "{{ __manager_journal_parent }}"]
      unshared: [find, -H, "{{ manager_journal_directory }}", (, "!", -group, "{{ __manager_user }}", -o, "!", -type, l,
                 (, "!", -perm, "-660", -o, -perm, "/007", -o, -type, d, "!", -perm, "-110", ), ), -print, -quit]
      group: [id, --name, --group, "{{ __manager_user }}"]
      user: [getent, passwd, "{{ __manager_user }}"]
      owners: [find, "{{ __manager_config | dirname }}", -maxdepth, "1", -name, backup-host.*.json, -printf, "%u\\n"]
  register: __manager_host

- name: Preflight | Install the packages
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: packages
  vars:
    server_install: "{{ __manager_host.missing_packages }}"
  when: __manager_host.missing_packages | length > 0

- name: Preflight | Check the length of the token
  ansible.builtin.assert:
    that: manager_token == '' or manager_token | length >= 16
    fail_msg: >-
      The token is too short: anyone who guesses it can switch primaries. Set mysql_ha_manager_token to at least 16
      characters.
    quiet: true
  no_log: true

- name: Preflight | Create the group of the service
  ansible.builtin.group:
    name: "{{ __manager_user }}"
    system: true
  when: __manager_host.commands.group.stdout != __manager_user

- name: Preflight | Create the unprivileged service user
  ansible.builtin.user:
    name: "{{ __manager_user }}"
    group: "{{ __manager_user }}"
    comment: Manager of MySQL clusters
    system: true
    shell: /usr/sbin/nologin
    home: "{{ __manager_state }}"
    create_home: false
  when: >-
    __manager_host.commands.group.stdout != __manager_user
    or not __manager_host.commands.user.stdout.endswith(':' ~ __manager_state ~ ':/usr/sbin/nologin')
