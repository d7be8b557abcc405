---
# Names the usual reasons why a vendor's repository does not work. The module apt would report only that it has failed.
- name: Repository | Update the package index # noqa: command-instead-of-module - the module hides apt's messages
  ansible.builtin.command:
    argv: [apt-get, --quiet=2, update]
  environment:
    LC_ALL: C
  register: __server_apt_updated
  changed_when: false
  failed_when: false

- name: Repository | Refuse a signature that cannot be verified
  ansible.builtin.fail:
    msg: >-
      {{ __server_signature_errors | first }} The signing key has probably expired or been replaced. Set
      server_{{ server_install_from | split('_') | first }}_key to the vendor's current key, and run site. If the host has
      its own entry for this repository, update the key of that one.
  vars:
    __server_signature_errors: >-
      {{ __server_apt_updated.stderr_lines | select('search', 'GPG error|signature|not signed')
         | select('contains', __server_apt_repositories[server_install_from][0].uri | regex_replace('^[a-z+]+:/*|/+$', '')) | list }}
  when: __server_signature_errors | length > 0

- name: Repository | List the available versions
  ansible.builtin.command:
    argv: "{{ ['apt-cache', 'policy'] + lookup('lossless.mysql_ha.value', 'server_packages') }}"
  environment:
    LC_ALL: C
  register: __server_apt_offer
  changed_when: false

- name: Repository | Refuse a system for which the vendor has no packages
  ansible.builtin.fail:
    msg: >-
      {{ 'A repository cannot be reached; check that first. Otherwise,' if 'Failed to fetch' in __server_apt_updated.stderr else '' }}
      {{ server_install_from }} does not offer {{ __server_asked | join(', ') }} {{ __server_series }} for
      {{ ansible_facts.distribution }} {{ ansible_facts.distribution_release }} on {{ ansible_facts.architecture }}. Oracle's apt
      repository has no packages for Arm, and no 8.0 for Debian 13. Choose another server_mysql_series or
      mysql_ha_install_from. {{ __server_apt_updated.stderr }}
  vars:
    __server_asked: "{{ lookup('lossless.mysql_ha.value', 'server_packages') }}"
  # apt-cache does not know the forms NAME=VERSION and NAME*.
  when: >-
    __server_apt_offer.stdout | regex_findall('Candidate: [0-9]') | length < __server_asked | unique | reject('search', '[=*]') | list | length
