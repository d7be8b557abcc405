---
# Determines the outcome of the fault, whether a manager or the playbook acted. Sets drill_result (the failover result
# in the report's format) and drill_performed_by.
- name: Wait for the managers to act
  ansible.builtin.include_role:
    name: lossless.mysql_ha.drill
    tasks_from: ask_managers
  # One manager may promote while another is waited for, so several are read a second time.
  loop: "{{ [{}, {'timeout': 0}][: drill_watching | length] if drill_automatic else [{'timeout': 0}] }}"
  loop_control:
    loop_var: drill_pass
  vars:
    drill_manager_step: outcome
    drill_manager_baselines: "{{ drill_watching }}"
    # A refusal may be transient, and the manager retries: where a promotion is expected, it gets three attempts.
    drill_manager_request: "{{ {'attempts': 1 if drill_plan.expectation == 'refuse' else 3} | combine(drill_pass) }}"

# A manager's promotion counts even where none was expected to act: its pause may have ended.
- name: Take the result from the manager that acted, or from the playbook's own failover
  ansible.builtin.set_fact:
    drill_result: >-
      {{ {'refused': false, 'zero_loss': 'unproven', 'old_primary': drill_old, 'old_primary_uuid': drill_old_uuid,
          'new_primary': none, 'new_primary_uuid': none}
         | combine(drill_acted[0].result if drill_acted else drill_no_attempt if drill_automatic else drill_own) }}
    drill_performed_by: >-
      {{ {'kind': 'manager', 'host': drill_acted[0].host, 'recovery': drill_acted[0].recovery} if drill_acted
         else {'kind': 'manager', 'host': drill_expected, 'recovery': none} if drill_automatic
         else {'kind': 'playbook', 'host': inventory_hostname, 'recovery': none} }}
    drill_notes: "{{ drill_notes + (drill_no_attempt.reasons if drill_automatic and not drill_acted else []) }}"
  vars:
    drill_acted: >-
      {{ drill_manager_answers | selectattr('outcome', 'equalto', 'promoted') | list
         or (drill_manager_answers | selectattr('outcome') | sort(attribute='at', reverse=true) if drill_automatic else []) }}
    drill_expected: "{{ drill_watching | selectattr('acts') | map(attribute='host') | join(', ') }}"
    drill_no_attempt:
      reasons: ["The manager on {{ drill_expected }} attempted no failover within drill_patience. See `mysql-ha status` there."]
    drill_evidence: "{{ drill_failover.evidence | default({}) }}"
    drill_own: >-
      {{ drill_failover if drill_failover.new_primary is defined
         else {'refused': true, 'reasons': drill_evidence.reasons | default([drill_failover.msg | default('failed')]),
               'proof': drill_evidence.proof | default({}), 'phases': drill_evidence.phases | default([])} }}
