"""The records of JSON files.

In plain JSONL, the gateway finds where the lines start, and a process holds four bytes for each. With a
compressed file or an array among the files, all are read in chunks.
"""

import json
import re
import struct
from bisect import bisect_right
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from itertools import accumulate, islice
from typing import Any

from . import _batch_reads, _json_text, _selection, _signatures
from ._chunks import ChunkedDataset, Index, index_request
from ._client import Client, _groups
from ._dataset import _Pair, _Requests
from ._errors import SandstoreError, error_for, invalid
from ._files import OPENING_THREADS, File, RangeDataset, Record
from ._segments import Segment

# The format is in docs/reference/batches.md.
_PART_BYTES = 64 << 20
_HEADER = struct.Struct("<I12s")  # The lines that start in the part, and its first bytes.
_OFFSET = struct.Struct("<I")
_OFFSETS = struct.Struct("<II")

_PARTS_PER_REQUEST = 250

_INDENTED_ARRAY = re.compile(rb"\s*\[[ \t\r]*\n")  # A table of its lines would be large and useless.
_OBJECT = re.compile(rb'(\xef\xbb\xbf)?\{ ?"')
_NUMBERS = re.compile(r"[0-9a-f]*[0-9][0-9a-f]*")


class _Lines:
    """The records of one file, from the table of each of its parts."""

    def __init__(self, size: int, tables: list[bytes]) -> None:
        self.size = size
        self.tables = tables
        self.firsts = list(accumulate(((len(t) - _HEADER.size) // _OFFSET.size for t in tables), initial=0))

    def part_of(self, number: int) -> int:
        return bisect_right(self.firsts, number) - 1

    def bounds(self, number: int) -> tuple[int, int]:
        """A record extends to the next one, so it includes the blank lines after it."""
        part = self.part_of(number)
        base, at = part * _PART_BYTES, _HEADER.size + (number - self.firsts[part]) * _OFFSET.size
        if number + 1 < self.firsts[part + 1]:
            start, stop = _OFFSETS.unpack_from(self.tables[part], at)
            return base + start, base + stop
        start = base + _OFFSET.unpack_from(self.tables[part], at)[0]
        if number + 1 == self.firsts[-1]:
            return start, self.size
        part = self.part_of(number + 1)
        return start, part * _PART_BYTES + _OFFSET.unpack_from(self.tables[part], _HEADER.size)[0]


class JsonlDataset(ChunkedDataset, RangeDataset):
    """The JSON value of each line that is not blank, or each element of a file that is one array.

    Reading a malformed record raises `InvalidData`.

    Args:
        keys: Files in UTF-8, plain or compressed. Each version is scanned once, and its index is stored.
        transform: Called with a record's `Record` and its value.

    Raises:
        InvalidData: A file is neither JSONL nor an array.
    """

    def __init__(
        self,
        client: Client,
        bucket: str,
        keys: Iterable[str],
        *,
        transform: Callable[[Record, Any], Any] | None = None,
    ) -> None:
        super().__init__(client, bucket, keys, _selection.JSON, transform)
        if not self._open_lines():
            self._lines: list[_Lines] = []
            self._open_chunks("json", self._heads(self._files))
        self._reject_documents()

    def _open_lines(self) -> bool:
        """Opens the files with the gateway's tables, if all are plain JSONL.

        It reads nothing of a `.jsonl` file that starts with an object, so an attached bucket fetches none.
        """
        doubtful = [
            at for at, file in enumerate(self._files) if not file.key.lower().endswith(_json_text.BY_LINE)
        ]
        if not self._are_plain(doubtful):
            return False
        self._load_tables()
        unusual = [
            at
            for at in sorted(set(range(len(self._files))).difference(doubtful))
            if self._lines[at].tables and not _OBJECT.match(_HEADER.unpack_from(self._lines[at].tables[0])[1])
        ]
        return self._are_plain(unusual) and not self._has_array(doubtful + unusual)

    def _are_plain(self, numbers: list[int]) -> bool:
        files = [self._files[at] for at in numbers]
        for file, head in zip(files, self._heads(files), strict=True):
            found = _signatures.recognize(head)
            if (found and found.compression) or _INDENTED_ARRAY.match(head):
                return False
            with self._decoding(file):
                _signatures.require_utf_8(head)
        return True

    def _has_array(self, numbers: list[int]) -> bool:
        firsts = [[self._bounds(at, n) for n in range(min(2, self._lines[at].firsts[-1]))] for at in numbers]
        ranges = (
            self._files[at].range(start, min(stop, start + _json_text.PROBE_BYTES))
            for at, bounds in zip(numbers, firsts, strict=True)
            for start, stop in bounds
        )
        lines = iter(list(self._read_all(ranges)))
        for at, bounds in zip(numbers, firsts, strict=True):
            with self._decoding(self._files[at]):
                if _json_text.holds_array(self._files[at].key, list(islice(lines, len(bounds)))):
                    return True
        return False

    def _load_tables(self) -> None:
        starts = [range(0, file.size, _PART_BYTES) for file in self._files]
        parts = [(file, start) for file, each in zip(self._files, starts, strict=True) for start in each]
        count = min(_PARTS_PER_REQUEST, -(-len(parts) // OPENING_THREADS))
        groups = _groups(
            parts, count, _batch_reads.JSON_BYTES_MAX, lambda part: len(index_request(*part).json) + 1
        )
        with ThreadPoolExecutor(OPENING_THREADS) as threads:
            tables = (table for group in threads.map(self._tables, groups) for table in group)
            self._lines = [
                _Lines(file.size, list(islice(tables, len(each))))
                for file, each in zip(self._files, starts, strict=True)
            ]
        self._set_records("jsonl", (lines.firsts[-1] for lines in self._lines))

    def _reject_documents(self) -> None:
        """Rejects `.json` files that are valid records, but more likely describe or wrap the data."""
        singles, lists, shards = {}, [], set()
        for at, file in enumerate(self._files):
            form = _json_text.LINES if self._lines else self._indexes[at].details
            count, name = self._starts[at + 1] - self._starts[at], file.key.rpartition("/")[2]
            if form == _json_text.VALUES and count:
                lists.append(file.key)
            elif form == _json_text.LINES and count == 1 and _selection.suffix(name) == ".json":
                singles[file.key] = _NUMBERS.sub("", name)
            elif count:
                shards.add(_NUMBERS.sub("", name))
        if lists and shards:
            reason = "this array has no objects, unlike the other files: remove it from the keys"
            raise invalid(self.bucket, lists[0], reason)
        if not shards and len(singles) > 1 and len(set(singles.values())) == 1:
            return  # Numbered files with a record each.
        for key, name in singles.items():
            if name not in shards:
                raise invalid(self.bucket, key, _json_text.ONE_DOCUMENT)

    def _scan(self, file: int) -> Index:
        return _json_text.scan(self._files[file].key, lambda: self._open_text(file))

    def _decode(self, file: int, data: bytes) -> list[bytes]:
        return _json_text.split(self._indexes[file].details, data)

    def _segments(self) -> list[Segment]:
        return RangeDataset._segments(self) if self._lines else super()._segments()

    def _plan_stored(self, indices: list[int], requests: _Requests, defer: bool) -> Callable[[], list[_Pair]]:
        plan = RangeDataset._plan_stored if self._lines else ChunkedDataset._plan_stored
        return plan(self, indices, requests, defer)

    def _tables(self, parts: list[tuple[File, int]]) -> list[bytes]:
        reads = [index_request(*part) for part in parts]
        tables = list(_batch_reads.fetch(self.client._transport, self.bucket, reads, route="lines"))
        for (file, _), table in zip(parts, tables, strict=True):
            if isinstance(table, SandstoreError):
                raise table
            if len(table) < _HEADER.size or len(table) % _OFFSET.size:
                raise self._malformed(file)
        return tables

    def _malformed(self, file: File) -> SandstoreError:
        return error_for("InvalidResponse", f"the index of {self.bucket}/{file.key} is malformed")

    def _bounds(self, file: int, number: int) -> tuple[int, int]:
        lines = self._lines[file]
        start, stop = lines.bounds(number)
        if not start < stop <= lines.size:
            raise self._malformed(self._files[file])
        return start, stop

    def _parse(self, file: int, number: int, data: bytes) -> Any:
        try:
            return _json_text.parse(data)
        except (ValueError, RecursionError) as e:
            start, reason = self._bounds(file, number)[0] if self._lines else 0, str(e)
            if isinstance(e, json.JSONDecodeError):
                column = min(e.pos, len(e.doc.rstrip())) + 1
                reason = f"invalid JSON in column {column} ({e.msg}); each line must hold one complete value"
                if "\r" in e.doc.strip():
                    reason += ", and end with a line feed instead of a carriage return alone"
            elif isinstance(e, UnicodeDecodeError):
                reason = f"invalid UTF-8 at byte {start + len(data) - len(e.object) + e.start}"
            position = f"record {number + 1}"
            if self._lines:
                position = f"line {self._line_of(file, number)} at byte {start}"
            raise invalid(self.bucket, self._files[file].key, reason, position) from e

    def _line_of(self, file: int, number: int) -> int:
        """Returns a record's line, from 1. It reads the start of its part if that has blank lines."""
        lines = self._lines[file]
        part = lines.part_of(number)
        *earlier, own = (int(_HEADER.unpack_from(table)[0]) for table in lines.tables[: part + 1])
        if own == lines.firsts[part + 1] - lines.firsts[part]:
            return sum(earlier) + number - lines.firsts[part] + 1
        before = self._files[file].range(max(0, part * _PART_BYTES - 1), lines.bounds(number)[0])
        (data,) = self._read_all([before])
        return sum(earlier) + data.count(b"\n") + (part == 0)
