# SPDX-License-Identifier: GPL-3.0-or-later
"""The package holds with Debian's builds of dnf and needrestart, in a container of the bare image."""

from __future__ import annotations

import pytest

from lab import config, engine, hosts, image

pytestmark = [pytest.mark.long, pytest.mark.timeout(900)]

TOOLS = """apt-get -qq update; apt-get -qq install dnf dnf-plugins-core rpm createrepo-c needrestart
mkdir -p /etc/yum.repos.d /etc/dnf/plugins /etc/dnf/vars; echo 9 > /etc/dnf/vars/releasever
sed -i 's/^enabled.*/enabled = false/' /etc/dnf/plugins/local.conf
printf '[vendor]\\nname=vendor\\nbaseurl=file:///srv/rpm\\ngpgcheck=0\\n' > /etc/yum.repos.d/vendor.repo"""
PUBLISH = """cat > /tmp/mysql.spec <<END
Name: mysql8.4
Version: $0
Release: 1.el9
Summary: client
License: none
BuildArch: noarch
%description
%files
%package server
Summary: server
Requires: mysql8.4 = $0
%description server
%install
install -D /dev/null %{buildroot}/usr/libexec/mysqld
%files server
/usr/libexec/mysqld
END
rpmbuild -bb --define '_rpmdir /srv/rpm' /tmp/mysql.spec; createrepo_c /srv/rpm"""
UPGRADE = "dnf -y --best --refresh upgrade >/tmp/log 2>&1 || cat /tmp/log; rpm -q --qf '%{VERSION}' mysql8.4-server"
PYTHON = 'cd /library; python3 -Bc "from module_utils.host import holds, package_managers as m; print(holds.$0)"'


@pytest.fixture(scope="module")
def pause_keepers():
    """Replace the fixture of conftest.py, which is for the main lab."""


@pytest.fixture(scope="module")
def shell():
    client, library = engine.ensure(), f"{config.CHECKOUT}/plugins:/library:ro"
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("LAB_COMPANION", config.PRODUCTION_COMPANION)
        bare = image.ensure(client, config.load())
    container = client.containers.run(bare, entrypoint=["sleep", "900"], volumes=[library], detach=True)
    try:
        hosts.execute(container, ["sh", "-ec", TOOLS])
        yield lambda *words: hosts.execute(container, ["sh", "-ec", *words])
    finally:
        container.remove(force=True)


def test_dnf_upgrades_the_server_only_while_it_is_released(shell):
    shell(PUBLISH, "8.4.1")
    shell("dnf -y install mysql8.4-server")
    for changed in ("True", "False"):
        assert shell(PYTHON, "converge(m.Dnf(), 'held').changed") == changed
    shell(PUBLISH, "8.4.2")
    assert shell(UPGRADE) == "8.4.1"
    assert "available='8.4.2-1.el9'" in shell(PYTHON, "find_held_back(m.Dnf())")
    shell(PYTHON, "converge(m.Dnf(), 'released', same_series=True)")
    assert shell(UPGRADE) == "8.4.2"
    shell(PUBLISH, "9.7.0")
    shell(PYTHON, "converge(m.Dnf(), 'released', same_series=True)")
    assert shell(UPGRADE) == "8.4.2"
    shell(PYTHON, "converge(m.Dnf(), 'absent')")
    shell("dnf versionlock add mysql8.4-server")
    assert shell(PYTHON, "converge(m.Dnf(), 'released').foreign") == "['mysql8.4-server']"


def test_needrestart_exempts_mysqld_and_the_services(shell):
    program = (
        'do "/etc/needrestart/needrestart.conf"; die $@ if $@; %rules = %{$nrconf{override_rc}};'
        'for $unit (@ARGV) { print "$unit " if grep { "$unit.service" =~ $_ && !$rules{$_} } keys %rules }'
    )
    for state, exempt in (("held", "mysql lossless-mysql-ha-keeper"), ("absent", "")):
        shell(PYTHON, f"converge(m.Apt(), '{state}')")
        assert shell('perl -e "$0" mysql lossless-mysql-ha-keeper ssh', program) == exempt
