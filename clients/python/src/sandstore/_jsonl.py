"""The lines of JSONL files. The gateway finds where they start, and a process holds four bytes for each."""

import json
import struct
from bisect import bisect_right
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from itertools import accumulate, islice
from typing import Any

from . import _batch_reads
from ._client import Client, _groups
from ._errors import SandstoreError, error_for
from ._files import OPENING_THREADS, File, RangeDataset, Record, invalid, reject_compressed

# The format is in docs/reference/batches.md.
_PART_BYTES = 64 << 20
_HEADER = struct.Struct("<I12s")  # The lines that start in the part, and its first bytes.
_OFFSET = struct.Struct("<I")
_OFFSETS = struct.Struct("<II")

_PARTS_PER_REQUEST = 250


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


class JsonlDataset(RangeDataset):
    """The JSON value of each line that is not blank. Reading a malformed one raises `InvalidData`.

    Args:
        keys: Uncompressed files in UTF-8. The gateway scans each version once, and stores its index.
        transform: Called with a line's `Record` and its value.
    """

    def __init__(
        self,
        client: Client,
        bucket: str,
        keys: Iterable[str],
        *,
        transform: Callable[[Record, Any], Any] | None = None,
    ) -> None:
        super().__init__(client, bucket, keys, transform)
        starts = [range(0, file.size, _PART_BYTES) for file in self._files]
        parts = [(file, start) for file, each in zip(self._files, starts, strict=True) for start in each]
        count = min(_PARTS_PER_REQUEST, -(-len(parts) // OPENING_THREADS))
        groups = _groups(
            parts, count, _batch_reads.JSON_BYTES_MAX, lambda part: len(_request(*part).json) + 1
        )
        with ThreadPoolExecutor(OPENING_THREADS) as threads:
            tables = (table for group in threads.map(self._tables, groups) for table in group)
            self._lines = [
                _Lines(file.size, list(islice(tables, len(each))))
                for file, each in zip(self._files, starts, strict=True)
            ]
        self._set_records("jsonl", (lines.firsts[-1] for lines in self._lines))

    def _tables(self, parts: list[tuple[File, int]]) -> list[bytes]:
        reads = [_request(*part) for part in parts]
        tables = list(_batch_reads.fetch(self.client._transport, self.bucket, reads, route="lines"))
        for (file, start), table in zip(parts, tables, strict=True):
            if isinstance(table, SandstoreError):
                raise table
            if len(table) < _HEADER.size or len(table) % _OFFSET.size:
                raise self._malformed(file)
            if not start:
                self._check_head(file.key, _HEADER.unpack_from(table)[1][: file.size])
        return tables

    def _malformed(self, file: File) -> SandstoreError:
        return error_for("InvalidResponse", f"the index of {self.bucket}/{file.key} is malformed")

    def _check_head(self, key: str, head: bytes) -> None:
        reject_compressed(self.bucket, key, head)
        if head.startswith(b"PAR1"):
            raise invalid(self.bucket, key, "this is a Parquet file: use ParquetDataset")
        if not json.detect_encoding(head).startswith("utf-8"):
            raise invalid(self.bucket, key, "the file is binary or in UTF-16: convert it to UTF-8")

    def _bounds(self, file: int, number: int) -> tuple[int, int]:
        lines = self._lines[file]
        start, stop = lines.bounds(number)
        if not start < stop <= lines.size:
            raise self._malformed(self._files[file])
        return start, stop

    def _parse(self, file: int, number: int, data: bytes) -> Any:
        try:
            return json.loads(data.decode("utf-8-sig"))  # Concatenated files have a mark in any line.
        except (ValueError, RecursionError) as e:
            start, reason = self._bounds(file, number)[0], str(e)
            if isinstance(e, json.JSONDecodeError):
                column = min(e.pos, len(e.doc.rstrip())) + 1
                reason = f"invalid JSON in column {column} ({e.msg}); each line must hold one complete value"
                if "\r" in e.doc.strip():
                    reason += ", and end with a line feed instead of a carriage return alone"
            elif isinstance(e, UnicodeDecodeError):
                reason = f"invalid UTF-8 at byte {start + len(data) - len(e.object) + e.start}"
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


def _request(file: File, start: int) -> _batch_reads.Read:
    item = {"objname": file.key, "etag": file.etag, "start": start, "length": -1}
    return _batch_reads.Read(json.dumps(item))
