---
- name: Create the drill's account
  delegate_to: "{{ drill_primary }}"
  become: true
  lossless.mysql_ha.mysql_account:
    user: "{{ drill_user }}"
    duty: drill
    password: "{{ drill_password | string }}"
    login_unix_socket: "{{ drill_socket }}"

- name: Install PyMySQL on the application host
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: pymysql
    apply:
      delegate_to: "{{ drill_app_host }}"
      become: true

- name: Stop the programs of an earlier drill
  ansible.builtin.include_tasks: stop.yml

- name: Delete the logs of an earlier drill
  delegate_to: "{{ drill_app_host }}"
  become: true
  ansible.builtin.file:
    path: "{{ __drill_log }}"
    state: absent
  loop: ["{{ __drill_writer_log }}", "{{ __drill_observer_log }}"]
  loop_control:
    loop_var: __drill_log

- name: Gather the network facts of the application host
  delegate_to: "{{ drill_app_host }}"
  become: true
  delegate_facts: true
  when: __drill_addresses | length > 0
  ansible.builtin.setup:
    gather_subset: [network]

- name: Write the observer's configuration
  delegate_to: "{{ drill_app_host }}"
  become: true
  no_log: true
  ansible.builtin.copy:
    content: "{{ __drill_observer | to_nice_json }}"
    dest: "{{ drill_directory }}/observer.json"
    owner: root
    group: root
    mode: "0600"
  vars:
    __drill_observer: >-
      {{ {'hosts': __drill_observed, 'addresses': __drill_addresses, 'output': __drill_observer_log,
          'interface': hostvars[drill_app_host].ansible_facts.default_ipv4.interface if __drill_addresses else ''}
         | combine({'user': drill_user, 'password': drill_password}, __drill_tls) }}

- name: Write the writer's configuration
  delegate_to: "{{ drill_app_host }}"
  become: true
  no_log: true
  ansible.builtin.copy:
    content: "{{ __drill_writer | to_nice_json }}"
    dest: "{{ drill_directory }}/writer.json"
    owner: root
    group: root
    mode: "0600"
  vars:
    __drill_writer: >-
      {{ {'endpoints': __drill_endpoints, 'tls_verify_identity': __drill_verify_identity,
          'log': __drill_writer_log, 'connections': drill_connections | int,
          'fresh_connections': drill_fresh_connections | int, 'pause_ms': drill_pause_ms | int,
          'large': lookup('lossless.mysql_ha.value', 'drill_large_transactions'),
          'change_tables_every': lookup('lossless.mysql_ha.value', 'drill_change_tables_every') | float or none}
         | combine(__drill_login, __drill_tls) }}

- name: Start the observer and the writer
  delegate_to: "{{ drill_app_host }}"
  become: true
  ansible.builtin.command:
    argv:
      - systemd-run
      - "--unit={{ item.unit }}"
      - --collect
      - --property=KillSignal=SIGTERM
      - --property=TimeoutStopSec=30
      - "{{ __drill_python }}"
      - "{{ drill_directory }}/{{ item.program }}.py"
      - --config
      - "{{ drill_directory }}/{{ item.program }}.json"
  changed_when: true
  loop:
    - {unit: "{{ __drill_observer_unit }}", program: observer}
    - {unit: "{{ __drill_writer_unit }}", program: writer}
  loop_control:
    label: "{{ item.program }}"
  when: item.program == 'writer' or drill_observe | bool

- name: Show the endpoint
  ansible.builtin.debug:
    msg: "Writing through {{ __drill_kind }}: {{ __drill_endpoint_names | join(', ') }}"

- name: Wait for enough acknowledged transactions before the fault
  ansible.builtin.include_tasks: wait.yml
  vars:
    drill_wait_uuid: "{{ drill_primary_uuid }}"
    drill_wait_count: "{{ drill_acknowledgements_before }}"
