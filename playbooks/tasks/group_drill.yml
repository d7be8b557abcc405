---
# Takes the primary from an InnoDB Cluster while an application writes through Router, then checks that every member has
# every acknowledged transaction. The cluster is healthy again afterwards.
- name: Read the topology before the fault
  lossless.mysql_ha.mysql_topology_info:
  register: drill_before

- name: Check that the cluster can survive the loss of its primary
  ansible.builtin.assert:
    that:
      - drill_scenario in ['primary_crash', 'primary_hang', 'switchover']
      - drill_before.verdict == 'group_ok'
      - drill_before.innodb_cluster.defaultReplicaSet.topologyMode == 'Single-Primary'
    fail_msg: >-
      Cannot run the drill: drill_scenario must be primary_crash, primary_hang or switchover, and the InnoDB Cluster must
      be in single-primary mode with status OK. {{ drill_before.summary | first }}
    quiet: true

- name: Install the drill programs
  ansible.builtin.include_role:
    name: lossless.mysql_ha.drill
    public: true

- name: Inject the fault under load
  block:
    - name: Start the writer
      ansible.builtin.include_role:
        name: lossless.mysql_ha.drill
        tasks_from: start
      vars:
        drill_primary: "{{ drill_old }}"
        drill_primary_uuid: "{{ drill_before.primary_uuid }}"

    - name: Inject the fault
      ansible.builtin.include_tasks: drill_fault.yml
      vars:
        drill_fault_action: inject
      when: drill_scenario != 'switchover'

    - name: Switch over
      ansible.builtin.include_tasks: group_set_primary.yml
      when: drill_scenario == 'switchover'

    - name: Wait for the group to elect a new primary
      lossless.mysql_ha.mysql_topology_info:
      register: drill_after
      until: drill_after.primary not in [none, drill_old]
      retries: "{{ lookup('lossless.mysql_ha.value', 'drill_patience') }}"
      delay: 1

    - name: Wait for the new primary to acknowledge writes
      ansible.builtin.include_role:
        name: lossless.mysql_ha.drill
        tasks_from: wait
      vars:
        drill_wait_uuid: "{{ drill_after.primary_uuid }}"
        drill_wait_count: "{{ drill_acknowledgements_after }}"

  always:
    - name: Stop the writer
      ansible.builtin.include_role:
        name: lossless.mysql_ha.drill
        tasks_from: stop

    - name: Undo the fault
      ansible.builtin.include_tasks: drill_fault.yml
      vars:
        drill_fault_action: heal
      when: drill_scenario != 'switchover'

- name: Wait for the old primary to rejoin automatically
  lossless.mysql_ha.mysql_topology_info:
  register: drill_final
  until: drill_final.verdict == 'group_ok'
  retries: "{{ lookup('lossless.mysql_ha.value', 'drill_patience') }}"
  delay: 1

- name: Check every member for the acknowledged transactions
  ansible.builtin.include_role:
    name: lossless.mysql_ha.drill
    tasks_from: check
  vars:
    drill_checker:
      servers: >-
        {% set servers = [] -%}
        {% for m in query('lossless.mysql_ha.members') -%}
        {% set _ = servers.append({'name': m.name, 'address': m.host, 'port': m.replication_port,
                                   'role': 'primary' if m.name == drill_final.primary else 'replica'}) -%}
        {% endfor -%}
        {{ servers }}

- name: Read the result of the check
  delegate_to: "{{ drill_app_host }}"
  become: true
  ansible.builtin.slurp:
    src: "{{ drill_directory }}/checked.json"
  register: drill_read

- name: Report the result
  vars:
    drill_checked: "{{ drill_read.content | b64decode | from_json }}"
    drill_wrong: >-
      {% set found = [] -%}
      {% for server in drill_checked.servers -%}
      {% if server.error -%}
      {% set _ = found.append(server.name ~ ': ' ~ server.error) -%}
      {% else -%}
      {% set lists = server | combine(server.balances) -%}
      {% for key in ['lost', 'phantom', 'alien', 'altered', 'mismatches'] if lists[key].count -%}
      {% set _ = found.append(server.name ~ ': ' ~ lists[key].count ~ ' ' ~ key) -%}
      {% endfor -%}
      {% endif -%}
      {% endfor -%}
      {{ found }}
    drill_said: >-
      {{ drill_scenario }}: {{ 'fail' if drill_wrong else 'pass' }}; {{ drill_checked.counts.acknowledged }} acknowledged,
      {{ drill_wrong | join('; ') or '0 lost' }}, writes interrupted for {{ drill_checked.outage.largest_gap_ms }} ms
  block:
    - name: Write the report
      ansible.builtin.include_tasks: artifact.yml
      vars:
        artifact_name: "{{ drill_report_name | default('drill') }}"
        artifact_title: InnoDB Cluster drill
        artifact_good: "{{ not drill_wrong }}"
        artifact: >-
          {{ {'kind': 'cluster_drill', 'verdict': drill_said, 'at': drill_final.observed_at, 'reasons': drill_wrong,
              'summary': drill_final.summary, 'topology': drill_final, 'checked': drill_checked.servers} }}

    - name: Check the verdict
      ansible.builtin.assert:
        that: not drill_wrong
        fail_msg: "{{ drill_said }}"
        success_msg: "{{ drill_said }}"
