# make help lists everything. Every recipe runs with the virtual environment in build/venv.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

# Default: primary_crash for `make drill`, all scenarios for `make drills`.
SCENARIO ?=
LAB_STATE_DIR ?= build/lab$(if $(LAB_NAME),-$(LAB_NAME))
export LAB_STATE_DIR
yes = $(filter yes Yes YES,$(1))

# Routed zones and named layouts have separate labs next to the main one (lab/README.md).
ifneq ($(filter bench-distance,$(MAKECMDGOALS)),)
override LAB_LAYOUT := three_cities
endif
ifneq ($(and $(filter bench,$(MAKECMDGOALS)),$(filter standby,$(BENCH_ARGS))),)
override LAB_LAYOUT := standby_city
endif
ifneq ($(LAB_LAYOUT),)
export LAB_LAYOUT
LAB_COMPANION := $(if $(filter standby_city,$(LAB_LAYOUT)),standby,distance)
else ifneq ($(if $(LAB_NAME),,$(call yes,$(LAB_ROUTED))),)
LAB_COMPANION := $(or $(LAB_COMPANION),routed)
endif
export LAB_COMPANION
# The benchmarks measure HAProxy as well as the VIP.
ifneq ($(filter bench bench-load,$(MAKECMDGOALS)),)
export LAB_HAPROXY ?= yes
endif
# The demo, the tests and the benchmarks use Debian sid's MySQL. Drills create their lab with 8.4 on Debian 12.
ifneq ($(filter demo test test-extended test-shuffled test-long integration system molecule bench%,$(MAKECMDGOALS)),)
export LAB_PLATFORM ?= distribution
else ifneq ($(filter drill drills drills-ansible soak,$(MAKECMDGOALS)),)
export LAB_PLATFORM ?= reference
endif
# Both replace the lab. The demo deploys on empty hosts; the tests find a server with data and unusual settings.
demo: export LAB_UNTIDY ?= no
test test-extended test-shuffled system: export LAB_UNTIDY ?= yes
HAS_HAPROXY := $(filter-out power production,$(LAB_COMPANION))$(call yes,$(LAB_ROUTED) $(LAB_HAPROXY))

export ANSIBLE_CONFIG := $(CURDIR)/ansible.cfg
export ANSIBLE_INVENTORY := $(abspath $(LAB_STATE_DIR))$(addprefix .,$(LAB_COMPANION))/inventory/hosts.yml
export ANSIBLE_COLLECTIONS_PATH := $(CURDIR)/build/collections
export PYTHONPATH := $(CURDIR)
# Otherwise each of the many test and drill processes would recompile the library.
unexport PYTHONDONTWRITEBYTECODE
# ANSIBLE_CORE=2.16 or newest runs all playbooks with that ansible-core (lab/ansible_core.py).
ANSIBLE_BIN := $(if $(ANSIBLE_CORE),build/ansible-core-$(ANSIBLE_CORE)/programs,build/venv/bin)
export PATH := $(if $(ANSIBLE_CORE),$(CURDIR)/$(ANSIBLE_BIN):)$(CURDIR)/build/venv/bin:$(PATH)

VENV := build/venv/bin
option = $(if $($(1)),--$(2) $($(1)))
DRILL = $(strip $(VENV)/python -m drills --prepare $(if $(GATE),--gate) $(call option,MUTANT,mutant) \
  $(call option,SEED,seed) $(call option,RUN_SEED,run-seed) $(call option,ROUND_SEED,round-seed) \
  $(call option,DRIVER,driver) $(call option,LOAD,load) $(call option,MINUTES,minutes) $(call option,ROUNDS,rounds) \
  $(call option,REPEAT,repeat) $(call option,COMMITS,commits) $(call option,MEGABYTES,megabytes) $(call option,DELAY,delay))
LAB := $(VENV)/python -m lab
PYTEST := $(VENV)/python -m pytest
# Use all cores. Tests in one group (tests/conftest.py) run sequentially, server tests last.
PARALLEL := -n auto --maxprocesses 8 --dist loadgroup --no-loadscope-reorder
RELEASE := $(VENV)/python -m tests.release
PLAYBOOK := $(ANSIBLE_BIN)/ansible-playbook

.PHONY: help
help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  %-14s %s\n", $$1, $$2}' $(firstword $(MAKEFILE_LIST))
	@echo "Variables: SCENARIO, GATE, LOAD, REPEAT, ROUNDS, DRIVER, SEED, CASE, COMMITS, DELAY, MEGABYTES, MUTANT, MINUTES, RUNS, PYTEST_ARGS, COMPILE_CACHE, ANSIBLE_CORE, LAB_NAME, LAB_DB_HOSTS, LAB_ROUTED, LAB_HAPROXY, LAB_ACKNOWLEDGEMENT, LAB_BINLOG_ENCRYPTION, LAB_ZONES, LAB_LAYOUT, LAB_DISTANCE, LAB_SUBNET, LAB_BASE_IMAGE, LAB_MIRROR, LAB_UNTIDY, LAB_SEED, LAB_PLATFORM, LAB_MYSQLD, LAB_NEXT_MYSQLD, LAB_SUITE, LAB_CONTROL_SUITE, LAB_MYDUMPER (lab/README.md)"

.PHONY: venv
venv: ## create the virtual environment with the pinned requirements
	@lab/make-venv
	@$(LAB) collections >/dev/null
	@$(if $(ANSIBLE_CORE),$(VENV)/python -m lab.ansible_core)

.PHONY: engine
engine: venv ## ensure that a Docker engine is running (installs and starts one if necessary)
	@$(LAB) engine

.PHONY: lab-up
lab-up: venv ## start the lab: 3 database hosts, 1 control host, 1 application host
	@$(LAB) up

.PHONY: lab-new
lab-new: venv ## replace the lab, in whatever state it is, by new hosts
	@$(LAB) new

.PHONY: lab-down
lab-down: venv ## remove hosts, network and data, including the routed drills' labs; stop the engine if a lab started it
	@$(LAB) down

.PHONY: lab-purge
lab-purge: venv ## like lab-down, and also remove the images
	@$(LAB) purge

.PHONY: lab-status
lab-status: venv ## show the state of each lab host
	@$(LAB) status

.PHONY: lab-logs
lab-logs: venv ## print the journals of mysqld and the collection's services on all lab hosts
	@$(LAB) logs

.PHONY: demo
demo: venv ## deploy a cluster with a manager, crash the primary under load, fail over automatically, print the verdict
	@$(if $(call yes,$(or $(COMPILE_CACHE),yes)),ANSIBLE_CALLBACK_PLUGINS=tests/callback_plugins) $(VENV)/python -m drills.demo

.PHONY: drill
drill: venv ## run one drill on the lab that it needs: SCENARIO=primary_crash, CASE=, MUTANT=
	$(DRILL) $(or $(SCENARIO),primary_crash) $(CASE)

.PHONY: drill-list
drill-list: venv ## list all drills; with SCENARIO=, its cases, mutants and options
	@$(VENV)/python -m drills list $(SCENARIO)

.PHONY: drills
drills: venv ## run the fault matrix: GATE=1, LOAD=insert, REPEAT=5, SCENARIO=name, DRIVER=manager|procedure, SEED=, RUN_SEED=
	$(DRILL) matrix $(SCENARIO)

.PHONY: soak
soak: venv ## run a week of single faults, and plot what could grow: MINUTES=30, SEED=, MUTANT=; with DRIVER= or ROUND_SEED=, rounds of combined faults
	$(DRILL) $(if $(DRIVER)$(ROUND_SEED),soak,week)

.PHONY: drills-ansible
drills-ansible: lab-up ## run every drill of the failover_drill playbook, including one that must fail
	$(PYTEST) tests/playbook_drills $(PYTEST_ARGS)

.PHONY: deployed
deployed: lab-up
	@$(LAB) exec db1 -- test ! -e /etc/lossless-mysql-ha/group.json || $(PLAYBOOK) lossless.mysql_ha.dissolve_cluster
	@$(LAB) exec db1 -- test -e /etc/lossless-mysql-ha/keeper.json >/dev/null 2>&1 || $(PLAYBOOK) lossless.mysql_ha.site
ifeq ($(LAB_ACKNOWLEDGEMENT),witness)
	@$(LAB) exec db1 -- test -e /etc/lossless-mysql-ha/witness/witness.json || $(PLAYBOOK) lossless.mysql_ha.site
endif
ifneq ($(HAS_HAPROXY),)
	@{ $(LAB) exec app1 -- systemctl is-active lossless-mysql-ha-haproxy@lab \
	  && $(LAB) exec db$(or $(LAB_DB_HOSTS),1) -- nft list table inet lossless_mysql_ha; } >/dev/null 2>&1 \
	  || $(PLAYBOOK) lossless.mysql_ha.site
endif

.PHONY: format
format: venv ## format the Python code and apply the linter's safe fixes
	$(VENV)/ruff check --fix-only .
	$(VENV)/ruff format .

.PHONY: archive
archive: venv ## build the archive for Galaxy in build/archive, from a commit that has passed the release gate: REPOSITORY=URL
	$(RELEASE) verify
	$(VENV)/python -m tests.gates.galaxy_archive

.PHONY: docs
docs: venv ## build the manual and the reference as a static site: build/docs/index.html
	$(VENV)/pip install -qq -r docs/site/requirements.txt
	rm -rf build/docs build/docs-source && install -d -m 0700 build/docs-source/reference
	git ls-files '*.md' docs/images extensions roles changelogs plugins 'tests/*.py' COPYING LICENSES | grep -v '^\.' | xargs cp --parents -t build/docs-source
	cp docs/site/index.rst build/docs-source/
	$(VENV)/antsibull-docs --config-file docs/site/antsibull.cfg collection --use-current --squash-hierarchy --fail-on-error --dest-dir build/docs-source/reference lossless.mysql_ha
	$(VENV)/sphinx-build -q -W -c docs/site -d build/docs-source/.trees build/docs-source build/docs

.PHONY: prerequisites
prerequisites: venv ## install the programs that the tests run on this machine
	@$(VENV)/python -m tests.prerequisites

.PHONY: static
static: venv ## run the static checks: linters, types, documentation, packaging
	$(PYTEST) tests/gates $(PYTEST_ARGS)

.PHONY: unit
unit: venv ## run the unit tests (need only Python)
	$(PYTEST) $(PARALLEL) tests/unit tests/lab -m "not lab and not long" $(PYTEST_ARGS)

.PHONY: integration
integration: prerequisites lab-up ## run the integration tests on the lab's servers
	$(PYTEST) tests/integration $(PYTEST_ARGS)

.PHONY: system
system: lab-new ## run the system tests: deploy, redeploy, drill and switch over on the lab's hosts
	$(PYTEST) -m "not long" tests/system $(PYTEST_ARGS)

.PHONY: molecule
molecule: lab-up ## test the roles with Molecule on the lab's hosts
	$(VENV)/molecule test $(if $(SCENARIO),--scenario-name $(SCENARIO),--all)

.PHONY: managed
managed: deployed
	@$(LAB) exec control1 -- systemctl is-active lossless-mysql-ha-manager >/dev/null 2>&1 || $(PLAYBOOK) lossless.mysql_ha.manager

.PHONY: bench
bench: managed ## run the benchmarks (benchmarks/README.md)
	$(VENV)/python -m benchmarks $(BENCH_ARGS)
ifeq ($(BENCH_ARGS),)
	$(MAKE) bench-distance LAB_COMPANION=distance
endif

.PHONY: bench-distance
bench-distance: lab-up ## measure three cities at 0, 5 and 25 ms, against Group Replication: BENCH_ARGS=crash, RUNS=3, MINUTES=10
	$(VENV)/python -m benchmarks.distance $(if $(RUNS),--runs $(RUNS)) $(if $(MINUTES),--minutes $(MINUTES)) $(BENCH_ARGS)

.PHONY: bench-manager
bench-manager: managed ## measure the manager's write outage, alternating with Group Replication: RUNS=20
	$(VENV)/python -m benchmarks group_replication $(if $(RUNS),--runs $(RUNS))

.PHONY: bench-load
bench-load: managed ## check that full load on all cores causes no false failover: MINUTES=10
	$(VENV)/python -m benchmarks.false_failover $(if $(MINUTES),--minutes $(MINUTES))

SUITES := tests/gates tests/unit tests/lab tests/integration tests/system

.PHONY: test
test: prerequisites lab-new ## run the linters, the unit tests, and each main job on real servers; replaces the lab
	$(PYTEST) $(PARALLEL) -m "not long and not extended" $(SUITES) $(PYTEST_ARGS)

.PHONY: test-extended
test-extended: prerequisites lab-new ## run the other tests on real servers that CI runs; replaces the lab
	$(PYTEST) $(PARALLEL) -m "extended and not long" $(SUITES) $(PYTEST_ARGS)

.PHONY: test-shuffled
test-shuffled: prerequisites lab-new ## run both in a random order, beside a process that keeps one core busy: SEED=
	timeout 7200 sha256sum /dev/zero & trap "kill $$!" EXIT; \
	  $(PYTEST) $(PARALLEL) -m "not long" --random-order --random-order-seed $(or $(SEED),$$RANDOM) $(SUITES) $(PYTEST_ARGS)

.PHONY: test-fresh
test-fresh: venv ## remove the packages that the tests installed, and run make demo and make test in a new clone; LIST=1 only names them
	$(VENV)/python -m tests.fresh_clone $(if $(LIST),--list)

.PHONY: test-long
# A deployed cluster takes a fifth of a core even when idle, so only the tests that use it get one.
WITHOUT_DEPLOYMENT := tests/integration% tests/lab/test_distance% tests/lab/test_host_faults% tests/lab/test_place_faults% $(foreach name,topologies bare_hosts package_holds newcomer routed distance_drills,tests/system/test_$(name)%)
LAB_TESTS := $(filter-out tests/unit% tests/gates%,$(or $(TESTS),tests))
test-long: $(if $(LAB_TESTS),prerequisites) $(if $(filter-out $(WITHOUT_DEPLOYMENT),$(LAB_TESTS)),deployed,$(if $(LAB_TESTS),lab-up,venv)) ## run the tests that take minutes each: ansible-lint, ansible-test sanity, interrupted clones, drills with their mutants
	$(PYTEST) -m long $(or $(TESTS),$(SUITES)) $(PYTEST_ARGS)

RELEASE_OPTIONS = $(if $(ONLY),--only '$(ONLY)') $(call option,SEED,seed) $(call option,MINUTES,minutes) $(if $(LIST),--list)

.PHONY: release-gate
release-gate: venv ## check one clean commit on MySQL 8.4, and write docs/test-coverage.md: ONLY=, LIST=1
	$(RELEASE) gate $(RELEASE_OPTIONS)

.PHONY: release-check
release-check: venv ## run every other suite and drill, the one with the oldest result first: MINUTES=, ONLY=, LIST=1
	$(RELEASE) rotation $(RELEASE_OPTIONS)
