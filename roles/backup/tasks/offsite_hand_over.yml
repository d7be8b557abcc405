---
- name: Off-site | Give a downloaded repository to the users of the services
  ansible.builtin.command:
    argv:
      - "{{ backup_python }}"
      - -m
      - "{{ __backup_package }}.offsite.hand_over"
      - --directory={{ backup_directory }}
      - --writer={{ __backup_user }}
      - --readers={{ __backup_reader }}
      - --uploader={{ __backup_copier }}
    removes: "{{ backup_directory }}/offsite/bringing.json"
  environment:
    PYTHONDONTWRITEBYTECODE: "1"
    PYTHONPATH: "{{ __backup_library }}"
