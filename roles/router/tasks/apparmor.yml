---
# Oracle's package for Ubuntu has a profile that allows only Router's standard directories, and includes no local file.
- name: AppArmor | Look for the profile of Router
  ansible.builtin.stat:
    path: "{{ __router_apparmor_profile }}"
    get_checksum: false
  register: __router_profile

- name: AppArmor | Extend the profile
  ansible.builtin.blockinfile:
    path: "{{ __router_apparmor_profile }}"
    marker: "  # {mark} lossless.mysql_ha.router"
    insertbefore: "^[}]"
    block: |2
        {{ __router_home }}/ r,
        {{ __router_home }}/** rwk,
        {{ __router_tls }}/** r,
        /run/mysqlrouter-*/ rw,
        /run/mysqlrouter-*/** rwk,
    validate: apparmor_parser --skip-kernel-load --skip-cache %s
  register: __router_profile_extended
  when: __router_profile.stat.exists

- name: AppArmor | Reload the profile # noqa: no-handler - before the bootstrap
  ansible.builtin.command:
    argv: [apparmor_parser, --replace, "{{ __router_apparmor_profile }}"]
  changed_when: true
  when: __router_profile_extended is changed
