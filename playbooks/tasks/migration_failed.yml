---
# The rescue of every play of a migration: shows the obstacles, and says which side takes the writes.
# Variables: migration_moves_writes, if the play may have changed that; migration_is_settled, if a step has asked since.
- name: Show the obstacles
  ansible.builtin.debug:
    msg: "{{ ansible_failed_result.evidence.obstacles }}"
  run_once: true
  when: ansible_failed_result.evidence.obstacles is defined

- name: Stop the playbook
  ansible.builtin.fail:
    msg: "{{ ansible_failed_result.next_step | default('Fix the error above, and run the playbook again.', true) }} {{ migration_writes }}"
  run_once: true
  vars:
    migration_undo: To make the source writable after an interrupted cutover, run the playbook lossless.mysql_ha.migrate_back.
    migration_earlier: >-
      {{ 'IT IS NOT KNOWN WHICH SIDE TAKES THE WRITES. ' ~ migration_undo if migration_moves_writes | default(false)
         else migration_last.writes | default(migration_stored.writes)
         | default('This run has not changed which side takes the writes. ' ~ migration_undo) }}
    migration_writes: >-
      {{ migration_last.writes if migration_is_settled | default(false)
         else ansible_failed_result.evidence.writes | default(migration_earlier) }}
