"""The state of the hosts before deployment: an existing MySQL server with data and non-default settings."""

from __future__ import annotations

import random
import secrets
from collections.abc import Callable, Mapping

from docker.models.containers import Container

from lab.config import Config
from lab.progress import log_progress

OWN_FILE = "/etc/mysql/mysql.conf.d/50-owner.cnf"
SETTINGS: Mapping[str, tuple[str, ...]] = {
    "autocommit": ("0", "1"),
    "sql_mode": ("ANSI", "NO_BACKSLASH_ESCAPES", "PAD_CHAR_TO_FULL_LENGTH,ANSI_QUOTES", "TRADITIONAL", "''"),
    "transaction_isolation": ("READ-COMMITTED", "SERIALIZABLE", "REPEATABLE-READ"),
    "default_time_zone": ("'-11:00'", "'+05:45'", "SYSTEM"),
    "character_set_server": ("latin1", "utf16", "utf8mb3"),
    "lower_case_table_names": ("0", "1"),
    "binlog_format": ("MIXED", "STATEMENT", "ROW"),
    "default_password_lifetime": ("90", "0"),
    "sql_require_primary_key": ("ON", "OFF"),
    "init_connect": ("'SET NAMES latin1'", "'SET @since = NOW()'"),
    "max_allowed_packet": ("16M", "1G"),
    "completion_type": ("CHAIN", "NO_CHAIN"),
    "innodb_strict_mode": ("OFF", "ON"),
    "group_concat_max_len": ("4", "1024"),
    "log_timestamps": ("SYSTEM", "UTC"),
    "replica_compressed_protocol": ("ON",),
    "plugin_load_add": ("validate_password.so",),
    "password_history": ("5",),
    "password_require_current": ("ON",),
}
"""Valid settings, each of which occurs in real installations."""
_RANDOM_SEEDS = 1_000_000
COVERING_SEEDS = tuple(_RANDOM_SEEDS + 1 + number for number in range(max(map(len, SETTINGS.values()))))
"""Each of these has all settings, and together they have every value."""
SESSION = (
    "SET SESSION autocommit = 1, completion_type = NO_CHAIN, sql_mode = 'STRICT_TRANS_TABLES', time_zone = '+00:00',"
    " transaction_isolation = 'REPEATABLE-READ', group_concat_max_len = 1048576"
)
"""Makes a session of a test or drill independent of those settings. The hosts' mysql client runs it by itself."""
SEED_FILE = "seed"
"""In the lab's state directory: the seed with which its hosts were created."""

_CLIENT = """umask 077
printf '[client]\\nuser=root\\npassword=%s\\n' '{password}' > ~root/.my.cnf
"""
_SERVER = """set -e
# Initialize the data directory as the package does. MySQL 8.0 needs autocommit for that.
printf '[mysqld]\\nautocommit = 1\\n' > /etc/mysql/mysql.conf.d/99-at-first.cnf
if dpkg -s mysql-server >/dev/null 2>&1; then
  # Its init file ends with a needless SHUTDOWN, after which mysqld still has to create system views.
  sed -i '/"SHUTDOWN;" >> "$initfile"/d' /var/lib/dpkg/info/mysql-server.postinst
  DEBIAN_FRONTEND=noninteractive dpkg-reconfigure mysql-server
else
  mysqld --initialize-insecure --user=mysql
fi || {{ grep -m1 ERROR /var/log/mysql/error.log; exit 1; }}
rm /etc/mysql/mysql.conf.d/99-at-first.cnf
systemctl start mysql
mysql --no-defaults -uroot -S /run/mysqld/mysqld.sock -e "CREATE DATABASE shop;
  CREATE TABLE shop.orders (id INT AUTO_INCREMENT PRIMARY KEY, amount INT NOT NULL);
  INSERT INTO shop.orders (amount) VALUES (1), (2), (3); COMMIT;
  ALTER USER root@localhost IDENTIFIED WITH caching_sha2_password BY '{password}'"
systemctl stop mysql
"""


def draw(seed: int) -> dict[str, str]:
    """Return the settings of a seed: seven at random, unless it is one of ``COVERING_SEEDS``."""
    if seed in COVERING_SEEDS:
        drawn = {name: values[COVERING_SEEDS.index(seed) % len(values)] for name, values in sorted(SETTINGS.items())}
    else:
        chosen = random.Random(seed)
        drawn = {name: chosen.choice(SETTINGS[name]) for name in sorted(chosen.sample(sorted(SETTINGS), 7))}
    if (drawn.get("binlog_format"), drawn.get("transaction_isolation")) == ("STATEMENT", "READ-COMMITTED"):
        del drawn["binlog_format"]  # InnoDB rejects every write with this combination
    return drawn


def make(config: Config, hosts: Mapping[str, Container], execute: Callable[[Container, list[str]], str]) -> None:
    """Create a stopped server with data on the first database host, and copy its settings to the rest. Idempotent."""
    databases = {name: target for name, target in hosts.items() if name.startswith("db")}
    first = min(databases)
    if execute(databases[first], ["find", "/var/lib/mysql", "-name", "mysql.ibd"]):
        _copy_settings(databases[first], [target for name, target in databases.items() if name != first], execute)
        return
    seed = config.seed or secrets.randbelow(_RANDOM_SEEDS) + 1
    settings = draw(seed)
    log_progress(
        f"existing MySQL settings (LAB_SEED={seed}): {', '.join(f'{key}={value}' for key, value in settings.items())}"
    )
    text = "[mysqld]\n" + "".join(f"{name} = {value}\n" for name, value in settings.items())
    text += f'[mysql]\ninit-command = "{SESSION}"\n'
    config.state.mkdir(parents=True, exist_ok=True)
    (config.state / SEED_FILE).write_text(str(seed))
    password = f"{secrets.token_urlsafe(12)}+aA1"
    for target in databases.values():
        execute(target, ["sh", "-c", 'printf %s "$1" > "$2"', "sh", text, OWN_FILE])
        # The other hosts receive this server's accounts when they clone it.
        execute(target, ["sh", "-c", _CLIENT.format(password=password)])
    execute(databases[first], ["sh", "-c", _SERVER.format(password=password)])


def _copy_settings(first: Container, others: list[Container], execute: Callable[[Container, list[str]], str]) -> None:
    """Copy the settings to hosts added to the lab later; with different settings they could not be clones."""
    for path in (OWN_FILE, "~root/.my.cnf"):
        text = execute(first, ["sh", "-c", f"[ ! -e {path} ] || cat {path}"])
        mode = "022" if path == OWN_FILE else "077"
        for target in others if text else ():
            execute(target, ["sh", "-c", f'umask {mode}; [ -e {path} ] || printf "%s\\n" "$1" > {path}', "sh", text])
