"""Permutations: that of `random.shuffle` in four bytes per element, and one that needs no memory."""

import random
import struct
from array import array
from collections.abc import Iterator
from contextlib import suppress
from hashlib import sha384

_SMALL = 1 << 17
_CHUNK = 1 << 14
_COMPACT_TABLE_MAX = 1 << 12
_WORD = (1 << 64) - 1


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


def compact_permutation(size: int, seed: str) -> "array[int] | ComputedPermutation":
    """Returns a permutation that takes little time and memory at any size."""
    return permutation(size, seed) if size <= _COMPACT_TABLE_MAX else ComputedPermutation(size, seed)


class ComputedPermutation:
    """A shuffled ``range(size)`` whose elements are computed one at a time.

    A Feistel network of six rounds permutes the numbers below the next power of two. It is applied again
    until the result is below the size, which takes fewer than two times on average.
    """

    def __init__(self, size: int, seed: str) -> None:
        bits = (size - 1).bit_length()
        self._size = size
        self._low_bits = bits // 2
        self._masks = (1 << bits - self._low_bits) - 1, (1 << self._low_bits) - 1
        self._keys = list(struct.iter_unpack("<QQ", sha384(seed.encode()).digest()))

    def __iter__(self) -> Iterator[int]:
        return map(self.__getitem__, range(self._size))

    def __getitem__(self, at: int) -> int:
        """The position must be from 0 to below the size."""
        high_mask, low_mask = self._masks
        high, low = at >> self._low_bits, at & low_mask
        while True:
            for first, second in self._keys:
                high ^= _scramble(low ^ first) & high_mask
                low ^= _scramble(high ^ second) & low_mask
            if (value := high << self._low_bits | low) < self._size:
                return value

    def index(self, value: int) -> int:
        high_mask, low_mask = self._masks
        high, low = value >> self._low_bits, value & low_mask
        while True:
            for first, second in reversed(self._keys):
                low ^= _scramble(high ^ second) & low_mask
                high ^= _scramble(low ^ first) & high_mask
            if (at := high << self._low_bits | low) < self._size:
                return at


def _scramble(word: int) -> int:
    word = word * 0x9E3779B97F4A7C15 & _WORD
    return (word ^ word >> 32) * 0x9E3779B97F4A7C15 >> 32
