---
# Entry point: removes the service of a sidecar that convergence has released. Its directory stays, with any archive.
- name: Remove | Check whether the witness still has a source
  ansible.builtin.command:
    argv: [grep, --quiet, '"source": {', "{{ __witness_directory }}/state.json"]
  register: __witness_source
  changed_when: false
  failed_when: false
  check_mode: false

- name: Remove | Warn about a sidecar that was not released
  ansible.builtin.debug:
    msg: >-
      WARNING: the sidecar witness on {{ inventory_hostname }} stays installed, because it still has a source. Run site
      again when it is up and its server is in service. If its log says that the membership record no longer registers
      it, nothing needs it: systemctl disable --now {{ __witness_unit }}
  when:
    - __witness_source.rc == 0
    - not ansible_check_mode

- name: Remove | Remove the service
  when: __witness_source.rc == 1
  block:
    - name: Remove | Stop the witness
      ansible.builtin.systemd_service:
        name: "{{ __witness_unit }}"
        state: stopped
        enabled: false

    - name: Remove | Delete its configuration
      ansible.builtin.file:
        path: "{{ __witness_etc }}"
        state: absent
