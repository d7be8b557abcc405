---
- name: Verify | Wait until the manager is healthy and has polled every cluster
  ansible.builtin.command:
    argv: "{{ __manager_query }}"
  register: __manager_verified
  changed_when: false
  until: >-
    __manager_verified.rc == 0
    and (__manager_verified.stdout | from_json)[1].clusters | selectattr('updated_at') | map(attribute='name') | sort
        == __manager_whole | map(attribute='name') | sort
  retries: "{{ lookup('lossless.mysql_ha.value', 'manager_start_timeout') | int }}"
  delay: 1
  when: not ansible_check_mode and not __manager_is_settled

- name: Verify | Show the status of each cluster
  ansible.builtin.debug:
    msg: "{{ __manager_item.name }}: {{ __manager_item.headline }}"
  loop: >-
    {{ [] if ansible_check_mode
       else (__manager_responses if __manager_verified is skipped else __manager_verified.stdout | from_json)[1].clusters }}
  loop_control:
    loop_var: __manager_item
    label: "{{ __manager_item.name }}"
