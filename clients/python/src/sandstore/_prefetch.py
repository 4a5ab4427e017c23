"""Reads samples in storage order on background threads, and delivers them in shuffled order."""

import threading
from collections.abc import Callable, Iterator
from typing import Any

_THREADS = 2  # One receives data while the gateway starts on the other's request.
_REQUEST_BYTES = 8 << 20

Fetched = tuple[Any, Any]


class Prefetcher:
    """Holds about one window of samples, in at most `bytes_max` plus the requests in flight.

    A sample's size is unknown until it arrives, so requests are sized by the samples so far. A window that
    would not fit is read in several groups. Each sample is requested once. One thread may call `take`.
    """

    def __init__(
        self,
        fetch: Callable[[list[int]], list[Fetched]],
        windows: Iterator[list[int]],
        window_size: int,
        bytes_max: int,
    ) -> None:
        self._fetch = fetch
        self._windows = windows
        self._samples_max = window_size + window_size // 4 + 1
        self._bytes_max = bytes_max
        self._changed = threading.Condition()
        self._stopped = False
        self._error: BaseException | None = None

        # Each sample has a turn: its number in the order of delivery.
        self._window: list[int] = []  # The rest of the current window.
        self._group: list[tuple[int, int]] = []  # The index and turn of samples to request, sorted.
        self._ready: dict[int, tuple[int, Fetched, int]] = {}  # The index, sample and size by turn.
        self._planned = self._requested = self._received = self._taken = 0
        self._bytes = 0  # In `_ready`, and expected from the requests in flight.
        self._received_bytes = 0
        self._sample_bytes = 0  # An estimate.
        for _ in range(_THREADS):
            threading.Thread(target=self._run, name="sandstore-prefetch", daemon=True).start()

    def take(self) -> tuple[int, Fetched]:
        """Returns the next index and sample. If it is missing after a failed request, raises that error."""
        with self._changed:
            while self._taken not in self._ready:
                if self._error:
                    raise self._error
                self._changed.wait()
            index, fetched, size = self._ready.pop(self._taken)
            self._taken += 1
            self._bytes -= size
            if self._has_space() or self._taken not in self._ready:
                self._changed.notify_all()
            return index, fetched

    def stop(self) -> None:
        """Ends the threads after their requests in flight, without waiting for them."""
        with self._changed:
            self._stopped = True
            self._changed.notify_all()

    def _run(self) -> None:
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
        samples = self._fetch([index for index, _ in request])
        sizes = [_size(data) for _, data in samples]
        total = sum(sizes)
        with self._changed:
            for (index, turn), sample, size in zip(request, samples, sizes, strict=True):
                self._ready[turn] = index, sample, size
            self._bytes += total - expected
            self._received += len(request)
            self._received_bytes += total
            self._sample_bytes = max(1, total // len(request), self._received_bytes // self._received)
            self._changed.notify_all()
        return True

    def _claim(self) -> list[tuple[int, int]]:
        """Waits until a request may start, and returns its samples, or none at the end."""
        while not self._stopped:
            if self._received or not self._requested:  # The first sample gives the first estimate.
                if not self._group and not self._plan():
                    break
                if self._has_space():
                    count = self._request_length()
                    request, self._group = self._group[:count], self._group[count:]
                    return request
                if self._taken not in self._ready:  # The estimate was too low: space frees up only in turn.
                    for at, (_, turn) in enumerate(self._group):
                        if turn == self._taken:
                            return [self._group.pop(at)]
            self._changed.wait()
        return []

    def _plan(self) -> bool:
        self._window = self._window or next(self._windows, [])
        count = max(1, self._bytes_max * 3 // 4 // self._sample_bytes) if self._received else 1
        indices, self._window = self._window[:count], self._window[count:]
        self._group = sorted((index, turn) for turn, index in enumerate(indices, self._planned))
        self._planned += len(indices)
        return bool(indices)

    def _has_space(self) -> bool:
        return self._bytes < self._bytes_max and self._requested - self._taken < self._samples_max

    def _request_length(self) -> int:
        fitting = min(_REQUEST_BYTES, self._bytes_max // 8) // max(1, self._sample_bytes)
        count = max(1, min(fitting, 4 * self._received, self._samples_max // 4))
        if count < len(self._group):
            for end in range(count, count // 2, -1):  # Prefers to end with a block.
                if self._group[end][0] != self._group[end - 1][0] + 1:
                    return end
        return count


def _size(data: bytes | dict[str, bytes] | None) -> int:
    """Data is None for a sample that the dataset reads only when it is decoded."""
    return sum(map(len, data.values())) if isinstance(data, dict) else len(data or b"")
