---
namespace: lossless
name: mysql_ha
version: 0.3.0
readme: README.md
authors:
  - lossless.mysql_ha maintainers
description: >-
  MySQL high availability with lossless semi-synchronous replication (RPO 0): deployment, automatic failover in about a
  second with a zero-loss proof, fencing, rejoin of the old primary, backups and point-in-time recovery.
license:
  - GPL-3.0-or-later
  - BSD-2-Clause
tags:
  - database
  - mysql
  - replication
  - high_availability
  - backup
  - linux
  - infrastructure
dependencies: {}
build_ignore:
  - .ansible
  - .ansible-lint
  - .ci
  - .config
  - .editorconfig
  - .git
  - .github
  - .gitignore
  - .mypy_cache
  - .pre-commit-config.yaml
  - .pytest_cache
  - .ruff_cache
  - .hypothesis
  - .venv
  - .yamllint
  - "*.pyc"
  - "*.tar.gz"
  - __pycache__
  - Makefile
  - ansible.cfg
  - benchmarks
  - harness
  - build
  - drills
  - lab
  - molecule
  - mypy.ini
  - pytest.ini
  - docs/site
  - changelogs/config.yaml
  - changelogs/fragments
  - context
  - requirements-dev.txt
  - ruff.toml
  - tests
  - venv
