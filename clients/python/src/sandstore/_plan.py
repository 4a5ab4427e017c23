"""Which samples the rest of a streaming epoch has, and how a change of the dataset alters that.

A *pool* is a pass over some files of a source, in a shuffled sequence that never changes. A plan lists the
unused positions of each pool, so its size depends neither on the samples nor on how many were used. Added
files form a new pool, which leaves the positions of the others valid.
"""

from bisect import bisect_right
from collections.abc import Iterator
from itertools import groupby
from typing import Any, NamedTuple

from ._mixing import covering_size, divide
from ._segments import GROUPS, RANGES, Segment, apportion
from ._sources import Run, Sources, merged

# Changing these changes the order of new epochs only, because a state stores its plan.
_LEVELS_MAX = 16
_STREAMS_MAX = 1 << 16
_FEW_GROUPS = 64  # With fewer, each is cut up to four times, so that batches still mix several.
_OPEN_BYTES_PER_BLOCK = 64 << 20  # Times `shuffle_blocks`, the memory of all streams' open groups.
_BLOCK_BYTES = 4 << 20  # Assumed if a segment does not tell the memory of its groups.

PIECE = 64
"""The consecutive rows that stay together when a row group is shuffled."""


class Pool(NamedTuple):
    """Samples of one source.

    Attributes:
        name: Seeds the sequence.
        level: A source delivers its pools by rising level. Those of level 0 have each of its samples once.
        runs: The files, as indices of `Sources.reader`.
        draws: The pool has the samples that a mixture takes from these files for this count.
        remainder: It has those that the mixture leaves out instead.
        chunk: The samples of a block, or for groups the rows that are shuffled together.
        unused: Positions of the sequence, in ascending order.
        quota: How many of them, from the first on, belong to the epoch.
    """

    source: int
    name: str
    level: int
    kind: int
    runs: list[Run]
    draws: int
    remainder: bool
    chunk: int
    unused: list[Run]
    quota: int

    @property
    def length(self) -> int:
        return count(self.runs) - self.draws if self.remainder else self.draws


class Plan(NamedTuple):
    """The rest of an epoch.

    Attributes:
        done: The samples that the epoch had delivered before.
        size: The sum of the quotas.
        streams: The most streams that the groups allow.
        columns: The streams from which a global batch should draw at least.
        width: The samples that a large global batch takes from each.
    """

    done: int
    size: int
    streams: int
    columns: int
    width: int
    pools: list[Pool]

    @staticmethod
    def decode(values: list[Any]) -> "Plan":
        pools = [Pool(*pool) for pool in values[-1]]
        pools = [p._replace(runs=merged(p.runs), unused=merged(p.unused)) for p in pools]
        return Plan._make([*values[:-1], pools])


def count(runs: list[Run]) -> int:
    return sum(stop - start for start, stop in runs)


class Planner:
    """Makes the plans of one stream."""

    def __init__(self, sources: Sources, shuffle: bool, block_size: int, shuffle_blocks: int) -> None:
        self._sources = sources
        self._shuffle = shuffle
        self._block_size = block_size
        self._shuffle_blocks = shuffle_blocks
        self._streams = _streams(sources, shuffle_blocks * _OPEN_BYTES_PER_BLOCK)

    def new_epoch(self, records: bool) -> Plan:
        """Returns the plan with exactly the samples of the dataset. Records are small, unlike files."""
        pools: list[Pool] = []
        for source, total in enumerate(self._sources.counts):
            segments = self._segments(source)
            parts = apportion(total, [segment.size for _, segment in segments])
            for (run, segment), part in zip(segments, parts, strict=True):
                passes, rest = divmod(part, segment.size)
                draws = [each * segment.size for each in _levels(passes)]
                own = [self._pool(source, at, [run], segment, each) for at, each in enumerate(draws)]
                own += [self._pool(source, len(draws), [run], segment, rest)] if rest else []
                pools += [pool._replace(quota=pool.draws) for pool in own]
                if rest:
                    left = [(0, segment.size - rest)]
                    pools.append(own[-1]._replace(name=own[-1].name + "-", remainder=True, unused=left))
                elif not passes:
                    pools.append(self._pool(source, 0, [run], segment, segment.size))
        size = sum(self._sources.counts)
        return Plan(0, size, self._streams, self._shuffle_blocks, 8 if records else 32, pools)

    def steered(self, plan: Plan, added: list[list[Run]]) -> Plan:
        """Returns the rest of an epoch for the present dataset, given the rest before files were added."""
        sources = self._sources
        pools = [
            [
                *_open_levels([pool for pool in plan.pools if pool.source == source]),
                *self._added(source, runs),
            ]
            for source, runs in enumerate(added)
        ]
        unseen = [sum(count(pool.unused) for pool in own if not pool.level) for own in pools]
        fixed = sources.fixed_size
        size = covering_size(unseen, sources.shares) if fixed is None else max(0, fixed - plan.done)
        quotas = divide(size, sources.shares)
        filled = [
            pool for source, own in enumerate(pools) for pool in self._fill(source, own, quotas[source])
        ]
        return Plan(plan.done, size, self._streams, self._shuffle_blocks, plan.width, filled)

    def _added(self, source: int, runs: list[Run]) -> Iterator[Pool]:
        by_kind: dict[int, list[Run]] = {}
        for run in runs:
            for part, segment in self._sources.split(source, run):
                by_kind.setdefault(segment.kind if self._shuffle else RANGES, []).append(part)
        for parts in by_kind.values():
            segment = self._sources.segment(source, parts) if self._shuffle else Segment(count(parts))
            yield self._pool(source, 0, parts, segment, segment.size)

    def _fill(self, source: int, pools: list[Pool], quota: int) -> Iterator[Pool]:
        """Takes a source's quota from its lowest levels, and adds passes if they do not suffice."""
        missing = quota - sum(count(pool.unused) for pool in pools)
        if missing > 0:
            segments = self._segments(source)
            passes = -(-missing // sum(segment.size for _, segment in segments))
            for level, each in enumerate(_levels(passes), 1 + max((p.level for p in pools), default=0)):
                pools += [self._pool(source, level, [run], s, each * s.size) for run, s in segments]
        for level_pools in _by_level(pools):
            available = [count(pool.unused) for pool in level_pools]
            taken = min(quota, sum(available))
            quota -= taken
            for pool, part in zip(level_pools, apportion(taken, available), strict=True):
                yield pool._replace(quota=part)

    def _segments(self, source: int) -> list[tuple[Run, Segment]]:
        segments = self._sources.segments[source]
        if not self._shuffle:  # There is one source, which is read in order.
            segments = [(0, Segment(self._sources.counts[0]))]
        return [((start, start + segment.size), segment) for start, segment in segments]

    def _pool(self, source: int, level: int, runs: list[Run], segment: Segment, draws: int) -> Pool:
        chunk = self._block_size
        if segment.groups is not None:  # All streams together shuffle `shuffle_blocks` blocks.
            chunk = PIECE * max(1, segment.block_size * self._shuffle_blocks // self._streams // PIECE)
        name = f"{runs[0][0]}/{level}"
        return Pool(source, name, level, segment.kind, runs, draws, False, chunk, [(0, draws)], 0)


def _levels(passes: int) -> list[int]:
    """Returns the passes of each level. The first has one, and the others share the rest."""
    levels = min(passes, _LEVELS_MAX) - 1
    return [1, *apportion(passes - 1, [1] * levels)] if passes else []


def _by_level(pools: list[Pool]) -> list[list[Pool]]:
    ordered = sorted(pools, key=lambda pool: pool.level)
    return [list(each) for _, each in groupby(ordered, lambda pool: pool.level)]


def _open_levels(pools: list[Pool]) -> Iterator[Pool]:
    """Omits the levels that are used up, and the repetitions that have not begun, which lack added files."""
    for each in _by_level(pools):
        unused = sum(count(pool.unused) for pool in each)
        if unused and (not each[0].level or unused < sum(pool.length for pool in each)):
            yield from each


def _streams(sources: Sources, memory: int) -> int:
    """Returns the most streams whose open groups fit in memory, and whose ends cut few enough groups.

    A row group that is cut may be decoded twice, and a compressed file is decompressed twice up to the cut.
    """
    costs = []  # For each segment, the groups that can be open, the bytes of each, and the cost of a cut.
    for segments, total in zip(sources.segments, sources.counts, strict=True):
        passes = min(_LEVELS_MAX, -(-total // max(1, sum(segment.size for _, segment in segments))))
        for _, segment in segments:
            if passes and segment.groups is not None:
                groups = len(segment.groups) - 1
                rows = -(-segment.size // groups)
                blocks = -(-rows // max(1, segment.block_size))
                if segment.kind == GROUPS or blocks == 1:
                    costs.append(
                        (
                            groups,
                            segment.group_bytes or blocks * _BLOCK_BYTES,
                            passes * max(rows // 4, rows * min(groups, _FEW_GROUPS) // _FEW_GROUPS),
                        )
                    )
                else:
                    costs.append((groups * blocks, segment.group_bytes or _BLOCK_BYTES, passes * rows * 2))
    if not costs:
        return _STREAMS_MAX
    limit = min(_STREAMS_MAX, sum(sources.counts) // max(1, sum(cut for *_, cut in costs)))

    def open_bytes(streams: int) -> int:
        return sum(min(streams, groups) * size for groups, size, _ in costs)

    return max(2, bisect_right(range(1, limit + 1), memory, key=open_bytes))
