"""The cases of ``ordinary_habits``."""

from __future__ import annotations

from drills.operations.stage import SCHEMA, Stage
from harness import manager
from harness.hosts import KILLED

_EVENTS = f"""SELECT GROUP_CONCAT(EVENT_NAME, '=', STATUS ORDER BY EVENT_NAME) FROM information_schema.EVENTS
    WHERE EVENT_SCHEMA = '{SCHEMA}'"""


def events(stage: Stage) -> None:
    every_second = "ON SCHEDULE EVERY 1 SECOND"
    stage.write(
        "CREATE TABLE tick (id SERIAL PRIMARY KEY, server INT UNSIGNED); CREATE TABLE on_hold (id INT PRIMARY KEY);"
        f" INSERT INTO on_hold VALUES (1); CREATE EVENT paused {every_second} DISABLE DO TRUNCATE on_hold;"
        f"\nDELIMITER //\nCREATE EVENT by_root {every_second}"
        " DO BEGIN INSERT INTO tick (server) VALUES (@@server_id); COMMIT; END"
    )

    def are_kept() -> bool:
        ticks = f"SELECT COUNT(*) > 2 FROM {SCHEMA}.tick WHERE server = @@server_id"
        found = stage.sql(stage.roles()[0], f"{_EVENTS}; {ticks}; SELECT COUNT(*) FROM {SCHEMA}.on_hold")
        return found.split() == ["by_root=ENABLED,paused=DISABLED", "1", "1"]

    # The way back matters too: MySQL stops the scheduler of a read-only server.
    first, replicas = stage.roles()
    for target in (replicas[0], first):
        stage.manager.switchover(target)
        stage.whole()
        stage.expect("events", f"after a switchover to {target}", are_kept, 15)
        stage.write("DELETE FROM tick")
    stage.fail_over()
    stage.expect("events", "after a failover", are_kept, 15)


def flush(stage: Stage) -> None:
    def flush_replicas() -> None:
        for name in replicas:
            stage.sql(name, "FLUSH PRIVILEGES; FLUSH TABLES")
        stage.manager.resume()

    replicas = stage.roles()[1]
    with stage.writing():
        flush_replicas()
        stage.expect("errant", "with a live primary", lambda: not stage.cluster.observe()[1].errant, 5)
        stage.manager.pause()
        stage.fail_over(flush_replicas, KILLED)


def warnings(stage: Stage) -> None:
    stage.write(
        "CREATE TABLE cache (id INT PRIMARY KEY) ENGINE = MyISAM; CREATE ROLE IF NOT EXISTS drill_dba;"
        " GRANT CONNECTION_ADMIN ON *.* TO drill_dba; CREATE USER IF NOT EXISTS drill_app IDENTIFIED WITH auth_socket;"
        " GRANT drill_dba TO drill_app"
    )
    try:
        # The manager surveys when it starts. Otherwise its next survey could be five minutes away.
        stage.cluster.hosts.run(manager.CONTROL_HOST, "systemctl", "restart", manager.UNIT)
        stage.whole()
        stage.expect_warning(f"{SCHEMA}.cache (MyISAM)")
        stage.expect_warning("fencing does not stop drill_app@%")
    finally:
        stage.write("DROP USER drill_app, drill_dba")
