---
# Starts the job templates of extensions/awx/configure.yml on signed events (docs/events.md).
- name: Handle MySQL cluster events
  hosts: all
  # Jobs of one cluster must not delay those of another.
  execution_strategy: parallel
  sources:
    - name: hook
      eda.builtin.webhook:
        host: "{{ hook_address | default('127.0.0.1') }}"
        port: "{{ hook_port | default(5000) }}"
        hmac_secret: "{{ hook_secret }}"
  rules:
    - name: Rejoin the old primary and check consistency after a failover
      condition: event.payload.outcome == "promoted" and event.payload.trigger == "automatic"
      # A retried hook can be delivered twice.
      throttle:
        once_within: 1 hour
        group_by_attributes: [event.payload.id]
      actions:
        - run_job_template:
            name: "{{ event.payload.cluster }}: rejoin"
            organization: "{{ awx_organization | default('Default') }}"
            job_args:
              extra_vars:
                mysql_ha_returning: "{{ event.payload.old_primary }}"
            # The old primary's host may take a while to come back.
            retries: 5
            delay: 120
        - run_job_template:
            name: "{{ event.payload.cluster }}: consistency"
            organization: "{{ awx_organization | default('Default') }}"

    - name: Run a failover drill when a pipeline requests one
      condition: event.payload.ask == "drill"
      action:
        run_job_template:
          name: "{{ event.payload.cluster }}: failover_drill"
          organization: "{{ awx_organization | default('Default') }}"
          job_args:
            extra_vars:
              drill_scenario: switchover
