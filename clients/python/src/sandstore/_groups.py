"""The base of datasets whose records are read and decoded in groups, such as Parquet's row groups."""

import os
import threading
from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from functools import partial
from itertools import accumulate
from typing import Any

from ._dataset import _NOT_FETCHED, _Pair, _Requests
from ._errors import SandstoreError, invalid
from ._files import FileDataset
from ._segments import Segment, open_groups

# The rows that count as one block of a stream. Changing these changes the order.
_BLOCK_BYTES_MAX = 4 << 20
_BLOCK_ROWS_MAX = 8192

_CACHE_BYTES = 256 << 20

Loaded = tuple[int, Any, int]  # A group, its decoded rows, and their memory in bytes.


class _Groups:
    """One process's decoded row groups. One is dropped once it has supplied as many rows as it has."""

    def __init__(self, reader: Any) -> None:
        self.pid = os.getpid()
        self.reader = reader
        self._changed = threading.Condition()
        self._tables: dict[int, tuple[Any, int, int]] = {}  # With bytes and unused rows; the oldest first.
        self._bytes = 0
        self._loading: set[int] = set()

    def get(
        self, rows: dict[int, int], load: Callable[[list[int]], Iterator[Loaded]]
    ) -> Generator[tuple[int, Any], None, None]:
        """Yields the table of each group, given with its number of wanted rows. Threads share a load."""
        wanted = dict(rows)
        while wanted:
            with self._changed:
                self._changed.wait_for(lambda: not self._loading.issuperset(wanted))
                found = [(g, self._use(g, wanted.pop(g))) for g in list(wanted) if g in self._tables]
                claimed = [group for group in wanted if group not in self._loading]
                self._loading.update(claimed)
            try:
                yield from found
                for group, table, size in load(claimed):
                    with self._changed:
                        self._tables[group] = table, size, len(table)
                        self._bytes += size
                        self._use(group, wanted.pop(group))
                        self._loading.remove(group)
                        self._changed.notify_all()
                    yield group, table
            finally:
                with self._changed:
                    self._loading.difference_update(group for group in claimed if group in wanted)
                    self._changed.notify_all()

    def _use(self, group: int, rows: int) -> Any:
        table, size, unused = self._tables.pop(group)
        if unused > rows:
            self._tables[group] = table, size, unused - rows
        else:
            self._bytes -= size
        while self._bytes > _CACHE_BYTES and len(self._tables) > open_groups.get():
            self._bytes -= self._tables.pop(next(iter(self._tables)))[1]
        return table


class GroupedDataset(FileDataset):
    """Reading a record decodes its group, which a process keeps for the group's other records."""

    _GROUP = "row group"
    _groups: _Groups | None = None
    _group_bytes = 0  # For datasets that release 0.5.0 has pickled.

    def _set_groups(self, layout: str, files: Sequence[Sequence[int]], size: int) -> None:
        """Completes the construction, given the rows of each group of each file, and the bytes of all."""
        self._first_groups = list(accumulate(map(len, files), initial=0))
        self._group_starts = array("q", accumulate((rows for each in files for rows in each), initial=0))
        self._set_records(layout, map(sum, files))
        rows, groups = self._starts[-1], max(1, self._first_groups[-1])
        fitting = _BLOCK_BYTES_MAX * rows // max(1, size)
        self._block_rows = max(1, min(rows // groups, fitting, _BLOCK_ROWS_MAX))
        self._group_bytes = max(0, size // groups)

    def _new_reader(self) -> Any:
        """Returns what one process needs for `_load`."""
        raise NotImplementedError

    def _load(self, reader: Any, groups: list[int]) -> Iterator[Loaded]:
        raise NotImplementedError

    def _rows(self, table: Any, numbers: list[int]) -> list[Any]:
        """Returns the data for `_parse` of some rows of a loaded group."""
        return list(map(table.__getitem__, numbers))

    def _require_common_column(self, columns: Iterable[list[str]]) -> None:
        """Rejects a table that has nothing to do with the others, such as one of statistics."""
        tables = [(file.key, names) for file, names in zip(self._files, columns, strict=True) if names]
        for key, names in tables[1:]:
            if set(names).isdisjoint(tables[0][1]):
                reason = f"its columns {names!r:.200} include none of {tables[0][0]!r}, {tables[0][1]!r:.200}"
                raise invalid(self.bucket, key, f"{reason}: remove one of them from the keys")

    def __getstate__(self) -> dict[str, Any]:
        return {name: value for name, value in vars(self).items() if name != "_groups"}

    def _segments(self) -> list[Segment]:
        return [
            Segment(self._starts[-1], self._group_starts, self._block_rows, group_bytes=self._group_bytes)
        ]

    def _plan_stored(self, indices: list[int], requests: _Requests, defer: bool) -> Callable[[], list[_Pair]]:
        # It sends its own requests, so that it holds one group of a response at a time.
        return partial(self._read_rows, indices, defer)

    def _read_rows(self, indices: list[int], defer: bool) -> list[_Pair]:
        if not threading.current_thread().daemon:
            return self._read_here(indices, defer)
        # The process aborts if it exits while pyarrow is calling Python. It waits for an executor's thread.
        with ThreadPoolExecutor(1) as thread:
            return thread.submit(copy_context().run, self._read_here, indices, defer).result()

    def _read_here(self, indices: list[int], defer: bool) -> list[_Pair]:
        groups = self._groups
        if groups is None or groups.pid != os.getpid():  # After a fork, its lock may stay held.
            groups = self._groups = _Groups(self._new_reader())
        ordered = sorted(indices)
        spans: dict[int, slice] = {}  # Of each group's indices.
        at = 0
        while at < len(ordered):
            group = bisect_right(self._group_starts, ordered[at]) - 1
            spans[group] = slice(at, at := bisect_left(ordered, self._group_starts[group + 1], at))
        pairs = [_NOT_FETCHED] * len(indices)
        wanted = {group: span.stop - span.start for group, span in spans.items()}
        tables = groups.get(wanted, partial(self._load, groups.reader))
        try:
            for group, table in tables:
                pairs[spans[group]] = self._pairs(group, table, ordered[spans[group]])
        except SandstoreError:
            if not defer:
                raise
        finally:
            tables.close()
        if ordered == indices:
            return pairs
        return list(map(dict(zip(ordered, pairs, strict=True)).__getitem__, indices))

    def _pairs(self, group: int, table: Any, indices: list[int]) -> list[_Pair]:
        file, _, position = self._locate(group)
        key, start = self._files[file].key, self._group_starts[group]
        with self._decoding(self._files[file], position):
            rows = self._rows(table, [index - start for index in indices])
        return [(key, row) for row in rows]  # A `Record` for each would keep the garbage collector busy.

    def _locate(self, group: int) -> tuple[int, int, str]:
        """Returns a group's file, its number there, and its position for errors."""
        file = bisect_right(self._first_groups, group) - 1
        number = group - self._first_groups[file]
        start, stop = (self._group_starts[at] - self._starts[file] for at in (group, group + 1))
        return file, number, f"{self._GROUP} {number} (rows {start} to {stop - 1})"

    def _require_rows(self, group: int, table: Any) -> None:
        expected = self._group_starts[group + 1] - self._group_starts[group]
        if len(table) != expected:
            raise ValueError(f"it has {len(table)} rows instead of {expected}")
