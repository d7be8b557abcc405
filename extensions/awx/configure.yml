---
# Creates one cluster's jobs in AWX or Tower (docs/awx.md). Safe to run again.
- name: Configure the AWX project, inventory, credential, job templates and workflow
  hosts: localhost
  connection: local
  gather_facts: false
  vars_files: [../../playbooks/vars/argument_specs.yml]
  vars:
    awx_organization: Default
    awx_inventory_file: inventory.yml
    awx_more_credentials: []
    awx_name: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_cluster') }}"
    awx_type: "{{ lookup('ansible.builtin.file', 'credential_type.yml') | from_yaml }}"
    awx_told: "{{ [awx_name] if awx_notification_url is defined else [] }}"
    awx_passwords: >-
      {% set found = {} -%}
      {% for field in awx_type.inputs.fields -%}
      {% set _ = found.update({field.id: lookup('lossless.mysql_ha.value', field.label, optional=field.id not in awx_type.inputs.required)}) -%}
      {% endfor -%}
      {{ found }}
  tasks:
    - name: Check the required variables
      ansible.builtin.assert:
        that: awx_project_url is defined and awx_image is defined and awx_machine_credential is defined and awx_passwords is mapping
        fail_msg: Set awx_project_url, awx_image and awx_machine_credential (see docs/awx.md).
        quiet: true

    - name: Create the execution environment that contains the collection
      awx.awx.execution_environment:
        name: lossless.mysql_ha
        image: "{{ awx_image }}"

    - name: Create the credential type
      awx.awx.credential_type:
        name: lossless.mysql_ha
        kind: cloud
        inputs: "{{ awx_type.inputs }}"
        injectors: "{{ awx_type.injectors }}"

    - name: Create the credential with the cluster's passwords
      awx.awx.credential:
        name: "{{ awx_name }}: passwords"
        organization: "{{ awx_organization }}"
        credential_type: lossless.mysql_ha
        inputs: "{{ awx_passwords }}"
      no_log: true

    - name: Create the project
      awx.awx.project:
        name: "{{ awx_name }}"
        organization: "{{ awx_organization }}"
        scm_type: git
        scm_url: "{{ awx_project_url }}"
        # An inventory update uses the revision of the project's last update.
        scm_update_on_launch: true
        credential: "{{ awx_project_credential | default(omit) }}"

    - name: Create the inventory
      awx.awx.inventory:
        name: "{{ awx_name }}"
        organization: "{{ awx_organization }}"

    - name: Use the project as the inventory source
      awx.awx.inventory_source:
        name: "{{ awx_name }}"
        organization: "{{ awx_organization }}"
        inventory: "{{ awx_name }}"
        source: scm
        source_project: "{{ awx_name }}"
        source_path: "{{ awx_inventory_file }}"
        overwrite: true
        overwrite_vars: true
        update_on_launch: true

    - name: Create the notification template
      awx.awx.notification_template:
        name: "{{ awx_name }}"
        organization: "{{ awx_organization }}"
        notification_type: webhook
        notification_configuration: {url: "{{ awx_notification_url }}", http_method: POST, headers: {}}
      when: awx_notification_url is defined
      no_log: true

    - name: Create a job template for each playbook
      awx.awx.job_template:
        name: "{{ awx_name }}: {{ item.key }}"
        description: "{{ item.value.short_description }}"
        organization: "{{ awx_organization }}"
        project: "{{ awx_name }}"
        playbook: "{{ item.key }}.yml"
        inventory: "{{ awx_name }}"
        execution_environment: lossless.mysql_ha
        credentials: "{{ [awx_machine_credential, awx_name ~ ': passwords'] + awx_more_credentials }}"
        ask_job_type_on_launch: true
        survey_enabled: "{{ item.value.options | length > 0 }}"
        survey_spec: "{{ item.value.options | lossless.mysql_ha.awx_survey if item.value.options else omit }}"
        notification_templates_error: "{{ awx_told }}"
      loop: "{{ argument_specs | dict2items }}"
      loop_control:
        label: "{{ item.key }}"

    - name: Create the workflow
      awx.awx.workflow_job_template:
        name: "{{ awx_name }}: drill and report"
        organization: "{{ awx_organization }}"
        notification_templates_success: "{{ awx_told }}"
        notification_templates_error: "{{ awx_told }}"

    # Link on success only: AWX treats a failure that has a next node as handled, and would report the workflow as
    # passed.
    - name: Create the workflow nodes, last node first
      awx.awx.workflow_job_template_node:
        workflow_job_template: "{{ awx_name }}: drill and report"
        organization: "{{ awx_organization }}"
        identifier: "{{ item.job }}"
        unified_job_template: "{{ awx_name }}: {{ item.job }}"
        extra_data: "{{ item.answers }}"
        success_nodes: "{{ item.then }}"
      loop:
        - {job: status, answers: {}, then: []}
        - {job: failover_drill, answers: {drill_scenario: switchover}, then: [status]}
