# SPDX-License-Identifier: BSD-2-Clause
"""Create a dump's stored programs and views, each as one statement of the protocol.

Applications write their bodies. The mysql client would look for the end of each, and it reads quotes differently from
the server, for example under ANSI_QUOTES. It would then run a part of a body as root.
"""

from __future__ import annotations

from typing import Iterable, Iterator, Sequence

from ..backup import definitions
from ..backup.definitions import Definition
from ..backup.full import dump_definitions
from ..errors import HaError
from ..server.session import Session, StatementFailed

_OTHER_BACKUP = "Choose another full backup (mysql_ha_restore_backup)."
_LONGEST_EPILOGUE = 1024
"""Bytes after the programs of a mysqldump file. They only reset the session."""


def create(session: Session, defined: Sequence[Definition], *, within: float) -> None:
    """Create the stored programs and views among these definitions on the server.

    :raises HaError: ``restore_program_failed``.
    """
    for step in dump_definitions.program_steps(defined):
        try:
            if isinstance(step, Definition):
                definitions.create(session, step, within=within)
            else:
                session.execute(step.decode(), within=within)
        except StatementFailed as error:
            raise HaError(
                "restore_program_failed",
                f"cannot restore {step.title if isinstance(step, Definition) else 'a schema'}: {error.message}",
                evidence=error.evidence,
                next_step="Restore with the source's MySQL version, or from another backup (mysql_ha_restore_backup).",
            ) from error


def without_programs(pieces: Iterable[bytes], defined: Sequence[Definition]) -> Iterator[bytes]:
    """Yield a mysqldump file up to its programs. They are found by their whole text: a name could imitate a marker.

    :raises HaError: ``manifest_broken``.
    """
    script = b"".join(dump_definitions.programs_script(defined, replace=True))
    held, tail = bytearray(), len(script) + _LONGEST_EPILOGUE
    for piece in pieces:
        held += piece
        yield bytes(held[:-tail])
        del held[:-tail]
    rows, found, _epilogue = held.rpartition(script)
    if not found:
        message = f"the dump does not end with the stored programs of its {dump_definitions.DEFINITIONS}"
        raise HaError("manifest_broken", message, next_step=_OTHER_BACKUP)
    yield bytes(rows)
