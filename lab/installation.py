"""Use of a user-supplied MySQL installation, any release unpacked in a directory, instead of the image's."""

from __future__ import annotations

from collections.abc import Callable

from docker.models.containers import Container

from lab.config import Config
from lab.progress import log_progress

CURRENT, NEXT = "/opt/mysql", "/opt/mysql-next"
"""Mount points in a container of the installation and of the release to upgrade to."""
MYDUMPER = "/opt/mydumper"
"""Mount point of a mydumper that is used beside the distribution's."""
WRITABLE = "-links"
"""Appended to a mount point: a writable directory with links to its files."""
HOME = "/usr/local/mysql"
"""A link to the installation in use, as the MySQL manual recommends for a binary tarball."""

UNIT = """[Unit]
Description=MySQL Server
After=network.target
[Service]
Type=notify
User=mysql
Group=mysql
ExecStart=/usr/sbin/mysqld
RuntimeDirectory=mysqld
LimitNOFILE=10000
# Lets mysqld restart itself after a clone.
Restart=on-failure
Environment=MYSQLD_PARENT_PID=1
[Install]
WantedBy=multi-user.target
"""
_WITHOUT_PACKAGE = f"""mkdir -p /etc/mysql/conf.d /etc/mysql/mysql.conf.d
printf '!includedir /etc/mysql/%s/\\n' conf.d mysql.conf.d > /etc/mysql/my.cnf
printf '[mysqld]\\nlog_error = /var/log/mysql/error.log\\n' > /etc/mysql/mysql.conf.d/05-log.cnf
install -d -o mysql -g mysql -m 0750 /var/log/mysql /run/mysqld
cat > /etc/systemd/system/mysql.service <<END
{UNIT}END
systemctl daemon-reload"""
"""The option files and the unit that an operator writes for a binary tarball."""

_USE = f"""set -e
[ ! -e {HOME} ] || exit 0
# The mounts are read-only, and a keyring component is configured in the plugin directory.
for release in {CURRENT} {NEXT}; do
  [ ! -e $release ] || {{ mkdir -p $release{WRITABLE}/lib; ln -s $release/bin $release/share $release{WRITABLE}/;
    cp -rs $release/lib/plugin $release{WRITABLE}/lib/;
    find $release/lib -mindepth 1 -maxdepth 1 ! -name plugin -exec ln -s -t $release{WRITABLE}/lib {{}} +; }}
done
ln -s {CURRENT}{WRITABLE} {HOME}
if [ -e /usr/sbin/mysqld ]; then
dpkg-divert --quiet --local --rename --add /usr/sbin/mysqld
else
{_WITHOUT_PACKAGE}
fi
ln -s {HOME}/bin/mysqld /usr/sbin/mysqld
for program in {HOME}/bin/mysql* {HOME}/bin/my_print_defaults; do ln -sf "$program" /usr/local/bin/; done
rm -f /usr/local/bin/mysqld
# The compiled-in defaults of the distribution's package.
cat > /etc/mysql/mysql.conf.d/10-installation.cnf <<END
[client]
socket = /run/mysqld/mysqld.sock
[mysqld]
basedir = {HOME}
plugin_dir = {HOME}/lib/plugin
datadir = /var/lib/mysql
socket = /run/mysqld/mysqld.sock
pid_file = /run/mysqld/mysqld.pid
END
/usr/sbin/mysqld --no-defaults --version
"""


def binds(config: Config) -> list[str]:
    """Return the bind mounts that expose the installations to a container."""
    places = ((config.mysqld, CURRENT), (config.next_mysqld, NEXT), (config.mydumper, MYDUMPER))
    return [f"{directory}:{place}:ro" for directory, place in places if directory]


def use(target: Container, execute: Callable[[Container, list[str]], str]) -> None:
    """Make the unit ``mysql`` start this mysqld, and put its clients on the PATH. Idempotent."""
    version = execute(target, ["sh", "-c", _USE])
    if version:
        log_progress(f"{target.name}: {version}")
