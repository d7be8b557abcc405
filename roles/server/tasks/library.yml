---
# Entry point: installs the collection's module_utils where the services import them.
- name: Library | Read the digest of the installed library
  lossless.mysql_ha.mysql_host_info:
    library: "{{ __server_library }}"
  register: __server_library_found

- name: Library | Install the library
  ansible.builtin.include_tasks: library_install.yml
  when: __server_library_found.library != lookup('lossless.mysql_ha.library_archive', digest=true)
