---
- name: Verify | Connect through both endpoints and to every member
  ansible.builtin.command:
    argv: >-
      {{ [__haproxy_control, 'verify', __haproxy_instance, '--timeout', lookup('lossless.mysql_ha.value', 'haproxy_verify_timeout') | int | string]
         + (['--without-primary'] if __haproxy_without_primary | default(false) else []) }}
  register: __haproxy_verified
  changed_when: false
  failed_when: __haproxy_verified.stdout == ''

- name: Verify | Require working endpoints
  ansible.builtin.assert:
    that: __haproxy_report.problems | length == 0
    fail_msg: "{{ __haproxy_report.problems | join(' ') }} See: journalctl -u {{ __haproxy_unit }}"
    success_msg: >-
      {{ (['Writer ' ~ __haproxy_report.endpoints.writer | join(', '),
           'reader ' ~ __haproxy_report.endpoints.reader | join(', ')] | join('; ') ~ '. '
          ~ __haproxy_report.warnings | join(' ')) | trim }}
  vars:
    __haproxy_report: "{{ __haproxy_verified.stdout | from_json }}"
