---
# Base configuration of every scenario. It uses the lab's hosts and inventory (make lab-up), so a scenario neither
# creates nor removes hosts. Each scenario first sets up its own initial state, so they run in any order.
ansible:
  executor:
    backend: ansible-playbook
    args:
      ansible_playbook:
        - --inventory=${ANSIBLE_INVENTORY}
scenario:
  test_sequence:
    - destroy # removes no host: without it, Molecule would prepare a scenario only the first time
    - prepare
    - side_effect
    - converge
    - idempotence
    - verify
    - cleanup
