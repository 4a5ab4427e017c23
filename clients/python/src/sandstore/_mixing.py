"""Weighted mixtures. Each is a fixed sequence of samples, so it is divided and resumed like any other."""

import math
import operator
import sys
from array import array
from bisect import bisect_right
from collections.abc import Iterable, Sequence
from fractions import Fraction
from itertools import accumulate, pairwise
from typing import Any

from ._dataset import ConcatDataset, View, _require_order
from ._identity import Identity, of_parts
from ._segments import Segment, apportion, join, segments_of

# A part of a source consists of at least this many pieces, of at most as many samples.
_PIECE = 64


class MixedDataset(ConcatDataset):
    """An epoch in which each dataset has its weight's share of the samples.

    A dataset with fewer samples than its share is repeated. Where only a part of it fits, that part consists
    of evenly spaced pieces, and is the same in every epoch. The shares are in sequence, so shuffle them.

    Args:
        weights: One for each dataset. They need not add up to 1, and 0 omits a dataset.
        size: The samples in an epoch. Default: the fewest that include every sample of every dataset.

    Attributes:
        counts: The number of samples that each dataset contributes to an epoch.
    """

    _shares: Sequence[Fraction] = ()  # Empty if release 0.5.0 has pickled it.

    def __init__(self, datasets: Iterable[Any], weights: Iterable[float], *, size: int | None = None) -> None:
        _require_order("datasets", datasets)
        _require_order("weights", weights)
        self._sources = list(datasets)
        lengths = list(map(len, self._sources))
        self._shares = _shares(lengths, list(map(float, weights)))
        self._fixed_size = None if size is None else operator.index(size)
        size = covering_size(lengths, self._shares) if self._fixed_size is None else self._fixed_size
        if not 1 <= size <= sys.maxsize:
            raise ValueError(f"size must be from 1 to {sys.maxsize}, not {size}")
        self.counts = divide(size, self._shares)
        shares = []
        for source, count in zip(self._sources, self.counts, strict=True):
            segments, offset = segments_of(source) or [Segment(len(source))], 0
            for segment, part in zip(segments, apportion(count, [s.size for s in segments]), strict=True):
                if part:
                    shares.append(_Share(source, offset, segment, part))
                offset += segment.size
        super().__init__(shares)

    def _identity(self) -> Identity:
        return of_parts(f"mix/{self.counts}", self._sources)

    def _segments(self) -> list[Segment]:
        return [share.segment() for share in self.datasets]


class _Share(View):
    """Some samples of a dataset's segment: complete passes over it, and then evenly spaced pieces."""

    def __init__(self, dataset: Any, offset: int, segment: Segment, count: int) -> None:
        self.dataset = dataset
        self._offset = offset
        self._source = segment
        self._count = count
        self._rest = count % segment.size
        if segment.groups is not None:
            self._starts, self._firsts = _spaced_groups(segment.groups, self._rest)

    def __len__(self) -> int:
        return self._count

    def locate(self, index: int) -> int:
        size, rest = self._source.size, self._rest
        at = index % size
        if index < self._count - rest:
            return self._offset + at
        if self._source.groups is None:
            piece = _piece(rest)
            return self._offset + at + at // piece * (size - rest) // -(-rest // piece)
        group = bisect_right(self._starts, at) - 1
        return self._offset + self._firsts[group] + at - self._starts[group]

    def segment(self) -> Segment:
        source = self._source
        if source.groups is None:
            return Segment(self._count)
        rest = source._replace(size=self._rest, groups=self._starts)
        return join([source] * (self._count // source.size) + [rest])


class _Remainder:
    """The samples of a segment that a `_Share` of less than one pass leaves out."""

    def __init__(self, segment: Segment, count: int) -> None:
        self._source = segment
        self._count = count
        if segment.groups is not None:
            starts, firsts = _spaced_groups(segment.groups, count)
            taken = {first: end - start for first, (start, end) in zip(firsts, pairwise(starts), strict=True)}
            left = [range(first, end)[taken.get(first, 0) :] for first, end in pairwise(segment.groups)]
            self._firsts = array("q", (rows.start for rows in left if rows))
            self._starts = array("q", accumulate((len(rows) for rows in left if rows), initial=0))

    def locate(self, index: int) -> int:
        if self._source.groups is None:
            piece = _piece(self._count)
            gap = ((index + 1) * -(-self._count // piece) - 1) // (self._source.size - self._count)
            return index + min(self._count, (gap + 1) * piece)
        group = bisect_right(self._starts, index) - 1
        return self._firsts[group] + index - self._starts[group]

    def segment(self) -> Segment:
        groups = None if self._source.groups is None else self._starts
        return self._source._replace(size=self._source.size - self._count, groups=groups)


def _piece(count: int) -> int:
    return max(1, min(_PIECE, count // _PIECE))


def _spaced_groups(groups: Sequence[int], count: int) -> tuple[Sequence[int], Sequence[int]]:
    """Selects row groups with that many rows. Returns their starts in the selection and in the source."""
    starts, firsts = array("q", [0]), array("q")
    for first, end in pairwise(groups):
        if starts[-1] * groups[-1] < end * count:
            firsts.append(first)
            starts.append(min(count, starts[-1] + end - first))
    return starts, firsts


def _shares(lengths: list[int], weights: list[float]) -> list[Fraction]:
    if len(weights) != len(lengths):
        raise ValueError(f"there are {len(lengths)} datasets, but {len(weights)} weights")
    if not all(0 <= weight < math.inf for weight in weights) or not any(weights):
        raise ValueError(f"weights must be finite and at least 0, and one must be positive, not {weights}")
    for number, (length, weight) in enumerate(zip(lengths, weights, strict=True)):
        if weight and not length:
            raise ValueError(f"dataset {number} has the weight {weight:g}, but no samples")
    decimals = [Fraction(repr(weight)) for weight in weights]  # So that 0.7 and 0.3 equal 7 and 3.
    return [weight / sum(decimals) for weight in decimals]


def covering_size(lengths: Sequence[int], shares: Sequence[Fraction]) -> int:
    """Returns the smallest size of which each positive share has at least its length."""
    return max(math.ceil(length / share) for length, share in zip(lengths, shares, strict=True) if share)


def divide(size: int, shares: Sequence[Fraction]) -> list[int]:
    counts = [math.floor(size * share) for share in shares]
    by_remainder = sorted(range(len(shares)), key=lambda at: counts[at] - size * shares[at])
    for at in by_remainder[: size - sum(counts)]:
        counts[at] += 1
    return counts
