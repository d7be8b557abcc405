---
# The archiver reads its key at startup. The need for a restart is derived from its open file, so that the run after an
# interrupted rotation restarts it too.
- name: Key | Restart the binlog archiver with the new key
  ansible.builtin.systemd_service:
    name: lossless-mysql-ha-stream.service
    state: restarted

- name: Key | Wait until the binlog archiver is streaming
  lossless.mysql_ha.mysql_binlog_stream:
    directory: "{{ backup_directory }}"
    state: streaming
  vars:
    ansible_python_interpreter: "{{ backup_python }}"
