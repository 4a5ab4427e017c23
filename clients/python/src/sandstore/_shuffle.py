"""The permutation of `random.shuffle`, in four bytes per element and quickly for large sizes."""

import random
from array import array
from contextlib import suppress

_SMALL = 1 << 17
_CHUNK = 1 << 14


def permutation(size: int, seed: str) -> "array[int]":
    """Returns ``range(size)`` as ``random.Random(seed).shuffle`` orders it, with or without NumPy."""
    order = array("I" if size < 1 << 32 else "Q", range(size))
    generator = random.Random(seed)
    if _SMALL < size < 1 << 32:
        with suppress(ImportError):
            size = _shuffle_tail(order, generator)
    generator.shuffle(memoryview(order)[:size])  # type: ignore[call-overload]
    return order


def _shuffle_tail(values: "array[int]", generator: random.Random) -> int:
    """Does the first swaps of Fisher-Yates in bulk, and returns how many elements are left to shuffle."""
    import numpy as np

    order = np.frombuffer(values, np.uint32)
    left = len(order)
    while left > _SMALL:
        # Python draws the top bits of a 32-bit word until they are below the bound, which then falls by one.
        bits = left.bit_length()
        count = min(_CHUNK, left - (1 << bits - 1) + 1)  # All of these bounds have the same bit length.
        words = np.frombuffer(generator.getrandbits(32 * count).to_bytes(4 * count, "little"), "<u4")
        draws = (words >> 32 - bits).astype(np.int64)
        accepted = draws < left
        while ((again := draws < left - (accepted.cumsum() - accepted)) != accepted).any():
            accepted = again
        sources = draws[accepted]
        targets = left - 1 - np.arange(len(sources))

        # Swaps that share no element with another one can run in any order. The few others run in turn.
        dependent = sources >= left - len(sources)
        dependent[left - 1 - sources[dependent]] = True
        ranked = sources.argsort()
        repeated = np.flatnonzero(np.diff(sources[ranked]) == 0)
        dependent[ranked[repeated]] = dependent[ranked[repeated + 1]] = True
        i, j = targets[~dependent], sources[~dependent]
        order[i], order[j] = order[j], order[i]
        for a, b in zip(targets[dependent].tolist(), sources[dependent].tolist(), strict=True):
            values[a], values[b] = values[b], values[a]
        left -= len(sources)
    return left
