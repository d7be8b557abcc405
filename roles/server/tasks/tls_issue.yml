---
- name: TLS | Read the CA certificate, if there is one
  ansible.builtin.slurp:
    src: "{{ __server_ca_directory }}/ca.pem"
  delegate_to: "{{ server_tls_ca_host }}"
  run_once: true # noqa: run-once[task] - one authority for all
  register: __server_ca_pem
  failed_when: false

- name: TLS | Restore the CA from mysql_ha_ca
  ansible.builtin.include_tasks: tls_ca.yml
  when: __server_ca_pem.content is not defined and lookup('lossless.mysql_ha.value', 'mysql_ha_ca') != ''

- name: TLS | Read the CA that has issued this server's certificate
  lossless.mysql_ha.mysql_host_info:
    contents: ["{{ __server_tls_directory }}/ca.pem", "{{ __server_tls_directory }}/cert.ext"]
    units: ["{{ __server_renewal_timer }}"]
  register: __server_tls_issuer

- name: TLS | Refuse to replace the CA by accident
  ansible.builtin.fail:
    msg: >-
      The CA that issued the certificate of {{ inventory_hostname }} is not in {{ __server_ca_directory }} on
      {{ server_tls_ca_host }}. Clients that verify certificates would reject another CA, so the certificate was left as it is.
      Restore that directory, set mysql_ha_ca to its copy, or set server_tls_ca_host to the host that has it. If it is lost, run site
      with -e server_tls_replace_ca=true, and give all applications the new {{ __server_tls_directory }}/ca.pem.
  vars:
    __server_issuer: "{{ __server_tls_issuer.contents[__server_tls_directory ~ '/ca.pem'] }}"
  when:
    - server_certificate_directory is not defined and not lookup('lossless.mysql_ha.value', 'server_tls_replace_ca')
    - not __server_follows_ca | default(false)
    - __server_issuer != '' and __server_tls_issuer.contents[__server_tls_directory ~ '/cert.ext'] != ''
    - __server_ca_certificates | select('in', __server_issuer) | list | length == 0

- name: TLS | Create the CA
  ansible.builtin.include_tasks: tls_ca.yml
  when: __server_ca_pem.content is not defined

- name: TLS | Install the CA certificate and a key, and check the existing certificate against them
  lossless.mysql_ha.mysql_host_files:
    files:
      - "{{ __server_tls_directory_entry }}"
      # The key is generated on this host and never leaves it.
      - "{{ __server_tls_key_entry | combine({'generate': __server_tls_key_command}) }}"
      - path: "{{ __server_tls_directory }}/ca.pem"
        content: "{{ __server_ca_pem.content | b64decode }}"
        owner: root
        group: root
        mode: "0644"
    read:
      # This file is written after the certificate, so the run after an interrupted one signs again.
      contents: ["{{ __server_tls_directory }}/cert.ext"]
      commands:
        verify:
          - openssl
          - verify
          - -attime
          - "{{ now().timestamp() | int + __server_renewal_policy.renew_before_seconds }}"
          - -CAfile
          - "{{ __server_tls_directory }}/ca.pem"
          - "{{ __server_tls_directory }}/cert.pem"
        certified_key: [openssl, x509, -noout, -pubkey, -in, "{{ __server_tls_directory }}/cert.pem"]
        public_key: [openssl, pkey, -pubout, -in, "{{ __server_tls_directory }}/key.pem"]
        csr:
          - openssl
          - req
          - -new
          - -key
          - "{{ __server_tls_directory }}/key.pem"
          - -utf8
          - -subj
          - "/{{ __server_tls_subject }}"
  vars:
    __server_tls_key_command: >-
      {{ ['openssl', 'genpkey', '-algorithm'] + (['RSA', '-pkeyopt', 'rsa_keygen_bits:2048'] if server_certificate_rsa | default(false)
         else ['EC', '-pkeyopt', 'ec_paramgen_curve:P-256']) }}
  register: __server_tls_installed

- name: TLS | Read the names that the CA has signed for the servers and for other services
  lossless.mysql_ha.mysql_host_info:
    commands:
      names: [grep, -rh, "--include=*.ext", "--exclude={{ inventory_hostname }}.ext", "--exclude={{ inventory_hostname }}@*",
              "--exclude=*@{{ server_certificate_group }}.ext", ^subjectAltName, "{{ __server_ca_directory }}"]
  delegate_to: "{{ server_tls_ca_host }}"
  register: __server_tls_taken
  when: server_certificate_directory is defined

- name: TLS | Issue a new certificate
  ansible.builtin.include_tasks: tls_sign.yml
  when: >-
    __server_tls_found.commands.verify.rc != 0
    or (not ansible_check_mode and groups.all | map('extract', hostvars) | selectattr('__server_ca_is_new', 'defined') | list | length > 0)
    or __server_tls_found.commands.certified_key.stdout != __server_tls_found.commands.public_key.stdout
    or __server_tls_found.contents.values() | first != lookup('ansible.builtin.template', 'cert.ext.j2')
  vars:
    __server_tls_found: "{{ __server_tls_installed.found }}"

- name: TLS | Set up the automatic renewal
  ansible.builtin.include_tasks: tls_renewal.yml
  when: server_certificate_directory is not defined or __server_tls_renews | default(false)
