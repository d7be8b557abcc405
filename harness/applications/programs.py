"""The command of each application. Its language and driver are installed on first use."""

from __future__ import annotations

import shutil
import subprocess
import sys
from pathlib import Path

from harness.errors import HarnessError
from harness.packages import install
from lab.config import CHECKOUT

REAL = ("hikari", "go", "mysql2", "pdo", "sqlalchemy")
_HERE, _BUILD = Path(__file__).parent, CHECKOUT / "build" / "applications"
_JARS = [f"/usr/share/java/{name}.jar" for name in ("HikariCP", "mariadb-java-client", "slf4j-api", "slf4j-nop")]


def java_with_hikari() -> list[str]:
    """Return the command that runs a Java source file with HikariCP and MariaDB Connector/J."""
    if not shutil.which("javac"):
        install("default-jdk-headless")
    if not all(Path(jar).exists() for jar in _JARS):
        install("libhikaricp-java", "libmariadb-java", "libslf4j-java")
    return ["java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-cp", ":".join(_JARS)]


def command(program: str) -> list[str]:
    """:param program: one of ``REAL``, or a manner of ``python_clients.py``."""
    _BUILD.mkdir(parents=True, exist_ok=True)
    if program == "hikari":
        return [*java_with_hikari(), f"{_HERE}/Hikari.java"]
    if program == "go":
        if not Path("/usr/share/gocode/src/github.com/go-sql-driver").exists():
            install("golang-go", "golang-github-go-sql-driver-mysql-dev")
        settings = ("GO111MODULE=off", "GOPATH=/usr/share/gocode")
        _build("env", *settings, "go", "build", "-o", f"{_BUILD}/database_sql", f"{_HERE}/database_sql.go")
        return [f"{_BUILD}/database_sql"]
    if program == "mysql2":
        if not shutil.which("npm"):
            install("npm")
        if not (_BUILD / "node_modules" / "mysql2").exists():
            _build("npm", "install", "--no-audit", "--ignore-scripts", f"--prefix={_BUILD}", "mysql2@3")
        return ["env", f"NODE_PATH={_BUILD}/node_modules", "node", f"{_HERE}/mysql2_pool.js"]
    if program == "pdo":
        if not any(Path("/usr/lib/php").glob("*/pdo_mysql.so")):
            install("php-cli", "php-mysql")
        return ["php", "-d", "display_errors=stderr", f"{_HERE}/pdo.php"]
    if program == "sqlalchemy" and not (_BUILD / "sqlalchemy").exists():
        _build(sys.executable, "-m", "pip", "install", f"--target={_BUILD}", "SQLAlchemy==2.0.*")
    return ["env", f"PYTHONPATH={_BUILD}", sys.executable, f"{_HERE}/python_clients.py", program]


def _build(*arguments: str) -> None:
    done = subprocess.run(arguments, capture_output=True, text=True, check=False)
    if done.returncode:
        raise HarnessError(f"{' '.join(arguments)} failed: {done.stderr[-500:]}")
