---
# Adds __server_repository, unless the host has it. Two entries with different key files would break every use of apt.
- name: Repository | Ask apt for the host's other entries # noqa: command-instead-of-module - no module lists them
  ansible.builtin.shell:
    cmd: |
      for file in /etc/apt/sources.list /etc/apt/sources.list.d/*.list /etc/apt/sources.list.d/*.sources; do
        [ -f "$file" ] && [ "${file##*/}" != {{ __server_repository.name }}.sources ] || continue
        apt-get -o Dir::Etc::SourceList="$file" -o Dir::Etc::SourceParts=- -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= \
          indextargets --no-release-info --format '$(REPO_URI) $(RELEASE) $(COMPONENT) $(IDENTIFIER) $(SOURCESENTRY)' || exit
      done
  register: __server_apt_entries
  changed_when: false
  check_mode: false

- name: Repository | Use the existing entry, or add one
  vars:
    __server_same_repository: >-
      {{ __server_apt_entries.stdout_lines
         | select('match', '[a-z+]+:/*' ~ __server_repository.uri | regex_replace('^[a-z+]+:/*|/+$', '') | regex_escape ~ '/ ')
         | map('split') | selectattr(1, 'eq', __server_repository.suite) | list }}
    __server_components: "{{ __server_same_repository | selectattr(3, 'eq', 'Packages') | map(attribute=2) | list }}"
  block:
    - name: Repository | Write or remove the role's entry
      ansible.builtin.deb822_repository:
        name: "{{ __server_repository.name }}"
        state: "{{ 'absent' if __server_same_repository else 'present' }}"
        types: deb
        uris: "{{ __server_repository.uri }}"
        suites: "{{ __server_repository.suite }}"
        components: "{{ __server_repository.component }}"
        signed_by: "{{ __server_repository.key }}"
      register: __server_apt_entry
      # Not failed_when, which does not see the message if the module raises an exception, as in ansible-core 2.22.
      ignore_errors: true

    - name: Repository | Stop at any error but a failed download of the key
      ansible.builtin.fail:
        msg: "Cannot change the apt entry {{ __server_repository.name }} on {{ inventory_hostname }}: {{ __server_apt_entry.msg }}"
      when: __server_apt_entry is failed and 'Could not fetch' not in __server_apt_entry.msg

    - name: Repository | Do without the vendor's server
      ansible.builtin.include_tasks: apt_stored_key.yml
      when: __server_apt_entry is failed

    - name: Repository | Refuse an existing entry of another series
      ansible.builtin.fail:
        msg: >-
          {{ __server_same_repository[0][4] }} on {{ inventory_hostname }} already names {{ __server_repository.uri }}, but not
          its component {{ __server_repository.component }}. Change the component there, or remove that entry so that this
          role writes its own, or correct server_mysql_series. MySQL was not changed.
      when: __server_same_repository | length > 0 and __server_repository.component.split() | difference(__server_components) | length > 0
