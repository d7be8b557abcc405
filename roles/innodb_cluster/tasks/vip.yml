---
# A keeper would take a primary without semi-sync for deposed. So it ends, and the addresses stay where they are.
- name: Address | whether there is a keeper
  ansible.builtin.stat:
    path: /etc/systemd/system/lossless-mysql-ha-keeper.service
    get_checksum: false
  register: __innodb_cluster_keeper

- name: Address | without a keeper
  when: __innodb_cluster_keeper.stat.exists and innodb_cluster_state == 'present'
  vars:
    __innodb_cluster_holds: >-
      {{ innodb_cluster_keep_address | bool and inventory_hostname == __innodb_cluster_seen.primary }}
  block:
    - name: Address | who is primary # noqa: run-once[task] - one for all
      delegate_to: "{{ __innodb_cluster_control }}"
      run_once: true
      module_defaults:
        group/lossless.mysql_ha.all: "{{ __innodb_cluster_connection }}"
      lossless.mysql_ha.mysql_topology_info:
      register: __innodb_cluster_seen

    - name: Address | the keeper ends
      ansible.builtin.systemd_service:
        name: lossless-mysql-ha-keeper
        state: stopped
        enabled: false

    - name: Address | on the primary, or nowhere
      lossless.mysql_ha.mysql_vip:
        address: "{{ item }}"
        interface: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_vip_interface') }}"
        state: "{{ 'present' if __innodb_cluster_holds else 'absent' }}"
        force: true
      loop: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_vip_addresses') }}"
      # A routed VIP ends with the keeper, as the write port does.
      when: lookup('lossless.mysql_ha.value', 'mysql_ha_vip_mode') == 'layer2'
      # Another host may be letting it go just now.
      retries: 3
      delay: 1
