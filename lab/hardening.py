"""What a security baseline does to the bare hosts before anyone deploys to them."""

from __future__ import annotations

import secrets
from collections.abc import Callable

from docker.models.containers import Container

from lab.config import Config
from lab.errors import LabError
from lab.process import run

MYSQL_PORT = 3310
BINLOG_MOUNT = "/binlog"
"""An empty file system on each database host, owned by root."""
_OPEN_PORTS = {
    "db": (MYSQL_PORT, 33062, 3307, 8008),
    "witness": (3316,),
    "proxy": (80, 5000, 5001, 8310),
    "control": (8309,),
    "backup": (3306, 8308),
}
"""Those of docs/security.md, and the port of the package repository."""
_BASELINE = """set -e
mount -o remount,noexec /tmp
grep -q NOPASSWD /etc/sudoers.d/deploy || exit 0
sed -i -e 's/^UMASK.*/UMASK 077/' -e 's/^USERGROUPS_ENAB.*/USERGROUPS_ENAB no/' /etc/login.defs
echo 'session optional pam_umask.so umask=0077' >> /etc/pam.d/common-session
echo "deploy:$1" | chpasswd
printf 'Defaults umask=0077\\ndeploy ALL=(ALL) ALL\\n' > /etc/sudoers.d/deploy
"""
_NO_IPV6 = "[ ! -d /proc/sys/net/ipv6 ] || echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6"
_FIREWALL = """*filter
:INPUT DROP
-A INPUT -i lo -j ACCEPT
-A INPUT -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT
{}COMMIT
"""


def sudo_password(config: Config) -> str:
    """Return the password of the login ``deploy``, and create it on first use."""
    path = config.state / "sudo-password"
    if not path.exists():
        config.state.mkdir(parents=True, exist_ok=True)
        path.touch(mode=0o600)
        path.write_text(secrets.token_hex(12))
    return path.read_text()


def apply(config: Config, host: str, target: Container, execute: Callable[[Container, list[str]], str]) -> None:
    """Harden a running host. The mount option and the network settings last until it stops."""
    execute(target, ["sh", "-c", _BASELINE, "sh", sudo_password(config)])
    ports = (22, *_OPEN_PORTS[host.rstrip("123456789")])
    rules = _FIREWALL.format("".join(f"-A INPUT -p tcp --dport {port} -j ACCEPT\n" for port in ports))
    namespace = target.attrs["NetworkSettings"]["SandboxKey"]
    if not namespace or target.attrs["HostConfig"]["NetworkMode"] == "host":
        raise LabError(f"{host} has no network of its own for a firewall; run: make lab-down lab-up")
    # This machine's iptables, so that the roles still have to install nftables.
    command = ["nsenter", f"--net={namespace}", "sh", "-ec", f"iptables-restore; {_NO_IPV6}"]
    run(command, timeout=30, hint="bare hosts need root, iptables and a local Docker engine", stdin=rules)
