"""Interleaves measurements that are to be compared, so that machine noise affects all variants equally."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TypeVar

Variant = TypeVar("Variant")


def interleaved(variants: Sequence[Variant], rounds: int) -> Iterator[tuple[int, Variant]]:
    """Yield ABCABC...: each round has every variant once, so the sample counts never differ by more than one."""
    for number in range(rounds):
        for variant in variants:
            yield number, variant


def alternating(variants: Sequence[Variant], rounds: int) -> Iterator[tuple[int, Variant]]:
    """Yield ABCCBAABC...: like ``interleaved``, but no variant always follows the same other one."""
    for number in range(rounds):
        for variant in reversed(variants) if number % 2 else variants:
            yield number, variant
