---
# On the backup host: takes a full backup if PITR is possible again only from a new one. Sets repair_backup_error.
- name: Look for the backup services (a host that is lost fails here, which is ignored)
  ansible.builtin.stat:
    path: /etc/systemd/system/lossless-mysql-ha-full@.service
  ignore_unreachable: true
  register: repair_backup_unit

- name: Note that the backup host is lost
  ansible.builtin.set_fact:
    repair_backup_error: "The backup host {{ inventory_hostname }} cannot be reached."
  when: repair_backup_unit is unreachable

- name: Take the backup
  when: repair_backup_unit.stat.exists | default(false)
  block:
    - name: Run the first schedule
      ansible.builtin.include_role:
        name: lossless.mysql_ha.backup
        tasks_from: take_full
      vars:
        __backup_only_if_needed: true
  rescue:
    - name: Note the failure
      ansible.builtin.set_fact:
        repair_backup_error: "{{ ansible_failed_result.msg }}"
