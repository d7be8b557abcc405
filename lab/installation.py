"""Use of a user-supplied MySQL installation, any release unpacked in a directory, instead of the image's."""

from __future__ import annotations

from collections.abc import Callable

from docker.models.containers import Container

from lab.config import Config
from lab.progress import log_progress

CURRENT, NEXT = "/opt/mysql", "/opt/mysql-next"
"""Mount points in a container of the installation and of the release to upgrade to."""
HOME = "/usr/local/mysql"
"""A link to the installation in use, as the MySQL manual recommends for a binary tarball."""

_USE = f"""set -e
[ ! -e {HOME} ] || exit 0
ln -s {CURRENT} {HOME}
dpkg-divert --quiet --local --rename --add /usr/sbin/mysqld
ln -s {HOME}/bin/mysqld /usr/sbin/mysqld
for program in {HOME}/bin/mysql* {HOME}/bin/my_print_defaults; do ln -sf "$program" /usr/local/bin/; done
rm -f /usr/local/bin/mysqld
# The compiled-in defaults of the distribution's package.
cat > /etc/mysql/mysql.conf.d/10-installation.cnf <<END
[client]
socket = /run/mysqld/mysqld.sock
[mysqld]
basedir = {HOME}
datadir = /var/lib/mysql
socket = /run/mysqld/mysqld.sock
pid_file = /run/mysqld/mysqld.pid
END
/usr/sbin/mysqld --no-defaults --version
"""


def binds(config: Config) -> list[str]:
    """Return the bind mounts that expose the installations to a container."""
    places = ((config.mysqld, CURRENT), (config.next_mysqld, NEXT))
    return [f"{directory}:{place}:ro" for directory, place in places if directory]


def use(target: Container, execute: Callable[[Container, list[str]], str]) -> None:
    """Make the package's unit start this mysqld, and put its clients on the PATH. Idempotent."""
    version = execute(target, ["sh", "-c", _USE])
    if version:
        log_progress(f"{target.name}: {version}")
