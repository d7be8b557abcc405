---
# The repository belongs to the user who removes. For this once he has the remote's login.
- name: Off-site | while the repository comes back
  vars:
    __backup_lent: "{{ __backup_configuration }}/offsite-bring"
  block:
    - name: Off-site | lend the remote's login
      ansible.builtin.copy:
        src: "{{ backup_offsite_config }}"
        remote_src: true
        dest: "{{ __backup_lent }}.conf"
        owner: "{{ __backup_remover }}"
        group: root
        mode: "0600"
      diff: false

    - name: Off-site | from where it comes
      ansible.builtin.template:
        src: offsite.json.j2
        dest: "{{ __backup_lent }}.json"
        owner: "{{ __backup_remover }}"
        group: root
        mode: "0600"
      vars:
        backup_offsite_config: "{{ __backup_lent }}.conf"

    # Hours, for a large one. Who runs this again after a broken connection finds it going on.
    - name: Off-site | bring it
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

    - name: Off-site | what came
      ansible.builtin.debug:
        msg: "{{ __backup_brought.stdout | from_json }}"

    - name: Off-site | what is known of the copies is the copier's
      ansible.builtin.file:
        path: "{{ backup_directory }}/offsite"
        state: directory
        recurse: true
        owner: "{{ __backup_copier }}"
        group: "{{ __backup_reader }}"
      when: __backup_brought is changed  # noqa: no-handler - has to be before the services start
  always:
    - name: Off-site | take the login back
      ansible.builtin.file:
        path: "{{ __backup_lent }}.{{ __backup_item }}"
        state: absent
      loop: [conf, json]
      loop_control:
        loop_var: __backup_item
