---
# An execution environment with this collection in it:
#   ansible-galaxy collection build --force --output-path build/ee
#   ansible-builder build --tag lossless-mysql-ha
version: 3
images:
  base_image:
    name: quay.io/fedora/fedora:42
dependencies:
  python_interpreter:
    package_system: python3
    python_path: /usr/bin/python3
  ansible_core:
    package_pip: ansible-core>=2.16.0
  ansible_runner:
    package_pip: ansible-runner>=2.4.0
  # The base image has no ssh; AWX also needs its ssh-agent, and sshpass for a credential with a password.
  system: [openssh-clients, sshpass]
  galaxy:
    collections:
      - name: build/ee/lossless-mysql_ha-0.3.0.tar.gz
        type: file
# Where the installation looks for it.
additional_build_files:
  - src: build/ee/lossless-mysql_ha-0.3.0.tar.gz
    dest: build/ee
