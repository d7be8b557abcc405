---
# Writes a report as JSON and as HTML. Variables: artifact_name, artifact_title, artifact (a dict), artifact_good.
# A write error is shown but does not fail the play: the operation is complete, and a failure would get it repeated.
- name: Publish the result for the next workflow job, which cannot read this job's files
  ansible.builtin.set_stats:
    aggregate: false
    # That job may evaluate them, and they quote table names and error messages. So Jinja's delimiters are broken up.
    data: >-
      {{ {'lossless_' ~ artifact_name: {'verdict': artifact.verdict, 'summary': artifact.summary | default([])}}
         | to_json | regex_replace('[{](?=[#%{])', '{ ') | from_json }}

- name: Write the report
  block:
    - name: Write the JSON and HTML report {{ artifact_name }}
      delegate_to: localhost
      become: false
      lossless.mysql_ha.mysql_host_files:
        files:
          - {path: "{{ mysql_ha_reports }}", state: any_directory, mode: "0755"}
          - {path: "{{ mysql_ha_reports }}/{{ artifact_name }}.json", content: "{{ artifact | to_nice_json }}\n", mode: "0644"}
          - path: "{{ mysql_ha_reports }}/{{ artifact_name }}.html"
            content: "{{ lookup('ansible.builtin.template', 'artifact.html.j2') }}"
            mode: "0644"
      check_mode: false
      diff: false
      changed_when: false

    - name: Show the path of the report
      ansible.builtin.debug:
        msg: "{{ mysql_ha_reports }}/{{ artifact_name }}.html"

  rescue:
    - name: Warn that the report was not written
      ansible.builtin.debug:
        msg: >-
          The report could not be written to {{ mysql_ha_reports }}: {{ ansible_failed_result.msg | default('') }} The
          result shown above is still valid. Set mysql_ha_report_directory to a directory that this user can write to.
