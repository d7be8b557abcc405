---
# Rejoins old primaries. A server without errant transactions (its pre-start check may have rewound them) rejoins by
# auto-position; otherwise they are archived and the server is cloned.
# Variable: bring_back_since, in seconds since the epoch. A rewind after that time belongs to this run.
# Sets bring_back_result, {server: {how, errant, archive: {path, manifest}}}, and bring_back_topology. The manifest is
# read from its file after the rejoin (without the list of transactions), not taken from the module's result.
- name: Wait until every member has started
  lossless.mysql_ha.mysql_topology_info:
  register: bring_back_before
  until: bring_back_before.servers.values() | rejectattr('answered') | list | length == 0 or bring_back_before.restart_loops | length > 0
  retries: 60
  delay: 1

- name: Stop at a restart loop
  ansible.builtin.import_tasks: refuse_restart_loop.yml
  vars:
    waited_topology: "{{ bring_back_before }}"

- name: Wait for the automatic rejoin, which may be a clone
  delegate_to: "{{ bring_back_member.name }}"
  become: true
  # A unit has a job until it has started. The file exists during a clone.
  ansible.builtin.shell: |
    waited=0
    while [ $waited -lt 30 ] && [ -n "$(systemctl list-jobs --no-legend 'mysql*' lossless-mysql-ha-rejoin.service)" ] ||
      { [ $waited -lt 3600 ] && [ -e /var/lib/lossless-mysql-ha/rejoin/clone.json ]; }
    do
      # The next task reports a restart loop.
      [ -z "$(find /run/lossless-mysql-ha-failed-starts -newermt '-5 seconds' 2>/dev/null)" ] || break
      sleep 1; waited=$((waited + 1))
    done
  changed_when: false
  loop: "{{ query('lossless.mysql_ha.members') }}"
  loop_control:
    loop_var: bring_back_member
    label: "{{ bring_back_member.name }}"

- name: Wait until every member is reachable
  lossless.mysql_ha.mysql_topology_info:
  register: bring_back_before
  until: bring_back_before.servers.values() | rejectattr('answered') | list | length == 0 or bring_back_before.restart_loops | length > 0
  retries: 60
  delay: 1

- name: Stop at a restart loop
  ansible.builtin.import_tasks: refuse_restart_loop.yml
  vars:
    waited_topology: "{{ bring_back_before }}"

- name: Show the errant transactions
  ansible.builtin.debug:
    msg: "{{ bring_back_before.errant or 'no server has errant transactions' }}"

- name: Archive the errant transactions
  delegate_to: "{{ bring_back_server }}"
  become: true
  lossless.mysql_ha.mysql_binlog_archive:
    gtids: "{{ bring_back_before.errant[bring_back_server] }}"
    cluster: "{{ mysql_ha_cluster_name }}"
  loop: "{{ bring_back_before.errant.keys() | list }}"
  loop_control:
    loop_var: bring_back_server
  register: bring_back_archives

- name: Limit the attempts to converge
  ansible.builtin.set_fact:
    bring_back_attempts_left: 20

- name: Converge replication
  ansible.builtin.include_tasks: bring_back_converge.yml

- name: Wait until the cluster is lossless
  lossless.mysql_ha.mysql_topology_info:
  register: bring_back_topology
  until: bring_back_topology.verdict == 'lossless'
  retries: 30
  delay: 1

- name: Find the records of rewinds and automatic clones
  delegate_to: "{{ bring_back_member.name }}"
  become: true
  ansible.builtin.find:
    paths: /var/lib/lossless-mysql-ha/rejoin
    patterns: [rejoin.json, cloned.json]
  loop: "{{ query('lossless.mysql_ha.members') }}"
  loop_control:
    loop_var: bring_back_member
    label: "{{ bring_back_member.name }}"
  register: bring_back_written

- name: Read the newest record of each server
  delegate_to: "{{ bring_back_found.bring_back_member.name }}"
  become: true
  ansible.builtin.slurp:
    src: "{{ (bring_back_found.files | max(attribute='mtime')).path }}"
  loop: "{{ bring_back_written.results | selectattr('matched') }}"
  loop_control:
    loop_var: bring_back_found
    label: "{{ bring_back_found.bring_back_member.name }}"
  register: bring_back_records

- name: Read the archive manifests on the rejoined servers
  delegate_to: "{{ bring_back_archive.server }}"
  become: true
  ansible.builtin.slurp:
    src: "{{ bring_back_archive.path }}/manifest.json"
  loop: >-
    {{ bring_back_records.results
       | lossless.mysql_ha.rejoin_evidence(archives=bring_back_archives.results, errant=bring_back_before.errant, since=bring_back_since) }}
  loop_control:
    loop_var: bring_back_archive
    label: "{{ bring_back_archive.server }}"
  register: bring_back_manifests

- name: Record the rejoin results
  ansible.builtin.set_fact:
    bring_back_result: >-
      {%- set result = {} -%}
      {%- for read in bring_back_manifests.results -%}
      {%- set archive = read.bring_back_archive -%}
      {%- set _ = result.update({archive.server: {'how': archive.how,
        'errant': archive.errant,
        'archive': {'path': archive.path, 'manifest': read.content | b64decode | from_json
          | dict2items | rejectattr('key', 'equalto', 'transactions') | items2dict}}}) -%}
      {%- endfor -%}
      {{ result }}
