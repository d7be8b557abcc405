# SPDX-License-Identifier: BSD-2-Clause
"""The result type for an operation that is refused, with its reasons. Pure.

A refusal is a value, not an error. Planners return it with *all* the reasons that they found, so that an operator can
fix them in one pass.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Iterable, Mapping

from .errors import HaError


@dataclasses.dataclass(frozen=True)
class Reason:
    """One reason for a refusal. ``code`` is stable; ``evidence`` holds JSON-serializable facts, never a secret."""

    code: str
    message: str
    evidence: Mapping[str, Any] = dataclasses.field(default_factory=dict)
    next_step: str = ""

    def as_result(self) -> dict[str, Any]:
        return {
            "code": self.code,
            "message": self.message,
            "evidence": dict(self.evidence),
            "next_step": self.next_step,
        }


@dataclasses.dataclass(frozen=True)
class Refusal:
    """One or more reasons. The operator should fix the first one first."""

    reasons: tuple[Reason, ...]

    def __post_init__(self) -> None:
        if not self.reasons:
            raise ValueError("a refusal without a reason")

    @classmethod
    def of(cls, reasons: Iterable[Reason]) -> Refusal:
        return cls(tuple(reasons))

    @property
    def codes(self) -> tuple[str, ...]:
        return tuple(reason.code for reason in self.reasons)

    def as_result(self) -> dict[str, Any]:
        """Return ``{code, msg, reasons, next_step}``: the first reason's code and next step, and all reasons."""
        first = self.reasons[0]
        more = f" (and {len(self.reasons) - 1} more)" if len(self.reasons) > 1 else ""
        return {
            "code": first.code,
            "msg": f"{first.message}{more}",
            "reasons": [reason.as_result() for reason in self.reasons],
            "next_step": first.next_step,
        }

    def as_error(self) -> HaError:
        """Convert the refusal to the error that fails a module, with all reasons in its evidence."""
        result = self.as_result()
        return HaError(
            result["code"],
            "refused: " + "; ".join(reason.message for reason in self.reasons),
            evidence={"reasons": result["reasons"]},
            next_step=" ".join(dict.fromkeys(r.next_step for r in self.reasons if r.next_step)),
        )


_NOT_A_NAME = frozenset(("yes", "no", "true", "false", "on", "off", "y", "n", "t", "f", "1", "0", "none", "null"))
_PLACEHOLDERS = frozenset(("name", "your", "yourname", "yournamehere", "myname", "operatorname", "changeme", "todo"))


def is_operator_name(text: str) -> bool:
    """Return whether the text can name the operator who accepts a data loss.

    Booleans and nulls cannot: ``accept_data_loss: false`` arrives as the string ``False``. Nor can a placeholder
    that was copied from the manual or from a message, even if a ticket follows it after a comma.
    """
    if "".join(filter(str.isalnum, text.partition(",")[0])).lower() in _PLACEHOLDERS:
        return False
    return any(c.isalnum() for c in text) and text.strip().lower() not in _NOT_A_NAME


def make_reason(code: str, message: str, next_step: str, **evidence: Any) -> Reason:
    return Reason(code, message, evidence, next_step)


def refuse(code: str, message: str, next_step: str, **evidence: Any) -> Refusal:
    return Refusal((make_reason(code, message, next_step, **evidence),))
