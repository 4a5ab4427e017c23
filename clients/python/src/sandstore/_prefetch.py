"""Reads samples in storage order on background threads, and delivers them in shuffled order."""

import threading
from collections import deque
from collections.abc import Callable, Iterator
from itertools import chain, islice
from typing import Any, NamedTuple

from ._segments import open_groups

_THREADS = 2  # One receives data while the gateway starts on the other's request.
_REQUEST_BYTES = 8 << 20

Fetched = tuple[Any, Any]


class Reading(NamedTuple):
    """The samples that a worker delivers.

    Attributes:
        samples: Lists of them in the order of delivery. Each is a number for its block, and its index.
        span: About how many samples are delivered between the first and the last one of a block.
        open_groups: The row groups or files that must stay open meanwhile.
    """

    length: int
    samples: Iterator[list[tuple[int, int]]]
    span: int
    open_groups: int = 2


class Prefetcher:
    """Requests each block before its first sample is due. Holds `bytes_max` plus the requests in flight.

    A sample's size is unknown until it arrives, so requests are sized by the samples so far. Blocks that
    would not fit are read in parts. Each sample is requested once. One thread may call `take`.
    """

    def __init__(self, fetch: Callable[[list[int]], list[Fetched]], reading: Reading, bytes_max: int) -> None:
        self._fetch = fetch
        self._reading = reading
        self._bytes_max = bytes_max
        self._lock = threading.RLock()
        self._changed = threading.Condition(self._lock)
        self._stopped = False
        self._waiting = False  # A thread waits for space, and `take` has not woken it since.
        self._error: BaseException | None = None

        # Each sample has a turn: its number in the order of delivery. A worker holds thousands, so tuples
        # for them would keep the garbage collector busy.
        self._unplanned = chain.from_iterable(reading.samples)
        self._indices: dict[int, int] = {}  # Of planned samples, by turn.
        self._blocks: dict[int, list[int]] = {}  # Their turns.
        self._due: deque[int] = deque()  # Those blocks, by their first turn.
        self._group: list[int] = []  # The turns to request next, sorted by index.
        self._front = 0  # The first turn that the group had.
        self._ready: dict[int, Fetched] = {}  # By turn.
        self._sizes: dict[int, int] = {}  # Of those.
        self._planned = self._requested = self._received = self._taken = 0
        self._bytes = 0  # In `_ready`, and expected from the requests in flight.
        self._received_bytes = 0
        self._sample_bytes = 0  # An estimate.
        self._lead = 1  # How many turns early a block is requested.
        for _ in range(_THREADS):
            threading.Thread(target=self._run, name="sandstore-prefetch", daemon=True).start()

    def take(self) -> tuple[int, Fetched]:
        """Returns the next index and sample. If it is missing after a failed request, raises that error."""
        with self._lock:
            while self._taken not in self._ready:
                if self._error:
                    raise self._error
                self._changed.wait()
            index, fetched = self._indices.pop(self._taken), self._ready.pop(self._taken)
            self._bytes -= self._sizes.pop(self._taken)
            self._taken += 1
            if self._taken not in self._ready or (self._waiting and self._has_space()):
                self._waiting = False
                self._changed.notify_all()
            return index, fetched

    def stop(self) -> None:
        """Ends the threads after their requests in flight, without waiting for them."""
        with self._changed:
            self._stopped = True
            self._changed.notify_all()

    def _run(self) -> None:
        open_groups.set(self._reading.open_groups)
        try:
            while self._request():
                pass
        except BaseException as e:
            with self._changed:
                self._error = self._error or e
                self.stop()

    def _request(self) -> bool:
        with self._changed:
            request = self._claim()
            if not request:
                return False
            expected = len(request) * self._sample_bytes
            self._bytes += expected
            self._requested += len(request)
            indices = list(map(self._indices.__getitem__, request))
        samples = self._fetch(indices)
        sizes = [len(data) if type(data) is bytes else _size(data) for _, data in samples]
        total = sum(sizes)
        with self._changed:
            self._ready.update(zip(request, samples, strict=True))
            self._sizes.update(zip(request, sizes, strict=True))
            self._bytes += total - expected
            self._received += len(request)
            self._received_bytes += total
            self._sample_bytes = max(1, total // len(request), self._received_bytes // self._received)
            self._lead = min(self._reading.span // 2, self._fitting() // 4) + 1
            self._changed.notify_all()
        return True

    def _claim(self) -> list[int]:
        """Waits until a request may start, and returns its turns, or none at the end."""
        while not self._stopped:
            if self._received or not self._requested:  # The first sample gives the first estimate.
                if not self._group and not self._plan():
                    break
                if self._has_space():
                    count = self._request_length()
                    request, self._group = self._group[:count], self._group[count:]
                    return request
                if self._taken not in self._ready:  # The estimate was too low: space frees up only in turn.
                    if self._due and self._first_due() == self._taken:
                        self._group += self._blocks.pop(self._due.popleft())
                    if self._taken in self._group:
                        self._group.remove(self._taken)
                        return [self._taken]
            self._waiting = True
            self._changed.wait()
        return []

    def _plan(self) -> bool:
        """Makes the blocks that are due next the group, and returns whether there are any."""
        self._front, length = self._first_due(), self._usual_length()
        reach = min(self._reading.span, self._fitting() * 3 // 4) + 1
        while len(self._group) < length:
            self._look_ahead(self._first_due() + reach)
            if not self._due:
                break
            self._group += self._blocks.pop(self._due.popleft())
        self._group.sort(key=self._indices.__getitem__)
        return bool(self._group)

    def _first_due(self) -> int:
        return self._blocks[self._due[0]][0] if self._due else self._planned

    def _look_ahead(self, end: int) -> None:
        """Sorts the samples before a turn into their blocks."""
        blocks, indices, turn = self._blocks, self._indices, self._planned
        for block, index in islice(self._unplanned, max(0, end - turn)):
            indices[turn] = index
            if block in blocks:
                blocks[block].append(turn)
            else:
                blocks[block] = [turn]
                self._due.append(block)
            turn += 1
        self._planned = turn

    def _fitting(self) -> int:
        return self._bytes_max // self._sample_bytes if self._received else 0

    def _has_space(self) -> bool:
        return self._bytes < self._bytes_max and self._front < self._taken + self._lead

    def _usual_length(self) -> int:
        fitting = min(_REQUEST_BYTES, self._bytes_max // 8) // max(1, self._sample_bytes)
        return max(1, min(fitting, 4 * self._received, self._reading.span // 4))

    def _request_length(self) -> int:
        count = self._usual_length()
        count += count // 2 if len(self._group) <= count + count // 2 else 0  # Leaves no small rest.
        if count < len(self._group):
            for end in range(count, count // 2, -1):  # Prefers to end with a block.
                if self._indices[self._group[end]] != self._indices[self._group[end - 1]] + 1:
                    return end
        return count


def _size(data: bytes | dict[str, bytes] | None) -> int:
    """Data is None for a sample that the dataset reads only when it is decoded."""
    return sum(map(len, data.values())) if isinstance(data, dict) else len(data or b"")
