---
# The credentials of the catalogue's HTTPS endpoint. Managers get the certificate through Ansible and accept no other,
# like an SSH host key. It therefore does not expire, and outlives the cluster's CA, which a disaster may destroy.
- name: Catalogue | Generate the token
  ansible.builtin.copy:
    content: "{{ lookup('ansible.builtin.password', '/dev/null', length=43, chars=['ascii_letters', 'digits']) }}"
    dest: "{{ __backup_https.token_file }}"
    force: false
    owner: "{{ __backup_reader }}"
    group: root
    mode: "0600"
  no_log: true

# The certificate is written after the key, so the run after an interrupted one generates both again.
- name: Catalogue | Generate the key and the self-signed certificate
  ansible.builtin.command:
    argv:
      - openssl
      - req
      - -x509
      - -newkey
      - ec
      - -pkeyopt
      - ec_paramgen_curve:P-256
      - -nodes
      - -days
      - "36500"
      - -subj
      - /O=lossless.mysql_ha/CN=backup catalogue
      - -keyout
      - "{{ __backup_https.key }}"
      - -out
      - "{{ __backup_https.certificate }}"
    creates: "{{ __backup_https.certificate }}"

- name: Catalogue | Register the endpoint
  when: not ansible_check_mode
  block:
    - name: Catalogue | Give the credentials to the reader
      ansible.builtin.file:
        path: "{{ __backup_item }}"
        owner: "{{ __backup_reader }}"
        group: root
        mode: "0600"
      loop: ["{{ __backup_https.key }}", "{{ __backup_https.certificate }}", "{{ __backup_https.token_file }}"]
      loop_control:
        loop_var: __backup_item

    - name: Catalogue | Read the certificate and the token
      ansible.builtin.slurp:
        src: "{{ __backup_item }}"
      loop: ["{{ __backup_https.certificate }}", "{{ __backup_https.token_file }}"]
      loop_control:
        loop_var: __backup_item
      register: __backup_credentials
      no_log: true

    # The role manager copies this file. Without a URL, it tells the managers to stop polling.
    - name: Catalogue | Write the registration for managers
      ansible.builtin.copy:
        content: >-
          {{ {'cluster': backup_cluster | string, 'url': __backup_https_url,
              'certificate': __backup_credentials.results[0].content | b64decode,
              'token': __backup_credentials.results[1].content | b64decode} | to_nice_json }}
        dest: "{{ __backup_configuration }}/registration.json"
        owner: root
        group: root
        mode: "0600"
      no_log: true
      register: __backup_registered
