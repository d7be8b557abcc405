---
# Ask one server with its own client: nothing of the collection is between the question and the answer.
# Variables: question (SQL that returns one value), answer (what it must be); retried, because replication takes a moment.
- name: "Ask: {{ question }}"
  ansible.builtin.command:
    argv: [mysql, --batch, --skip-column-names, --execute, "{{ question }}"]
  register: asked
  changed_when: false
  until: asked.stdout == answer
  retries: 20
  delay: 1
