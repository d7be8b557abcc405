# SPDX-License-Identifier: BSD-2-Clause
"""The collection's error type. Pure.

An error has four parts: a stable ``code``, a one-sentence message, the evidence, and the next step for the operator. An
expected negative decision ("this server cannot be promoted") is a value, not an error: see ``Refusal`` in
``refusal.py``.
"""

from __future__ import annotations

from typing import Any, Mapping, Optional, Sequence


class HaError(Exception):
    """An error that stops the current operation.

    :param code: stable lower-case identifier (``gtid_mode_off``); tests and alerting rely on it.
    :param message: one sentence that states what is wrong, and where.
    :param evidence: JSON-serializable facts that support the message; never a secret.
    :param next_step: what the operator should do.
    """

    def __init__(
        self,
        code: str,
        message: str,
        *,
        evidence: Optional[Mapping[str, Any]] = None,
        next_step: str = "",
    ) -> None:
        super().__init__(message)
        self.code = code
        self.message = message
        self.evidence = dict(evidence or {})
        self.next_step = next_step

    def as_result(self) -> dict[str, Any]:
        """Return the error as a module result: ``{code, msg, evidence, next_step}``."""
        return {
            "code": self.code,
            "msg": self.message,
            "evidence": self.evidence,
            "next_step": self.next_step,
        }

    def __str__(self) -> str:
        return f"{self.message} [{self.code}]" + (f" Next: {self.next_step}" if self.next_step else "")


def os_error(code: str, subject: object, error: OSError, next_step: str, **evidence: Any) -> HaError:
    """Convert the error of a system call on a file, program or interface."""
    return HaError(code, f"{subject}: {error.strerror or error}", evidence=evidence, next_step=next_step)


def directory_error(code: str, directory: str, error: OSError, next_step: str) -> HaError:
    return os_error(code, error.filename or directory, error, next_step, directory=directory, errno=error.errno)


def combine_errors(errors: Sequence[HaError]) -> HaError:
    """Combine errors into one, with the first error's code and next step, and all messages and evidence."""
    if len(errors) == 1:
        return errors[0]
    return HaError(
        errors[0].code,
        "; ".join(error.message for error in errors),
        evidence={"failures": [error.as_result() for error in errors]},
        next_step=errors[0].next_step,
    )


def defect(what: str) -> HaError:
    """Build the error for a state that the code rules out, so that the operation stops instead of continuing."""
    return HaError(
        "defect",
        f"internal error: {what}",
        next_step="Report this bug, and include the journal and the evidence. It is safe to run again.",
    )
