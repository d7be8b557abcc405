# SPDX-License-Identifier: GPL-3.0-or-later
"""The roles and playbooks on bare hosts with one job each, and MySQL 8.4. The tests build on each other."""

from __future__ import annotations

import subprocess

import pytest
import yaml

from harness.hosts import Hosts
from harness.playbooks import Playbooks
from lab import config, engine, spare_hosts, startup
from lab import hosts as lab_hosts

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]

PLAYBOOKS = sorted(path.stem for path in (config.CHECKOUT / "playbooks").glob("*.yml"))
BROKEN = "/etc/mysql/mysql.conf.d/zzz-broken.cnf"
REPOSITORY = """set -e
apt-get -qq update; apt-get -qq install gpg gpg-agent >/dev/null
mkdir -p /srv/vendor/package/DEBIAN; cd /srv/vendor
printf 'Package: tool\\nVersion: 1\\nArchitecture: all\\nMaintainer: x\\nDescription: x\\n' > package/DEBIAN/control
dpkg-deb -b package tool.deb
index=mysql-8.4-lts/binary-$(dpkg --print-architecture)/Packages
for key in valid:never expired:1d; do
  suite=${key%:*}; gpg="gpg -q --batch --passphrase= --faked-system-time=20200101T000000! -u $suite"
  $gpg --quick-generate-key $suite ed25519 sign ${key#*:}; $gpg --export $suite | tee $suite.gpg > copy-$suite.gpg
  mkdir -p dists/$suite/${index%/*}
  { cat package/DEBIAN/control; echo "Filename: tool.deb"; stat -c 'Size: %s' tool.deb
    echo "SHA256: $(sha256sum < tool.deb | cut -c-64)"; } > dists/$suite/$index
  (cd dists/$suite; printf 'Suite: %s\\nDate: %s\\nSHA256:\\n %s %s\\n' $suite "$(date -Ru)" \\
    "$(sha256sum < $index | cut -c-64)" "$(stat -c '%s %n' $index)" | $gpg --clearsign > InRelease)
done"""


class Bare:
    def __init__(self, directory):
        self.hosts, self.directory = Hosts(), directory
        self.playbooks = Playbooks(directory, self.hosts.lab.config.inventory)

    def new_host(self):
        lab = self.hosts.lab
        return spare_hosts.create(lab.client, lab.config, lab.where, 1)[0]

    def run_role(self, host, role, tasks_from="main", **variables):
        """Return the exit status and the output."""
        task = {"ansible.builtin.include_role": {"name": f"lossless.mysql_ha.{role}", "tasks_from": tasks_from}}
        variables["ansible_host"] = str(self.hosts.lab.where.host(host))
        inventory, play = self.hosts.lab.config.inventory, self.directory / "play.yml"
        inventory.with_name("spare.yml").write_text(yaml.safe_dump({"all": {"hosts": {host: variables}}}))
        play.write_text(yaml.safe_dump([{"hosts": host, "become": True, "tasks": [task]}]))
        command = ["ansible-playbook", "-i", inventory, "-i", inventory.with_name("spare.yml"), play]
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        return done.returncode, done.stdout[-3000:]


@pytest.fixture(scope="module")
def pause_keepers():
    """Replace the fixture of conftest.py, which is for the main lab."""


@pytest.fixture(scope="module")
def bare(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("LAB_COMPANION", config.PRODUCTION_COMPANION)
        lab_hosts.down(engine.ensure(), config.load())
        startup.up(config.load())
        yield Bare(tmp_path_factory.mktemp("bare"))
        lab_hosts.down(engine.ensure(), config.load())


@pytest.mark.parametrize("playbook", PLAYBOOKS)
def test_check_mode_does_not_pass_in_silence(bare, playbook):
    variables = {"mysql_ha_exporter_port": 9104} if playbook == "monitoring" else {}
    done = bare.playbooks.attempt(playbook, "--check", **variables)
    if playbook == "support_bundle":  # it only reads, and so does its whole job in check mode
        assert not done.status and "Hosts that could not be read: none" in done.output, done.log
    elif playbook not in ("layout", "validate"):  # these need only the inventory
        assert done.status or "NOT CHECKED" in done.output, done.log
    assert not done.status or playbook != "site", done.log


def test_site_and_backup(bare):
    assert bare.playbooks.run("site").report["verdict"] == "lossless"
    bare.playbooks.run("backup")


@pytest.mark.parametrize("role", ["manager", "consistency", "haproxy"])
def test_role_works_alone(bare, role):
    status, output = bare.run_role(bare.new_host(), role)
    assert not status, output


def test_restart_loop_is_reported_after_a_clone_and_by_later_playbooks(bare):
    bare.hosts.run("db2", "sh", "-c", f"printf '[mysqld]\\nno_such_option = secret\\n' > {BROKEN}")
    for playbook in ("rebuild", "site"):
        done = bare.playbooks.attempt(playbook, mysql_ha_rebuild="db2")
        assert done.status and "unknown variable 'no_such_option=...'" in done.output, done.log
    bare.hosts.run("db2", "rm", BROKEN)
    assert bare.playbooks.run("site").report["verdict"] == "lossless"


def test_vendor_repository(bare):
    host = bare.new_host()
    bare.hosts.run(host, "sh", "-c", REPOSITORY)

    def install(suite="valid", package="tool", **more):
        source = {"server_mysql_apt_uri": "file:/srv/vendor/", "server_mysql_key": f"/srv/vendor/{suite}.gpg"}
        wanted = {"server_install_from": "mysql_repository", "server_packages": [package], **more}
        return bare.run_role(host, "server", "programs", server_mysql_apt_suite=suite, **source, **wanted)

    for arguments, expected in ((["expired"], "Set server_mysql_key"), (["valid", "other"], "does not offer other")):
        status, output = install(*arguments)
        assert status and expected in output, output
    entry = "deb [signed-by=/srv/vendor/copy-valid.gpg] file:/srv/vendor valid mysql-8.4-lts"
    bare.hosts.put(host, "/etc/apt/sources.list.d", "mysql.list", entry + "\n")
    assert "Conflicting values" in bare.hosts.run(host, "apt-cache", "policy", check=False)
    status, output = install()
    assert not status and bare.hosts.run(host, "dpkg-query", "-W", "tool"), output
    status, output = install(server_mysql_series="9.7")
    assert status and "mysql.list:1" in output, output
    bare.hosts.run(host, "apt-get", "check")
