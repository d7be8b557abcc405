"""The ``python -m lab`` command line."""

from __future__ import annotations

import argparse
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import docker.errors

from lab import collection_tree, config, distance, engine, faults, geography, hosts, image, startup, verdict
from lab.distance import links
from lab.errors import LabError
from lab.faults import tails
from lab.progress import log_progress


def up(args: argparse.Namespace, conf: config.Config) -> int:
    startup.up(conf)
    return 0


def renew(args: argparse.Namespace, conf: config.Config) -> int:
    startup.renew(conf)
    return 0


def start_engine(args: argparse.Namespace, conf: config.Config) -> int:
    client = engine.ensure()
    log_progress(f"Docker engine {client.version()['Version']} is running")
    return 0


def down(args: argparse.Namespace, conf: config.Config) -> int:
    with engine.in_use():
        client = engine.connect()
        if client is None:
            # No lab host runs without the engine, but their containers and volumes would remain.
            if not any(lab.state.exists() for lab in conf.with_companions()):
                return 0
            client = engine.ensure()
        startup.remove(client, conf)
        for name in hosts.labs(client, conf):
            log_progress(f"lab {name} of this checkout is still up; remove it with: make lab-down LAB_NAME={name}")
        if args.command == "purge":
            image.purge(client)
        client.close()
    engine.stop_ours()
    return 0


def status(args: argparse.Namespace, conf: config.Config) -> int:
    client = engine.require()
    others = [name for name in hosts.labs(client, conf) if name != conf.name]
    if others:
        log_progress(f"other labs of this checkout: {', '.join(others)}")
    rows = hosts.status(client, conf)
    if not rows:
        raise LabError(f"lab {conf.name} has no hosts; run: make lab-up")
    print(f"lab {conf.name}, inventory {conf.inventory}")
    for row in rows:
        print(f"{row.name:10} {row.address:16} {row.container:9} system {row.system:10} mysql {row.mysql}")
    return 0


def logs(args: argparse.Namespace, conf: config.Config) -> int:
    command = ["journalctl", "--output=short-precise", "--unit=mysql", "--unit=lossless-*"]
    client = engine.require()
    for host in (each for lab in conf.with_companions() for each in hosts.containers(client, lab)):
        print(f"=== {host.name}: {host.status}")
        if host.status == "running":
            print(hosts.execute(host, command, check=False))
    return 0


def shell(args: argparse.Namespace, conf: config.Config) -> int:
    client = engine.require()
    if args.command == "exec":
        if not args.remote:
            raise LabError("exec needs a command: python -m lab exec db1 -- systemctl status")
        print(hosts.execute(hosts.container(client, conf, args.host), args.remote))
        return 0
    address = str(faults.open_lab(conf).where.host(args.host))
    return subprocess.run([*hosts.ssh_command(conf, address), *args.remote], check=False).returncode


def fault(args: argparse.Namespace, conf: config.Config) -> int:
    if args.list or not args.name:
        for name, one in sorted(faults.FAULTS.items()):
            takes = "".join(f" [--{option}]" for option in one.takes)
            print(f"{name + takes:38} {one.description}")
        return 0
    if not args.host:
        raise LabError(f"fault needs a host: python -m lab fault {args.name} db1")
    target = faults.Target(
        lab=faults.open_lab(conf),
        host=args.host,
        peer=args.peer,
        direction=args.direction,
        seconds=args.seconds,
        percent=args.percent,
        table=args.table,
        also=tuple(args.also),
        tail=args.tail,
    )
    took = faults.inject(target, args.name)
    log_progress(f"{args.name} on {args.host}: in effect after {took:.2f} s; undo with: python -m lab heal {args.host}")
    return 0


def heal(args: argparse.Namespace, conf: config.Config) -> int:
    faults.heal(faults.open_lab(conf), args.host, args.fault)
    log_progress(f"healed: {args.host or 'every host'}" + (f" ({args.fault})" if args.fault else ""))
    return 0


def set_distance(args: argparse.Namespace, conf: config.Config) -> int:
    lab = faults.open_lab(conf)
    places = geography.load(conf, lab.where)
    if args.links is not None:
        distance.apply(conf, lab.where, args.links)
    print(distance.current(conf))
    for (one, other), link in links.resolve(distance.current(conf), places).items():
        if one < other:
            print(f"  {one}/{places.cities[one]} to {other}/{places.cities[other]}: {link}")
    return 0


def show_verdict(args: argparse.Namespace, conf: config.Config) -> int:
    print(verdict.render(verdict.load(args.report)))
    return 0


def show_inventory(args: argparse.Namespace, conf: config.Config) -> int:
    if not conf.inventory.exists():
        raise LabError(f"{conf.inventory} does not exist; run: make lab-up")
    print(conf.inventory.read_text(), end="")
    return 0


def tree(args: argparse.Namespace, conf: config.Config) -> int:
    print(collection_tree.ensure())
    return 0


def parser() -> argparse.ArgumentParser:
    top = argparse.ArgumentParser(prog="python -m lab", description="Real MySQL hosts on one machine.")
    commands = top.add_subparsers(dest="command", required=True, metavar="COMMAND")

    def add(name: str, text: str, run: Callable[[argparse.Namespace, config.Config], int]) -> argparse.ArgumentParser:
        command = commands.add_parser(name, help=text, description=text)
        command.set_defaults(run=run)
        return command

    add("up", "start the lab, installing and building anything that is missing", up)
    add("new", "replace the lab by new hosts, and remove its companions", renew)
    add("down", "remove hosts, network and data; stop the engine if a lab started it", down)
    add("purge", "like down, and also remove the lab images", down)
    add("logs", "print the journals of mysqld and the collection's services on all hosts", logs)
    add("status", "show the state of each host", status)
    add("engine", "ensure that a Docker engine is running, without starting hosts", start_engine)
    add("inventory", "print the inventory", show_inventory)
    add("collections", "create and print the collections path of this checkout", tree)
    for name, text in (
        ("ssh", "log in to a host, or run a command there, by SSH"),
        ("exec", "run a command on a host through Docker, bypassing the network"),
    ):
        command = add(name, text, shell)
        command.add_argument("host")
        command.add_argument("remote", nargs=argparse.REMAINDER)
    command = add("fault", "inject a fault (--list shows them)", fault)
    command.add_argument("name", nargs="?", metavar="NAME")
    command.add_argument("host", nargs="?", metavar="HOST")
    command.add_argument("--list", action="store_true", help="show every fault")
    command.add_argument("--peer", help="the other host of the network partition (fault: cut)")
    command.add_argument("--direction", choices=("both", "out", "in"), default="both", help="traffic of HOST to drop")
    command.add_argument("--seconds", type=int, default=faults.DEFAULT_STEP, help="clock offset; may be negative")
    command.add_argument("--percent", type=int, default=faults.DEFAULT_PERCENT, help="share of time the lock is held")
    command.add_argument("--table", default=faults.DEFAULT_TABLE, help="the table affected, as SCHEMA.TABLE")
    command.add_argument("--also", nargs="+", default=(), metavar="HOST", help="further hosts that lose power")
    command.add_argument("--tail", choices=tails.KINDS, default=tails.LOST, help="what becomes of unsynced log writes")
    command = add("heal", "undo faults (default: all faults on all hosts)", heal)
    command.add_argument("host", nargs="?", metavar="HOST")
    command.add_argument("--fault", metavar="NAME", help="undo only this fault")
    command = add("distance", "show or replace the delay, jitter and loss between zones and cities", set_distance)
    command.add_argument("links", nargs="?", metavar="LINKS", help="none, or such as zones=5ms,cities=25ms/10ms/1%%")
    command = add("verdict", "print the result of the last drill", show_verdict)
    command.add_argument("report", nargs="?", type=Path, default=config.CHECKOUT / "build" / "drill" / "report.json")
    return top


def main(argv: list[str] | None = None) -> int:
    args = parser().parse_args(argv)
    if getattr(args, "remote", None) and args.remote[0] == "--":
        args.remote = args.remote[1:]
    try:
        return int(args.run(args, config.load()))
    except LabError as error:
        print(f"lab: {error}", file=sys.stderr)
    except docker.errors.APIError as error:
        print(f"lab: Docker engine error: {error.explanation}", file=sys.stderr)
    return 1


if __name__ == "__main__":
    sys.exit(main())
