"""Divides a plan into global batches that depend on neither the ranks nor the workers.

The samples are cut into *streams*, each of which runs through blocks of its own. They form a grid: step ``s``
takes the streams of *lane* ``s % lanes``, and each *column* fills the same part of every global batch. A rank
therefore reads only its columns, and a worker only its lanes, if the number of workers divides the lanes.
Stored loader states depend on every detail of this order.
"""

import random
from array import array
from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from functools import cache, lru_cache
from itertools import accumulate, chain, islice, pairwise, repeat
from math import gcd
from operator import sub

from ._mixing import _Remainder, _Share
from ._plan import PIECE, Plan, Pool, count
from ._position import Position, Shape
from ._prefetch import Reading
from ._segments import FILES, RANGES, EvenBlocks, apportion
from ._shuffle import compact_permutation
from ._sources import Run, Sources, merged

# The numbers of lanes, each with the columns that must remain for it if the streams are limited.
_LANES = {24: 32, 12: 4, 4: 2, 2: 1}
_MANY_RANKS = 64  # A global batch with two samples for each gets columns for them, before over four lanes.
_COLUMNS_MAX = 256  # Unless `shuffle_blocks` is larger.
_ROUND = 256  # The samples of a stream that have the sources in proportion.
_GOLDEN = 0.6180339887498949
_LAYOUTS = 16  # The ways in which the blocks of a pool are shuffled within.
_SKIP_MAX = 512  # A longer part of a stream is faster to jump over than to compute.

_Sample = tuple[int, int]  # A number for its block, and its index.
_Part = tuple[int, range]  # A pool's number, and positions of its sequence.
_Strand = tuple[int, bool, int]  # A source, whether its samples are repetitions, and a kind.


def grid(plan: Plan, batch: int) -> tuple[int, int]:
    """Returns the columns and lanes of a shuffled plan for a size of the global batch."""
    wanted = min(batch, max(plan.columns, min(_COLUMNS_MAX, _power_of_two(batch // plan.width))))
    if not has_groups(plan):  # A stream that is shorter than a block would only cut it.
        blocks = plan.size // max((pool.chunk for pool in plan.pools if pool.quota), default=1)
        return wanted, next((lanes for lanes in _LANES if wanted * lanes <= blocks), 1)
    wanted = min(batch, max(wanted, 4 * plan.columns))  # Ranks that share a group each read all of it.
    for lanes, least in _LANES.items():
        needed = _MANY_RANKS if lanes > 4 and batch >= 2 * _MANY_RANKS else least
        if (columns := min(wanted, _power_of_two(plan.streams // lanes))) >= min(wanted, needed):
            break
    return columns, lanes


def has_groups(plan: Plan) -> bool:
    return any(pool.kind != RANGES and pool.quota for pool in plan.pools)


def active_workers(plan: Plan, batch: int, workers: int) -> int:
    """Leaves up to a third of the workers idle if otherwise more than two would decode each group."""
    lanes = grid(plan, batch)[1]
    if not has_groups(plan) or lanes <= 2:
        return workers
    return min(range(workers, (2 * workers - 1) // 3, -1), key=lambda each: max(2, each // gcd(each, lanes)))


def delivered_by(rank: int, shape: Shape, size: int, drop_last: bool, steps: range) -> int:
    """Returns how many samples a rank gets in some of the steps that divide `size` samples."""
    last = shape.steps(size, drop_last) - 1
    length = len(steps) * shape.batch_size
    if last in steps:
        slots = min(shape.ranks * shape.batch_size, size - last * shape.ranks * shape.batch_size)
        length += len(_minibatch(rank, shape.ranks, slots)) - shape.batch_size
    return length


def _minibatch(rank: int, ranks: int, slots: int) -> range:
    """Returns a rank's slots in a global batch. If there are too few, it repeats another rank's."""
    return range(rank * slots // ranks, max(rank * slots // ranks + 1, (rank + 1) * slots // ranks))


def _power_of_two(limit: int) -> int:
    return 1 << limit.bit_length() >> 1


class Order:
    """The order of one epoch. Without a seed, it is that of the dataset."""

    def __init__(self, sources: Sources, seed: str | None, drop_last: bool) -> None:
        self._sources = sources
        self.seed = seed
        self.drop_last = drop_last
        self._sequences: dict[int, _Sequence] = {}

    def rest(self, plan: Plan, legs: Iterable[tuple[Shape, int]]) -> Plan:
        """Returns what some legs leave of a plan."""
        for shape, steps in legs:
            plan = _Division(self, plan, shape).after(steps)
        return plan

    def reading(self, plan: Plan, position: Position, shape: Shape, place: tuple[int, int, int]) -> Reading:
        """The place is a rank, a worker's first step, and the number of samples that it has delivered."""
        division = _Division(self, self.rest(plan, position.legs[:-1]), position.legs[-1][0])
        return division.reading(shape, *place)

    def sequence(self, number: int, pool: Pool) -> "_Sequence":
        if number not in self._sequences:
            self._sequences[number] = _Sequence(self._sources, pool, self.seed)
        return self._sequences[number]


class _Division:
    """The streams of one leg.

    A stream interleaves *strands*: the pools of one source and kind, either of level 0 or of all others.
    A new *phase* starts in all streams where a source starts to repeat, so none repeats a sample early.
    """

    def __init__(self, order: Order, plan: Plan, leg: Shape) -> None:
        self._order = order
        self._plan = plan
        self._batch = leg.ranks * leg.batch_size
        self._steps = leg.steps(plan.size, order.drop_last)
        self._last = min(self._batch, plan.size - (self._steps - 1) * self._batch)
        self._columns, self._lanes = (1, 1) if order.seed is None else grid(plan, self._batch)
        strands: dict[_Strand, dict[int, list[_Part]]] = {}
        for number, pool in enumerate(plan.pools):
            if pool.quota:
                parts = _Parts([(number, range(*run)) for run in pool.unused]).slice(0, pool.quota)
                levels = strands.setdefault((pool.source, pool.level > 0, pool.kind), {})
                levels.setdefault(pool.level, []).extend(parts)
        self._strands = [[_Parts(levels[at]) for at in sorted(levels)] for levels in strands.values()]
        self._sizes = [sum(level.size for level in strand) for strand in self._strands]
        self._phases = _phases(dict(zip(strands, self._sizes, strict=True)))
        self._streams = _streams_in_order(self._columns, self._lanes)
        # For each phase, where each stream's part of its samples starts.
        ends = list(accumulate(map(sum, self._phases), initial=0))
        taken = ([self._taken(stream, end) for stream in self._streams] for end in ends)
        self._extents = [list(accumulate(map(sub, b, a), initial=0)) for a, b in pairwise(taken)]

    def _slots(self, column: int, step: int | None) -> range:
        """Returns a column's slots in the global batch of a step, or without one in a complete batch."""
        slots = self._last if step == self._steps - 1 else self._batch
        return range(column * slots // self._columns, (column + 1) * slots // self._columns)

    def _taken(self, stream: tuple[int, int], samples: int) -> int:
        """Returns how many of the leg's first samples come from a stream."""
        column, lane = stream
        step, slot = divmod(min(samples, self._steps * self._batch), self._batch)
        taken = len(range(lane, step, self._lanes)) * len(self._slots(column, None))
        if step % self._lanes == lane:
            slots = self._slots(column, step)
            taken += len(range(slots.start, min(slots.stop, slot)))
        return taken

    def _parts(self, stream: tuple[int, int]) -> tuple[list["_Parts"], list[list[int]]]:
        """Returns the samples of each strand in a stream, and their numbers in each phase."""
        firsts, ends = (
            [
                apportion(extents[at], sizes)
                for extents, sizes in zip(self._extents, self._phases, strict=True)
            ]
            for at in (self._streams[stream], self._streams[stream] + 1)
        )
        result = []
        for strand, first, end in zip(self._strands, _sums(firsts), _sums(ends), strict=True):
            sizes, parts = [level.size for level in strand], []
            for level, start, stop in zip(
                strand, apportion(first, sizes), apportion(end, sizes), strict=True
            ):
                parts += self._from_start_of_file(level.slice(start, stop))
            result.append(_Parts(parts))
        return result, [list(map(sub, end, first)) for first, end in zip(firsts, ends, strict=True)]

    def _from_start_of_file(self, parts: list[_Part]) -> list[_Part]:
        """Postpones the end of a compressed file, so that an epoch does not begin by skipping to it."""
        if not parts or (pool := self._plan.pools[parts[0][0]]).kind != FILES:
            return parts
        (number, positions), *others = parts
        cut = self._order.sequence(number, pool).next_group(positions.start) - positions.start
        return [part for part in [(number, positions[cut:]), *others, (number, positions[:cut])] if part[1]]

    def _turns(
        self, stream: tuple[int, int], phases: list[list[int]], at: int
    ) -> tuple[list[int], Iterator[int]]:
        """Returns each strand's samples before a position of a stream, and the strands from there on."""
        current = 0
        while current + 1 < len(phases) and at >= sum(phases[current]):
            at, current = at - sum(phases[current]), current + 1
        counts, strands = self._interleave(stream, phases[current], at)
        later = chain.from_iterable(self._interleave(stream, sizes, 0)[1] for sizes in phases[current + 1 :])
        return _sums([*phases[:current], counts]), chain(strands, later)

    def _interleave(
        self, stream: tuple[int, int], sizes: list[int], at: int
    ) -> tuple[list[int], Iterator[int]]:
        """The same within one phase."""
        seed, total = self._order.seed, sum(sizes)
        if total in sizes:
            return apportion(at, sizes), repeat(sizes.index(total), total - at)
        rounding = random.Random(f"{seed}/{stream}").getrandbits(64)
        shift = (stream[1] * self._columns + stream[0]) * _GOLDEN  # Spreads a rare strand over the batches.

        def round_from(start: int) -> list[int]:
            before, after = (apportion(min(each, total), sizes, rounding) for each in (start, start + _ROUND))
            generator, times = random.Random(f"{seed}/{start}"), []
            for strand, (first, end) in enumerate(zip(before, after, strict=True)):
                offset = (generator.random() + shift) % 1
                times += [((each + offset) / (end - first), strand) for each in range(end - first)]
            return [strand for _, strand in sorted(times)]

        start = at - at % _ROUND
        strands = chain.from_iterable(map(round_from, range(start, total, _ROUND)))
        skipped = Counter(islice(strands, at - start))
        return [n + skipped[strand] for strand, n in enumerate(apportion(start, sizes, rounding))], strands

    def _samples(self, stream: tuple[int, int], at: int) -> Iterator[_Sample]:
        def from_position(parts: _Parts, start: int) -> Iterator[_Sample]:
            return chain.from_iterable(
                chunk
                for number, positions in parts.slice(start, parts.size)
                for chunk in self._order.sequence(number, self._plan.pools[number]).samples(positions)
            )

        strands, phases = self._parts(stream)
        if len(strands) == 1:
            return from_position(strands[0], at)
        starts, turns = self._turns(stream, phases, at)
        return map(next, map(list(map(from_position, strands, starts)).__getitem__, turns))

    def after(self, steps: int) -> Plan:
        used: list[list[Run]] = [[] for _ in self._plan.pools]
        for stream in self._streams:
            if taken := self._taken(stream, min(steps * self._batch, self._plan.size)):
                strands, phases = self._parts(stream)
                for parts, stop in zip(strands, self._turns(stream, phases, taken)[0], strict=True):
                    for number, positions in parts.slice(0, stop):
                        used[number].append((positions.start, positions.stop))
        pools = [
            pool._replace(unused=_without(pool.unused, sorted(runs)), quota=pool.quota - count(runs))
            for pool, runs in zip(self._plan.pools, used, strict=True)
        ]
        total = sum(map(count, used))
        return self._plan._replace(done=self._plan.done + total, size=self._plan.size - total, pools=pools)

    def reading(self, shape: Shape, rank: int, first_step: int, delivered: int) -> Reading:
        steps = range(first_step, self._steps, shape.lanes)
        length = delivered_by(rank, shape, self._plan.size, self._order.drop_last, steps) - delivered
        minibatches = self._minibatches(rank, shape.ranks, steps[delivered // shape.batch_size :])
        samples = chain([next(minibatches, [])[delivered % shape.batch_size :]], minibatches)

        streams = len(self._visits(rank, shape.ranks, None)) * self._lanes // gcd(self._lanes, shape.lanes)
        readers = -(-streams * shape.ranks * shape.lanes // (self._columns * self._lanes))  # Of each stream.
        chunk = max((pool.chunk for pool in self._plan.pools if pool.quota), default=1)
        span = streams * chunk * min(4, self._plan.size // max(1, min(self._sizes, default=1))) // readers
        # A group that others read too is never used up here, so it stays open until it is the oldest.
        return Reading(
            max(0, length), samples, span, 2 * streams if readers > 1 else streams + streams // 4 + 1
        )

    def _visits(self, rank: int, ranks: int, step: int | None) -> list[tuple[int, int, int, int]]:
        """Returns the columns of a minibatch, each with its usual width, and the offset and length in it."""
        own = _minibatch(rank, ranks, self._last if step == self._steps - 1 else self._batch)
        visits = []
        for column in range(self._columns):
            slots = self._slots(column, step)
            if part := range(max(own.start, slots.start), min(own.stop, slots.stop)):
                visits.append((column, len(self._slots(column, None)), part.start - slots.start, len(part)))
        return visits

    def _minibatches(self, rank: int, ranks: int, steps: range) -> Iterator[list[_Sample]]:
        usual = self._visits(rank, ranks, None)
        cursors: dict[tuple[int, int], tuple[Iterator[_Sample], int]] = {}
        for step in steps:
            turn, lane = divmod(step, self._lanes)
            minibatch: list[_Sample] = []
            for column, width, offset, length in (
                usual if step < self._steps - 1 else self._visits(rank, ranks, step)
            ):
                stream, start = (column, lane), turn * width + offset
                samples, at = cursors.get(stream) or (None, 0)
                if samples is None or start - at > _SKIP_MAX:
                    samples, at = self._samples(stream, start), start
                minibatch += islice(samples, start - at, start - at + length)
                cursors[stream] = samples, start + length
            yield minibatch


@cache
def _streams_in_order(columns: int, lanes: int) -> dict[tuple[int, int], int]:
    """Numbers them. Neighbours share a block, so they belong to one worker in most small jobs."""

    def key(stream: tuple[int, int]) -> list[int]:
        column, lane = stream
        return [bits for n in (2, 4, 8) for bits in (lane % n, column * n // columns)] + [lane, column]

    streams = sorted(((column, lane) for column in range(columns) for lane in range(lanes)), key=key)
    return {stream: number for number, stream in enumerate(streams)}


def _phases(sizes: dict[_Strand, int]) -> list[list[int]]:
    """Returns the samples of each strand in each phase. All phases have the sources in proportion."""
    sources: dict[int, tuple[dict[_Strand, int], dict[_Strand, int]]] = {}  # New and repeated samples.
    for strand, size in sizes.items():
        sources.setdefault(strand[0], ({}, {}))[strand[1]][strand] = size
    totals = [sum(new.values()) + sum(repeated.values()) for new, repeated in sources.values()]

    def among_first(samples: int) -> list[int]:
        counts: dict[_Strand, int] = {}
        for own, total in zip(sources.values(), apportion(samples, totals), strict=True):
            first = min(total, sum(own[0].values()))
            for strands, part in zip(own, (first, total - first), strict=True):
                counts.update(zip(strands, apportion(part, [*strands.values()]), strict=True))
        return [counts[strand] for strand in sizes]

    def samples_until(source: int, wanted: int) -> int:
        return bisect_left(range(sum(totals)), wanted, key=lambda each: apportion(each, totals)[source])

    ends = {
        samples_until(at, sum(new.values()))
        for at, (new, repeated) in enumerate(sources.values())
        if repeated
    }
    return [list(map(sub, b, a)) for a, b in pairwise(map(among_first, sorted({0, *ends, sum(totals)})))]


def _sums(rows: list[list[int]]) -> list[int]:
    return list(map(sum, zip(*rows, strict=True)))


def _without(runs: list[Run], removed: list[Run]) -> list[Run]:
    """Both are sorted, and the second lies within the first."""
    starts = sorted([start for start, _ in runs] + [stop for _, stop in removed])
    stops = sorted([stop for _, stop in runs] + [start for start, _ in removed])
    return merged((start, stop) for start, stop in zip(starts, stops, strict=True) if start < stop)


class _Parts:
    """Ranges in sequence, each with a number."""

    def __init__(self, parts: list[_Part]) -> None:
        self._parts = parts
        self._starts = list(accumulate((len(positions) for _, positions in parts), initial=0))
        self.size = self._starts[-1]

    def slice(self, start: int, stop: int) -> list[_Part]:
        result = []
        while start < stop:
            at = bisect_right(self._starts, start) - 1
            number, positions = self._parts[at]
            result.append((number, positions[start - self._starts[at] : stop - self._starts[at]]))
            start += len(result[-1][1])
        return result

    def at(self, position: int) -> int:
        at = bisect_right(self._starts, position) - 1
        return self._parts[at][1].start + position - self._starts[at]


class _Sequence:
    """The samples of a pool: its blocks or groups in shuffled order, each shuffled within chunks."""

    def __init__(self, sources: Sources, pool: Pool, seed: str | None) -> None:
        self._pool = pool
        self._seed = seed and f"{seed}/{pool.name}"
        self._layout = lru_cache(4 * _LAYOUTS)(self._new_layout)
        self._files = _Parts([(0, range(*run)) for run in pool.runs])
        self._locate: Callable[[int], int] | None = None
        if self._seed is None:
            return
        segment = sources.segment(pool.source, pool.runs)
        if pool.draws != segment.size:
            view = _Remainder(segment, pool.draws) if pool.remainder else _Share(None, 0, segment, pool.draws)
            segment, self._locate = view.segment(), view.locate
        if (starts := segment.groups) is None:
            self._blocks = EvenBlocks(segment.size, pool.chunk, self._seed)
        else:
            self._starts, self._groups = starts, compact_permutation(len(starts) - 1, self._seed)
            self._ends = array("q", accumulate(starts[group + 1] - starts[group] for group in self._groups))

    def next_group(self, position: int) -> int:
        """Returns the first position from this one on at which a group starts or the last one ends."""
        return position and self._ends[bisect_right(self._ends, position - 1)]

    def samples(self, positions: range) -> Iterator[Iterator[_Sample]]:
        files = self._files
        chunks = self._of_blocks if self._pool.kind == RANGES else self._of_groups
        for block, indices in (self._in_order if self._seed is None else chunks)(positions):
            if self._locate:
                indices = map(self._locate, indices)
            if len(self._pool.runs) > 1:
                yield zip(repeat(files.at(block % files.size)), map(files.at, indices))
            else:
                first = self._pool.runs[0][0]
                yield zip(repeat(first + block), map(first.__add__, indices) if first else indices)

    def _in_order(self, positions: range) -> Iterator[tuple[int, Iterable[int]]]:
        for at in range(0, len(positions), self._pool.chunk):
            yield positions[at], positions[at : at + self._pool.chunk]

    def _of_blocks(self, positions: range) -> Iterator[tuple[int, Iterable[int]]]:
        size = self._pool.chunk
        for part in self._blocks.ranges(positions.start, positions.stop):
            first = part.start - part.start % size
            # A block that is shuffled in quarters can be read in quarters if memory is short.
            layout = self._layout(
                min(size, self._pool.length - first), max(16, size // 4), first // size % _LAYOUTS
            )
            yield first, map(first.__add__, layout[part.start - first : part.stop - first])

    def _of_groups(self, positions: range) -> Iterator[tuple[int, Iterable[int]]]:
        chunk, start = self._pool.chunk, positions.start
        while start < positions.stop:
            at = bisect_right(self._ends, start)
            group = self._groups[at]
            rows = range(self._starts[group], self._starts[group + 1])
            base, stop = self._ends[at] - len(rows), min(self._ends[at], positions.stop)
            whole = self._pool.kind == FILES or len(rows) <= chunk
            pieces = None if whole else EvenBlocks(len(rows), PIECE, f"{self._seed}/{group}")
            for first in range((start - base) // chunk * chunk, stop - base, chunk):
                end = min(first + chunk, len(rows))
                parts = pieces.ranges(first, end) if pieces else [range(first, end)]
                members = [row for part in parts for row in rows[part.start : part.stop]]
                layout = self._layout(len(members), chunk, (group + first // chunk) % _LAYOUTS)
                wanted = layout[max(0, start - base - first) : stop - base - first]
                yield members[0], map(members.__getitem__, wanted)
            start = stop

    def _new_layout(self, size: int, piece: int, number: int) -> "array[int]":
        """Returns ``range(size)``, shuffled within pieces."""
        generator, layout = random.Random(f"{self._seed}/layout {number}"), array("I")
        for start in range(0, size, piece):
            values = list(range(start, min(start + piece, size)))
            generator.shuffle(values)
            layout.extend(values)
        return layout
