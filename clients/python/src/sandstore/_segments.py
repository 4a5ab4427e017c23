"""Describes how the samples of a dataset are stored, which decides how a stream shuffles and reads them."""

from array import array
from collections.abc import Iterator, Sequence
from contextvars import ContextVar
from typing import Any, NamedTuple

from ._shuffle import compact_permutation

_WINDOW_FACTOR_MAX = 4  # Of a mixture's window over that of one source.

# How the samples of a segment can be read: each alone, by row group, or by file from its start.
RANGES, GROUPS, FILES = range(3)

open_groups = ContextVar("open_groups", default=2)
"""The groups among which this thread's reads take turns. A dataset keeps at least as many open."""


class Segment(NamedTuple):
    """Consecutive samples of a dataset.

    Attributes:
        groups: If its blocks are row groups, the start of each, and the size.
        block_size: With groups, the rows that count as one block of a window.
        sequential: A group can only be read from its start, as a compressed file can.
        group_bytes: The memory that an average group takes while it is being read, or 0 if that is unknown.
    """

    size: int
    groups: Sequence[int] | None = None
    block_size: int = 0
    sequential: bool = False
    group_bytes: int = 0

    @property
    def kind(self) -> int:
        return RANGES if self.groups is None else FILES if self.sequential else GROUPS


def segments_of(dataset: Any) -> list[Segment] | None:
    """Returns None for the kinds of datasets that release 0.4.0 could read, which keep its order."""
    segments: list[Segment] | None = dataset._segments() if hasattr(type(dataset), "_segments") else None
    if segments is not None and sum(segment.size for segment in segments) != len(dataset):
        return [Segment(len(dataset))]  # A subclass gives its indices another meaning.
    return segments


def concatenate(datasets: Sequence[Any]) -> list[Segment] | None:
    """Returns the segments of datasets in sequence. Adjacent ones of one kind become one."""
    parts = list(map(segments_of, datasets))
    if all(part is None for part in parts):
        return None
    runs: list[list[Segment]] = []
    for dataset, part in zip(datasets, parts, strict=True):
        for segment in part or [Segment(len(dataset))]:
            if not runs or runs[-1][0].kind != segment.kind:
                runs.append([])
            runs[-1].append(segment)
    return list(map(join, runs))


def join(segments: list[Segment]) -> Segment:
    """Returns one segment for several of the same kind."""
    if segments[0].groups is None:
        return Segment(sum(segment.size for segment in segments))
    groups = array("q", [0])
    for segment in segments:
        base = groups.pop()
        groups.extend(base + start for start in segment.groups or ())
    block_size = min((segment.block_size for segment in segments if segment.size), default=1)
    group_bytes = max(segment.group_bytes for segment in segments)
    return Segment(groups[-1], groups, block_size, segments[0].sequential, group_bytes)


def apportion(count: int, weights: Sequence[int], phase: int = 0) -> list[int]:
    """Divides a count in proportion. No share falls as the count grows. The phase shifts the rounding."""
    shares, total = [], sum(weights)
    for weight in weights:
        shares.append(weight and (count * weight + phase % total) // total)
        count, total = count - shares[-1], total - weight
    return shares


def window_size(segments: list[Segment], block_size: int, window_blocks: int) -> int:
    """Returns how many consecutive samples of a stream have at most `window_blocks` of each segment."""
    total = sum(segment.size for segment in segments)
    return min(
        window_blocks * (each.block_size or block_size) * min(total // each.size, _WINDOW_FACTOR_MAX)
        for each in segments
        if each.size
    )


class EvenBlocks:
    """Shuffled blocks of one size. The last one may be shorter."""

    def __init__(self, size: int, block_size: int, seed: str) -> None:
        count = -(-size // block_size)
        self._block_size = block_size
        self._blocks = compact_permutation(count, seed)
        self._missing = -size % block_size
        self._short_end = (self._blocks.index(count - 1) + 1) * block_size - self._missing
        self._size = size

    def ranges(self, start: int, stop: int) -> Iterator[range]:
        """Yields the indices at some positions of the shuffled sequence."""
        while start < stop:
            at, offset = divmod(start + (self._missing if start >= self._short_end else 0), self._block_size)
            first = self._blocks[at] * self._block_size
            indices = range(first + offset, min(first + self._block_size, self._size))[: stop - start]
            yield indices
            start += len(indices)
