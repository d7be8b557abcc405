---
- name: Library | Install the files
  lossless.mysql_ha.mysql_host_library:
    path: "{{ __server_library }}"
    archive: "{{ lookup('lossless.mysql_ha.library_archive', inline=true) }}"
