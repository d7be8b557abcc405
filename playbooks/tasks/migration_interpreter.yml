---
# On a database host: records its Python with PyMySQL, for the steps that are delegated to it.
- name: Load the server variables
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: variables
    public: true

- name: Record the interpreter
  ansible.builtin.set_fact:
    migration_interpreter: "{{ server_python }}"
