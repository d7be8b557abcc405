---
# Converge replication. A manager registers a returning server at the same time and holds the cluster's lock meanwhile,
# so a run that finds the lock taken is repeated; each attempt waits for it. Variable: bring_back_attempts_left.
- name: Converge replication, or wait for the cluster's lock
  block:
    - name: Converge replication
      ansible.builtin.include_role:
        name: lossless.mysql_ha.replication
      vars:
        replication_expendable: "{{ bring_back_before.errant.keys() | list }}"
  rescue:
    - name: Fail unless another run holds the lock
      ansible.builtin.assert:
        that:
          - ansible_failed_result.code | default('') == 'locked'
          - bring_back_attempts_left | int > 1
        fail_msg: "{{ ansible_failed_result.msg | default('') }} {{ ansible_failed_result.next_step | default('') }}"
        quiet: true

    - name: Count the attempt
      ansible.builtin.set_fact:
        bring_back_attempts_left: "{{ bring_back_attempts_left | int - 1 }}"

    - name: Try again
      ansible.builtin.include_tasks: bring_back_converge.yml
