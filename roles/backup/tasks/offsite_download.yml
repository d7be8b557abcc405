---
# The retention user owns the repository, so it gets the remote's credentials for the duration of the download.
- name: Off-site | Download the repository with temporary credentials
  vars:
    __backup_lent: "{{ __backup_configuration }}/offsite-bring"
  block:
    - name: Off-site | Copy the remote's credentials for the retention user
      ansible.builtin.copy:
        src: "{{ backup_offsite_config }}"
        remote_src: true
        dest: "{{ __backup_lent }}.conf"
        owner: "{{ __backup_remover }}"
        group: root
        mode: "0600"
      diff: false

    - name: Off-site | Write the download configuration
      ansible.builtin.template:
        src: offsite.json.j2
        dest: "{{ __backup_lent }}.json"
        owner: "{{ __backup_remover }}"
        group: root
        mode: "0600"
      vars:
        backup_offsite_config: "{{ __backup_lent }}.conf"

    # A large repository takes hours. After a lost connection, run the playbook again to resume the download.
    - name: Off-site | Run the download
      ansible.builtin.command:
        argv: "{{ __backup_bring + (['--newest'] if backup_offsite_bring_back == 'newest' else []) }}"
      vars:
        __backup_bring:
          - runuser
          - --user={{ __backup_remover }}
          - --group={{ __backup_reader }}
          - --
          - env
          - PYTHONDONTWRITEBYTECODE=1
          - PYTHONPATH={{ __backup_library }}
          - "{{ backup_python }}"
          - -m
          - "{{ __backup_package }}.offsite.bring"
          - --config={{ __backup_lent }}.json
      async: 2592000
      poll: 15
      register: __backup_brought
      changed_when: __backup_brought.rc == 0 and (__backup_brought.stdout | from_json).changed

    - name: Off-site | Show the result of the download
      ansible.builtin.debug:
        msg: "{{ __backup_brought.stdout | from_json }}"

    - name: Off-site | Give the off-site state directory to the off-site user
      ansible.builtin.file:
        path: "{{ backup_directory }}/offsite"
        state: directory
        recurse: true
        owner: "{{ __backup_copier }}"
        group: "{{ __backup_reader }}"
      when: __backup_brought is changed  # noqa: no-handler - has to be before the services start
  always:
    - name: Off-site | Remove the temporary credentials
      ansible.builtin.file:
        path: "{{ __backup_lent }}.{{ __backup_item }}"
        state: absent
      loop: [conf, json]
      loop_control:
        loop_var: __backup_item
