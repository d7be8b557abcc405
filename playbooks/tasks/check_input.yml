---
# The first task of every playbook (docs/validation.md). It connects to no host. Variables: checked_playbook.
- name: Stop if a variable is misspelt or would be misread
  ansible.builtin.fail:
    msg: "{{ query('lossless.mysql_ha.input_errors', checked_playbook) | join('\n') }}\nNothing was changed."
  when: query('lossless.mysql_ha.input_errors', checked_playbook) | length > 0
  run_once: true
  tags: [always]
