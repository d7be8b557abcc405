# SPDX-License-Identifier: BSD-2-Clause
"""Access to the off-site storage through ``rclone``, with any of its backends.

The address and credentials are in rclone's configuration file, which is passed by path, so no secret appears in an
argument or in the environment. Nothing here deletes or overwrites a remote file.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import subprocess
import tempfile
import threading
from typing import Iterator, Optional, Protocol, Sequence

from ...errors import HaError, os_error
from ..programs import die_with_parent, environment

_NOT_FOUND = 3
"""rclone's exit status for a missing directory."""
_CHUNK = 1 << 20
_NEVER_OVERWRITE = ("--immutable", "--size-only", "--no-update-modtime")
"""An existing file of the same size is left alone; one of another size is an error."""
_FAIL_FAST = ("--low-level-retries=2", "--contimeout=10s")
"""For the first request of a run. Otherwise rclone retries an unreachable S3 store silently for many minutes."""
_PROBE_EVERY, _PROBES = 20.0, 3
"""During a long command, the remote is probed. It is down if this many probes in a row fail or take that long."""
_SHA256 = re.compile(r"([0-9a-f]{64})  (.+)")
_RETRY_HINT = "Fix the error that rclone reports and run it again: it resumes where it stopped."


class Remote(Protocol):
    """Off-site storage. Names are paths below one remote directory."""

    def listing(self, under: str = "", without: Sequence[str] = ()) -> dict[str, int]:
        """Return the size of each file; empty if the directory is empty or does not exist yet.

        :param under: list only this directory. ``without``: directories in it that are not entered, with ``*``.
        """

    def put(self, directory: str) -> None:
        """Upload a local directory, following its symlinks. Existing remote files are not changed."""

    def digests(self, names: Sequence[str]) -> dict[str, str]:
        """Return the SHA-256 of those remote files that can be read."""

    def get(self, names: Sequence[str], directory: str) -> None:
        """Download files into a local directory."""

    def read(self, name: str, begin: int = 0) -> Iterator[bytes]:
        """Yield a file's bytes from offset ``begin``."""


class Rclone:
    """A path on a remote that is defined in rclone's configuration file.

    :param place: ``remote:path``. ``transfers``: parallel transfers. ``bandwidth``: limit in MiB/s; 0: no limit.
    """

    def __init__(self, program: str, config: str, place: str, *, transfers: int = 8, bandwidth: int = 0) -> None:
        # Newer releases log the reason for a fatal error at level NOTICE.
        self.command = [program, f"--config={config}", "--log-level=NOTICE", f"--transfers={transfers}"]
        self.command += [f"--bwlimit={bandwidth}M"] if bandwidth else []
        # Without the slash rclone asks whether it is a file, and a versioned bucket of SeaweedFS says yes.
        self._place = place if place.endswith((":", "/")) else f"{place}/"
        self._hashes: Optional[frozenset[str]] = None

    def listing(self, under: str = "", without: Sequence[str] = ()) -> dict[str, int]:
        """Return the size of each remote file below ``under``, by name, except in the directories ``without``.

        :raises HaError: ``offsite_failed``, ``rclone_missing``, like the other methods.
        """
        top = f"{under}/" if under else ""
        how = ["--recursive", "--files-only", "--format=sp", *(f"--exclude=/{name}/**" for name in without)]
        output = self._run("lsf", self._place + top, *how, *_FAIL_FAST, ok_codes=(0, _NOT_FOUND))
        found = (line.partition(";") for line in output.split("\n") if line)
        return {top + name: int(size) for size, _separator, name in found}

    def put(self, directory: str) -> None:
        self._run("copy", directory, self._place, "--copy-links", "--no-traverse", *_NEVER_OVERWRITE)

    def digests(self, names: Sequence[str]) -> dict[str, str]:
        """Return the SHA-256 of remote files, downloading them if the backend cannot supply it."""
        if self._hashes is None:
            features = json.loads(self._run("backend", "features", self._place))
            self._hashes = frozenset(features.get("Hashes") or ())
        how = [] if "sha256" in self._hashes else ["--download"]
        output = self._run("hashsum", "sha256", self._place, "--no-traverse", *how, given=names)
        matches = (_SHA256.fullmatch(line) for line in output.split("\n"))
        return {match[2]: match[1] for match in matches if match}

    def get(self, names: Sequence[str], directory: str) -> None:
        self._run("copy", self._place, directory, "--no-traverse", given=names)
        # With version_at, rclone 1.60 finds a file only by listing its directory.
        missing = [name for name in names if not os.path.exists(os.path.join(directory, name))]
        if missing:
            self._run("copy", self._place, directory, given=missing)

    def read(self, name: str, begin: int = 0) -> Iterator[bytes]:
        is_found = False
        for chunk in self._output(["cat", self._place + name, f"--offset={begin}"]):
            is_found = True
            yield chunk
        if not is_found:  # see get
            with tempfile.NamedTemporaryFile(buffering=0) as listed:
                listed.write(os.fsencode(f"{name}\n"))
                yield from self._output(["cat", self._place, f"--files-from-raw={listed.name}", f"--offset={begin}"])

    def _output(self, arguments: Sequence[str]) -> Iterator[bytes]:
        with tempfile.TemporaryFile() as errors:
            process = self._start(arguments, errors.fileno())
            try:
                if process.stdout is None:
                    raise AssertionError("its output is a pipe")
                with self._while_reachable(process):
                    yield from iter(lambda: process.stdout.read(_CHUNK), b"")  # type: ignore[union-attr]
                if process.wait():
                    errors.seek(0)
                    raise _failed(arguments, errors.read())
            finally:
                process.kill()
                process.communicate()

    @contextlib.contextmanager
    def _while_reachable(self, process: subprocess.Popen[bytes]) -> Iterator[None]:
        """End a transfer when the remote is down. rclone would retry every part of every file, silently, for hours."""
        ended = threading.Event()
        failures: list[HaError] = []

        def watch() -> None:
            while len(failures) < _PROBES:
                if ended.wait(_PROBE_EVERY):
                    return
                try:
                    self._probe()
                    failures.clear()
                except HaError as error:
                    failures.append(error)
            process.kill()

        threading.Thread(target=watch, name="remote-probe", daemon=True).start()
        try:
            yield
        finally:
            ended.set()
        if len(failures) >= _PROBES:
            raise failures[-1]

    def _probe(self) -> None:
        arguments = ["lsf", self._place, *_FAIL_FAST]
        with self._start(arguments, subprocess.PIPE) as process:
            try:
                errors = process.communicate(timeout=_PROBE_EVERY)[1]
            except subprocess.TimeoutExpired:
                process.kill()
                errors = f"the remote did not respond within {_PROBE_EVERY:g} s".encode()
        if process.returncode not in (0, _NOT_FOUND):
            raise _failed(arguments, errors)

    def _start(self, arguments: Sequence[str], errors: int, given: int = subprocess.DEVNULL) -> subprocess.Popen[bytes]:
        try:
            # pylint: disable-next=ansible-bad-function
            return subprocess.Popen(
                [*self.command, *arguments],
                stdin=given,
                stdout=subprocess.PIPE,
                stderr=errors,
                env=environment(),
                preexec_fn=die_with_parent,  # noqa: PLW1509 - one call, of a library that is loaded
            )
        except OSError as error:
            next_step = "Install the package rclone, or set rclone to its path in the configuration file."
            raise os_error("rclone_missing", self.command[0], error, next_step) from error

    def _run(self, *arguments: str, given: Sequence[str] = (), ok_codes: Sequence[int] = (0,)) -> str:
        """Run an rclone command, and return its standard output.

        :param given: restrict the command to these file names.
        """
        listed = ["--files-from-raw=-"] if given else []
        process = self._start([*arguments, *listed], subprocess.PIPE, subprocess.PIPE if given else subprocess.DEVNULL)
        try:
            with self._while_reachable(process):
                out, errors = process.communicate("".join(f"{name}\n" for name in given).encode() if given else None)
        finally:
            process.kill()
        if process.returncode not in ok_codes:
            raise _failed(arguments, errors)
        return os.fsdecode(out)


def _failed(arguments: Sequence[str], output: bytes) -> HaError:
    # Each message starts with a timestamp and a level. The last one is the summary.
    messages = re.split(r"^[\d/]{10} [\d:]{8} (?:[A-Z]+ *: )?", output.decode("utf-8", "replace"), flags=re.MULTILINE)
    last = " ".join(messages[-1].split()) or "no error output"
    # Remove credentials that are embedded in a URL.
    last = re.sub(r"://[^/@\s]+@", "://", last)[:500]
    return HaError("offsite_failed", f"rclone: {last}", evidence={"command": arguments[0]}, next_step=_RETRY_HINT)
