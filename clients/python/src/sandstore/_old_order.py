"""The streaming order of releases up to 0.5.0. It only finishes an epoch that one of them has begun.

An epoch arranges the samples in *slots*: it shuffles blocks of consecutive samples, and then the samples
within each *window* of a few blocks. A *lane* is the part of a rank that one worker delivers. It is a range
of the unused slots. Step ``s`` takes lane ``s % lanes``. Stored loader states depend on every detail.
"""

import random
from array import array
from bisect import bisect_right
from collections.abc import Iterator, Sequence
from itertools import accumulate
from typing import NamedTuple

from ._position import Position, Shape
from ._prefetch import Reading
from ._segments import EvenBlocks, Segment, apportion
from ._shuffle import compact_permutation, permutation

_GROUP_PIECES = 4096  # A row group that exceeds a window is shuffled in about this many pieces.


class OldPlan(NamedTuple):
    """Takes the place of a `Plan` in a position that a state of version 1 has supplied."""

    size: int
    block_size: int
    window: int
    done: int = 0

    def reading(
        self,
        segments: list[Segment] | None,
        seed: str | None,
        position: Position,
        drop_last: bool,
        place: tuple[int, int, int],
    ) -> Reading:
        """The place is a rank, a lane, and the number of its samples that were delivered."""
        order: BlockOrder | SegmentOrder
        if seed is None:
            order = BlockOrder(self.size, self.window, 1, None)
        elif segments is None:
            order = BlockOrder(self.size, self.block_size, self.window // self.block_size, seed)
        else:
            cuts = []
            if any(segment.groups is not None for segment in segments):
                cuts = Division([range(self.size)], position.legs[0][0], drop_last).lane_starts()
            order = SegmentOrder(segments, self.block_size, self.window, seed, cuts)
        slots = Division.at(position, self.size, drop_last).lane(*place)
        windows = ([(number, at) for at in window] for number, window in enumerate(order.windows(slots)))
        return Reading(sum(map(len, slots)), windows, self.window)


class BlockOrder:
    """Maps the slots of one epoch to indices. Without a seed, both are the same."""

    def __init__(self, size: int, block_size: int, window_blocks: int, seed: str | None) -> None:
        self._size = size
        self._block_size = block_size
        self._window_blocks = window_blocks
        self._seed = seed
        count = -(-size // block_size)
        self._blocks: Sequence[int] = range(count) if seed is None else permutation(count, seed)
        self._short_window = self._blocks.index(count - 1) // window_blocks  # Holds the last block.

    def windows(self, slots: list[range]) -> Iterator[list[int]]:
        """Yields the indices in some slots, as one list for each window that they touch."""
        window_size = self._block_size * self._window_blocks
        missing = -self._size % self._block_size
        for part in slots:
            slot = part.start
            while slot < part.stop:
                shift = missing if slot + missing >= (self._short_window + 1) * window_size else 0
                window, offset = divmod(slot + shift, window_size)
                indices = self._window(window)[offset : offset + part.stop - slot]
                slot += len(indices)
                yield indices

    def _window(self, window: int) -> list[int]:
        indices: list[int] = []
        for block in self._blocks[window * self._window_blocks : (window + 1) * self._window_blocks]:
            indices += range(block * self._block_size, min((block + 1) * self._block_size, self._size))
        if self._seed is not None:
            random.Random(f"{self._seed}/{window}").shuffle(indices)
        return indices


class _RowGroups:
    """Shuffled row groups. A part of one has rows from all over it."""

    def __init__(self, starts: Sequence[int], seed: str) -> None:
        self._starts = starts
        self._seed = seed
        self._groups = compact_permutation(len(starts) - 1, seed)
        sizes = (starts[group + 1] - starts[group] for group in self._groups)
        self._positions = array("q", accumulate(sizes, initial=0))

    def ranges(self, start: int, stop: int) -> Iterator[range]:
        while start < stop:
            at = bisect_right(self._positions, start) - 1
            group, offset = self._groups[at], start - self._positions[at]
            first, size = self._starts[group], self._positions[at + 1] - self._positions[at]
            count = min(size - offset, stop - start)
            if count == size:
                yield range(first, first + size)
            else:
                pieces = EvenBlocks(size, max(16, size // _GROUP_PIECES), f"{self._seed}/{group}")
                for piece in pieces.ranges(offset, offset + count):
                    yield range(first + piece.start, first + piece.stop)
            start += count


class SegmentOrder:
    """Maps the slots of one epoch to indices.

    Args:
        cuts: Sorted slots that no window spans, so that two workers do not read the same row groups.
    """

    def __init__(
        self, segments: list[Segment], block_size: int, window: int, seed: str, cuts: Sequence[int]
    ) -> None:
        segments = [segment for segment in segments if segment.size]
        self._sizes = [segment.size for segment in segments]
        self._offsets = list(accumulate(self._sizes, initial=0))
        self._window_size = window
        self._seed = seed
        self._cuts = [0, *cuts, self._offsets.pop()]
        self._sequences = [
            EvenBlocks(size, block_size, f"{seed}/segment {number}")
            if groups is None
            else _RowGroups(groups, f"{seed}/segment {number}")
            for number, (size, groups, *_) in enumerate(segments)
        ]

    def windows(self, slots: list[range]) -> Iterator[list[int]]:
        """Yields the indices in some slots, as one list for each window that they touch."""
        for part in slots:
            slot = part.start
            while slot < part.stop:
                cut = bisect_right(self._cuts, slot)
                low, high = self._cuts[cut - 1], self._cuts[cut]
                count = -(-(high - low) // self._window_size)
                size = -(-(high - low) // count)  # Avoids a short last window.
                start = slot - (slot - low) % size
                indices = self._window(start, min(start + size, high))[slot - start : part.stop - start]
                slot += len(indices)
                yield indices

    def _window(self, start: int, stop: int) -> list[int]:
        indices: list[int] = []
        shares = apportion(start, self._sizes), apportion(stop, self._sizes)
        for sequence, offset, first, last in zip(self._sequences, self._offsets, *shares, strict=True):
            for piece in sequence.ranges(first, last):
                indices += range(offset + piece.start, offset + piece.stop)
        random.Random(f"{self._seed}/{start}").shuffle(indices)
        return indices


class Division:
    """Divides unused slots among the lanes of all ranks.

    All ranks have the same number of steps. Only the last step can be incomplete, and a rank repeats a sample
    only if that step has fewer samples than there are ranks.
    """

    def __init__(self, unused: list[range], shape: Shape, drop_last: bool) -> None:
        self._unused = unused
        self._starts = list(accumulate(map(len, unused), initial=0))
        self._shape = shape
        self._steps = shape.steps(self._starts[-1], drop_last)

    @classmethod
    def at(cls, position: Position, size: int, drop_last: bool) -> "Division":
        """Returns the division of a position's last leg."""
        unused = [range(size)]
        for shape, steps in position.legs[:-1]:
            unused = cls(unused, shape, drop_last)._unused_after(steps)
        return cls(unused, position.legs[-1][0], drop_last)

    def lane(self, rank: int, lane: int, skip: int = 0) -> list[range]:
        """Returns a lane's slots after the first `skip`."""
        start, stop, repeats = self._extent(rank, lane)
        slots = self._slots(start + skip, stop)
        if repeats and skip <= stop - start:
            extra = rank % self._starts[-1]
            slots += self._slots(extra, extra + 1)
        return slots

    def lane_starts(self) -> list[int]:
        """Returns where the lanes of all ranks start within the unused slots, in order."""
        ranks, lanes, _ = self._shape
        return [self._extent(rank, lane)[0] for rank in range(ranks) for lane in range(lanes)]

    def _extent(self, rank: int, lane: int) -> tuple[int, int, bool]:
        """Returns a lane's range within the unused slots, and whether it ends with a repeated sample."""
        ranks, lanes, batch_size = self._shape
        if not self._steps:
            return 0, 0, False
        full_steps = self._steps - 1
        last_step = min(ranks * batch_size, self._starts[-1] - full_steps * ranks * batch_size)
        share, larger_shares = divmod(last_step, ranks)
        last_batch = share + (rank < larger_shares)
        rounds, last_lane = divmod(full_steps, lanes)

        def start_of(lane: int) -> int:
            in_rank = (lane * rounds + min(lane, last_lane)) * batch_size + (lane > last_lane) * last_batch
            return rank * (full_steps * batch_size + share) + min(rank, larger_shares) + in_rank

        return start_of(lane), start_of(lane + 1), lane == last_lane and not last_batch

    def _unused_after(self, steps: int) -> list[range]:
        ranks, lanes, batch_size = self._shape
        unused: list[range] = []
        stop = 0
        for rank in range(ranks):
            for lane in range(lanes):
                start, stop, _ = self._extent(rank, lane)
                unused += self._slots(start + len(range(lane, steps, lanes)) * batch_size, stop)
        return unused + self._slots(stop, self._starts[-1])  # Another shape may not drop these.

    def _slots(self, start: int, stop: int) -> list[range]:
        slots = []
        while start < stop:
            part = bisect_right(self._starts, start) - 1
            slots.append(self._unused[part][start - self._starts[part] : stop - self._starts[part]])
            start += len(slots[-1])
        return slots
