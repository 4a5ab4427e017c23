"""The order of a streaming epoch, and its division among ranks and workers.

An epoch arranges the samples in *slots*: it shuffles blocks of consecutive samples, and then the samples
within each *window* of a few blocks. A *lane* is the part of a rank that one worker delivers. It is a range
of the unused slots, so that its windows can be read block by block. Step ``s`` takes lane ``s % lanes``.
"""

import random
from bisect import bisect_right
from collections.abc import Iterator, Sequence
from itertools import accumulate

from ._position import Position, Shape
from ._shuffle import permutation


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
