---
# Runs the latest backup as a clone donor on the backup host, or removes it. Variables: seed_new, donor_state.
- name: "Set the state of the backup's clone donor: {{ donor_state }}"
  lossless.mysql_ha.mysql_donor:
    state: "{{ donor_state }}"
    # Each run has its own directory, named after its first recipient.
    into: "{{ donor_place }}/donor-{{ seed_new | first }}"
    directory: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_backup_directory', host=donor_host) }}"
    cluster: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_cluster') }}"
    port: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_seed_port') }}"
    certificate: "{{ donor_place }}/tls/cert.pem"
    certificate_key: "{{ donor_place }}/tls/key.pem"
    ca: "{{ donor_place }}/tls/ca.pem"
    key_file: "{{ lookup('lossless.mysql_ha.value', 'backup_key_file', host=donor_host) or omit }}"
  delegate_to: "{{ donor_host }}"
  become: true
  become_user: lossless-mysql-backup
  register: seed_donor
  vars:
    # This user's home directory is the backup repository, which only the services may write to.
    ansible_remote_tmp: /tmp
    donor_host: "{{ query('lossless.mysql_ha.hosts', 'backup') | first }}"
    donor_place: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_into', host=donor_host) | dirname }}"
