---
- name: Service | Create the group
  ansible.builtin.group:
    name: "{{ __exporter_user }}"
    system: true

- name: Service | Create the user
  ansible.builtin.user:
    name: "{{ __exporter_user }}"
    group: "{{ __exporter_user }}"
    system: true
    create_home: false

- name: Service | Read the exporter's version
  ansible.builtin.command:
    argv: ["{{ exporter_program }}", --version]
  register: __exporter_version
  changed_when: false
  check_mode: false

- name: Service | Install the configuration and the unit
  lossless.mysql_ha.mysql_host_files:
    files:
      - {path: "{{ __exporter_directory }}", state: directory, owner: root, group: "{{ __exporter_user }}", mode: "0750"}
      - path: "{{ __exporter_directory }}/my.cnf"
        secret: "{{ lookup('lossless.mysql_ha.template_text', 'my.cnf.j2') }}"
        owner: root
        group: "{{ __exporter_user }}"
        mode: "0640"
      # A copy, so that a new CA restarts the exporter.
      - path: "{{ __exporter_directory }}/ca.pem"
        content: "{{ __exporter_found.contents.values() | first }}"
        owner: root
        group: root
        mode: "0644"
      - path: /etc/systemd/system/{{ __exporter_unit }}
        content: "{{ lookup('ansible.builtin.template', 'exporter.service.j2') }}"
        owner: root
        group: root
        mode: "0644"
  vars:
    __exporter_release: "{{ (__exporter_version.stdout ~ __exporter_version.stderr) | regex_search('[0-9]+[.][0-9]+[.][0-9]+') }}"
  register: __exporter_files

- name: Service | Start the exporter and enable it at boot
  ansible.builtin.systemd_service:
    name: "{{ __exporter_unit }}"
    state: "{{ 'restarted' if __exporter_files is changed else 'started' }}"
    enabled: true

- name: Service | Verify the exporter
  when: not ansible_check_mode
  block:
    - name: Service | Wait until the exporter logs in to mysqld
      ansible.builtin.uri:
        url: "http://{{ __exporter_host or '127.0.0.1' }}:{{ __exporter_port }}/metrics?collect[]=slave_status"
        return_content: true
        use_proxy: false
      register: __exporter_metrics
      until: __exporter_metrics.content | default('') is search('(?m)^mysql_up 1')
      retries: 5
      delay: 1
  rescue:
    - name: Service | Report that the exporter does not work
      ansible.builtin.fail:
        msg: >-
          mysqld_exporter does not report mysql_up 1 on port {{ __exporter_port }}. See journalctl -u {{ __exporter_unit }}.
          After an interrupted run, restart that unit. If the port is in use, change mysql_ha_exporter_port.
