---
- name: Preflight | Check the ports, the VIPs and the hook
  ansible.builtin.include_tasks: check.yml

- name: Preflight | the configuration that is there
  ansible.builtin.stat:
    path: "{{ __vip_config }}"
    get_checksum: false
  register: __vip_there

# Once a keeper is there it never fights a stranger, and with --limit the holder may not be in this play.
- name: Preflight | no stranger has an address
  ansible.builtin.assert:
    that: __vip_strangers | length == 0
    fail_msg: >-
      {{ __vip_strangers | join(', ') }} answers for one of {{ __vip_addresses | join(', ') }}, as seen from
      {{ inventory_hostname }}, and is no host of this play. Find the host with that MAC and take the address off it, or
      choose another address; when it is a database host of this cluster, run on all of them together.
    quiet: true
  when: not __vip_there.stat.exists
