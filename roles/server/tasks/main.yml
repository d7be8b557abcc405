---
- name: Run the role server
  tags: [mysql_ha_server]
  block:
    - name: Check the variables and the host
      ansible.builtin.import_tasks: preflight.yml
      tags: [mysql_ha_accounts]

    - name: Install MySQL
      ansible.builtin.import_tasks: install.yml
      tags: [mysql_ha_accounts]

    - name: Install the library of the services
      ansible.builtin.include_tasks: {file: library_install.yml, apply: {tags: [mysql_ha_accounts]}}
      tags: [mysql_ha_accounts]
      when: __server_host.library != lookup('lossless.mysql_ha.library_archive', digest=true)

    - name: Report what check mode cannot predict
      ansible.builtin.debug:
        msg: >-
          NOT CHECKED: {{ inventory_hostname }} is new: MySQL and this collection would be installed, configured and started. Check
          mode can show the details only after they are installed.
      when: server_is_new | bool

    - name: Configure and start
      when: not server_is_new | bool
      block:
        - name: Find the obstacles to adopting running servers
          ansible.builtin.include_tasks: adoption_check.yml
          when:
            - not __server_host.paths[__server_keeper_config].exists and server_awaits_clone is not defined
            - __server_may_adopt | bool
            - not ansible_check_mode or __server_host.library == lookup('lossless.mysql_ha.library_archive', digest=true)

        - name: Keep other packages from repointing my.cnf
          ansible.builtin.include_tasks: alternative.yml
          when:
            - ansible_facts.os_family == 'Debian' and __server_host.commands.alternative.rc == 0
            - "'Status: manual' not in __server_host.commands.alternative.stdout or not __server_is_included | bool"

        - name: Adopt an existing server
          ansible.builtin.include_tasks: adopt.yml
          when: not __server_had_access

        - name: Prepare the keyring
          ansible.builtin.include_tasks: keyring.yml
          when: __server_has_keyring

        - name: Check what binlog encryption needs
          ansible.builtin.include_tasks: binlog_encryption.yml
          when: __server_encrypts_binlog | bool

        - name: Validate the new configuration
          ansible.builtin.import_tasks: validate_config.yml

        - name: Install the certificates
          ansible.builtin.import_tasks: tls.yml

        - name: Configure the keyring component
          ansible.builtin.include_tasks: keyring_manifest.yml
          when: __server_has_keyring

        - name: Write the configuration
          ansible.builtin.import_tasks: configure.yml

        - name: Pin the addresses of members that have host names
          ansible.builtin.import_tasks: names.yml

        - name: Start mysqld, or restart it if needed
          ansible.builtin.import_tasks: service.yml

        - name: Create the accounts
          ansible.builtin.include_tasks: {file: accounts.yml, apply: {tags: [mysql_ha_accounts]}}
          tags: [mysql_ha_accounts]
          # A cluster restore sets this: the clone that follows brings the accounts.
          when: not server_awaits_clone | default(false)

        - name: Verify the deployment
          ansible.builtin.import_tasks: verify.yml
