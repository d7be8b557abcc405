---
# A keeper would treat a primary without semi-sync as demoted. So the keeper is stopped, and the VIPs no longer move.
- name: VIP | Look for a keeper
  ansible.builtin.stat:
    path: /etc/systemd/system/lossless-mysql-ha-keeper.service
    get_checksum: false
  register: __innodb_cluster_keeper

- name: VIP | Replace the keeper with static VIPs
  when: __innodb_cluster_keeper.stat.exists and innodb_cluster_state == 'present'
  vars:
    __innodb_cluster_holds: >-
      {{ innodb_cluster_keep_address | bool and inventory_hostname == __innodb_cluster_seen.primary }}
  block:
    - name: VIP | Find the primary # noqa: run-once[task] - one for all
      delegate_to: "{{ __innodb_cluster_control }}"
      run_once: true
      module_defaults:
        group/lossless.mysql_ha.all: "{{ __innodb_cluster_connection }}"
      lossless.mysql_ha.mysql_topology_info:
      register: __innodb_cluster_seen

    - name: VIP | Stop and disable the keeper
      ansible.builtin.systemd_service:
        name: lossless-mysql-ha-keeper
        state: stopped
        enabled: false

    - name: VIP | Keep the VIPs on the primary, or remove them
      lossless.mysql_ha.mysql_vip:
        address: "{{ item }}"
        interface: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_vip_interface') }}"
        state: "{{ 'present' if __innodb_cluster_holds else 'absent' }}"
        force: true
      loop: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_vip_addresses') }}"
      # A routed VIP ends with the keeper, as the write port does.
      when: lookup('lossless.mysql_ha.value', 'mysql_ha_vip_mode') == 'layer2'
      # Another host may still be releasing the VIP.
      retries: 3
      delay: 1
