---
# The first tasks of every playbook (docs/validation.md). They connect to no host. Variables: checked_playbook.
- name: Stop if a variable is misspelt or would be misread
  ansible.builtin.fail:
    msg: "{{ query('lossless.mysql_ha.input_errors', checked_playbook) | join('\n') }}\nNothing was changed."
  when: query('lossless.mysql_ha.input_errors', checked_playbook) | length > 0
  run_once: true
  tags: [always]

# Ansible validates them as plain numbers before their role runs.
- name: Convert the units of role variables
  ansible.builtin.set_fact:
    "{{ item.name }}": "{{ item.value }}"  # noqa: var-naming[no-jinja] - the names are those of the schema
  loop: "{{ query('lossless.mysql_ha.derived', 'plain_numbers') | first }}"
  delegate_to: "{{ item.host }}"
  delegate_facts: true
  run_once: true
  tags: [always]
