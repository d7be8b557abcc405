---
# Part of offsite_download.yml. The retention user owns the repository, so it gets the remote's credentials for the
# duration of the download.
- name: Off-site | Stop the services of a repository that is replaced # noqa: command-instead-of-module - one call
  ansible.builtin.command:
    argv: "{{ ['systemctl', 'stop'] + __backup_services | map('regex_replace', '^', 'lossless-mysql-ha-') | list }}"
  vars:
    __backup_services: [offsite.timer, offsite.service, offsite-binlog.service, stream.service, custody.service, catalogue.service]
  register: __backup_halted
  changed_when: true
  # 5: one of the units is not installed.
  failed_when: __backup_halted.rc not in [0, 5]
  when: __backup_planned.replaces | default(false)

- name: Off-site | Take the record of a repository that is replaced from the off-site user
  ansible.builtin.command:
    argv: [chown, --recursive, --no-dereference, "{{ __backup_remover }}", "{{ __backup_from.directory }}/offsite"]
    removes: "{{ __backup_from.directory }}/offsite"
  when: __backup_planned.replaces | default(false)

- name: Off-site | Create the directory for another cluster's backups
  ansible.builtin.command:
    # Unlike the file module, this leaves new parent directories to root, and readable.
    argv: [install, --directory, "--owner={{ __backup_remover }}", "--group={{ __backup_reader }}", --mode=0750, "{{ __backup_from.directory }}"]
  changed_when: true
  when: __backup_is_mirror

- name: Off-site | Download as the retention user
  block:
    - name: Off-site | Copy the remote's credentials for the retention user
      ansible.builtin.copy:
        src: "{{ backup_offsite_config }}"
        remote_src: true
        dest: "{{ __backup_lent }}"
        owner: "{{ __backup_remover }}"
        group: root
        mode: "0600"
      diff: false

    # A large repository takes hours. After a lost connection, run the playbook again to resume the download.
    - name: Off-site | Run the download
      ansible.builtin.command:
        argv: "{{ ['runuser', '--user=' ~ __backup_remover, '--group=' ~ __backup_reader, '--'] + __backup_program }}"
        stdin: "{{ __backup_request | combine({'rclone_config': __backup_lent}) | to_json }}"
        chdir: /
      async: 2592000
      poll: "{{ 1 if __backup_planned.size < '10G' | human_to_bytes else 15 }}"
      register: __backup_brought
      changed_when: true

    - name: Off-site | Show the result of the download
      ansible.builtin.debug:
        msg: "{{ __backup_brought.stdout | from_json }}"
  always:
    - name: Off-site | Remove the temporary credentials
      ansible.builtin.file:
        path: "{{ __backup_lent }}"
        state: absent
