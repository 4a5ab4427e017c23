"""The base of datasets whose files state neither how many records they have nor where these start.

A scan divides a file into *chunks* of whole records, and the gateway stores that index for later processes.
The offsets of a compressed file are those of its decompressed bytes.
"""

import codecs
import io
import json
import random
import zlib
from array import array
from collections.abc import Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from itertools import pairwise
from typing import Any, NamedTuple

from . import _batch_reads, _signatures
from ._client import _groups
from ._compression import Decompressors, decompressed
from ._errors import SandstoreError
from ._files import OPENING_THREADS, File, FileReader
from ._groups import GroupedDataset, Loaded
from ._segments import Segment
from ._transport import Request, object_path

# A chunk ends with the record that fills it. Changing this changes the order, and needs a new version.
CHUNK_BYTES = 1 << 20
_VERSION = 1

RECORD_BYTES_MAX = 256 << 20
READ_BYTES = 1 << 20

_UNSTORED_BYTES_MAX = 256 << 10  # The gateway stores no index for such a file.
_INDEXES_PER_REQUEST = 250


class Index(NamedTuple):
    """The chunks of one file.

    Attributes:
        bounds: The start of each, and the end of the last.
        details: What else the format needs for decoding them, as a JSON value.
    """

    bounds: Sequence[int]
    rows: Sequence[int]
    details: Any

    @classmethod
    def of(cls, start: int, ends: Iterable[int], details: Any) -> "Index":
        """Divides records into chunks, given the start of the first and the end of each."""
        bounds, rows, count, end = [start], [], 0, start
        for end in ends:
            count += 1
            if end - bounds[-1] >= CHUNK_BYTES:
                bounds.append(end)
                rows.append(count)
                count = 0
        return cls([*bounds, end], [*rows, count], details) if count else cls(bounds, rows, details)

    def encode(self, form: str) -> bytes:
        return zlib.compress(
            json.dumps([_VERSION, form, [*self.bounds], [*self.rows], self.details]).encode()
        )

    @classmethod
    def decode(cls, stored: bytes, form: str) -> "Index | None":
        """Returns None if the index is absent or malformed, or has another version or form."""
        with suppress(zlib.error, ValueError, TypeError, OverflowError, RecursionError):
            version, own, bounds, rows, details = json.loads(zlib.decompress(stored))
            if (version, own, len(bounds)) == (_VERSION, form, len(rows) + 1):
                rising = all(start < stop for start, stop in pairwise([-1, *bounds]))
                if rising and min(rows, default=0) >= 0 and sum(rows) < 1 << 63:
                    return cls(array("q", bounds), array("q", rows), details)
        return None


class ChunkedDataset(GroupedDataset):
    """A group is a chunk. To a stream, it is a whole file if any is compressed."""

    _GROUP = "chunk"

    def _scan(self, file: int) -> Index:
        raise NotImplementedError

    def _decode(self, file: int, data: bytes) -> list[Any]:
        """Returns the data for `_parse` of each record in a chunk."""
        raise NotImplementedError

    def _record_bytes(self, file: int) -> int:
        """Returns the memory of a decoded record, in addition to its text."""
        return 50

    def _form(self, file: int) -> str:
        """Returns everything but the file's contents that its index depends on."""
        return self._layout

    def _open_chunks(self, layout: str, heads: list[bytes]) -> None:
        """Completes the construction."""
        self._layout = layout
        self._compressions = [
            found.compression if found else "" for found in map(_signatures.recognize, heads)
        ]
        files = range(len(self._files))
        indexes = self._stored_indexes(files)
        # Ranks that open a new corpus together thus scan different files, and load each other's indexes.
        missing = random.Random().sample([at for at in files if at not in indexes], len(files) - len(indexes))
        with ThreadPoolExecutor(OPENING_THREADS) as threads:
            indexes.update(zip(missing, threads.map(self._index, missing), strict=True))
        self._indexes = [indexes[file] for file in files]
        self._set_groups(
            layout, [index.rows for index in self._indexes], sum(file.size for file in self._files)
        )

    def _stored_indexes(self, files: Iterable[int]) -> dict[int, Index]:
        reads = [(at, index_request(self._files[at], 0)) for at in files if _is_stored(self._files[at])]
        indexes = {}
        limits = _INDEXES_PER_REQUEST, _batch_reads.JSON_BYTES_MAX
        with suppress(SandstoreError):  # A 0.5.0 gateway stores none. The scan reports other errors.
            for group in _groups(reads, *limits, lambda each: len(each[1].json) + 1):
                results = _batch_reads.fetch(
                    self.client._transport, self.bucket, [r for _, r in group], "chunks"
                )
                for (file, _), stored in zip(group, results, strict=True):
                    if isinstance(stored, bytes) and (index := Index.decode(stored, self._form(file))):
                        indexes[file] = index
        return indexes

    def _index(self, at: int) -> Index:
        if stored := self._stored_indexes([at]):
            return stored[at]
        file = self._files[at]
        with self._decoding(file):
            index = self._scan(at)
        if _is_stored(file):
            path, body = "/v1/ml/chunks" + object_path(self.bucket, file.key), index.encode(self._form(at))
            with suppress(SandstoreError):  # The next process scans the file again.
                self.client._transport.call(Request("PUT", path, body, headers={"if-match": file.etag}))
        return index

    def _open_text(self, file: int) -> io.BufferedReader:
        """Returns a file's decompressed contents, after a check that they are text."""
        raw = FileReader(self.client, self.bucket, self._files[file], READ_BYTES)
        text = io.BufferedReader(decompressed(raw, self._compressions[file]), 64 << 10)
        _signatures.require_utf_8(text.peek()[: _signatures.HEAD_BYTES])
        return text

    def _segments(self) -> list[Segment]:
        if not any(self._compressions):
            return super()._segments()
        starts = array("q", dict.fromkeys(self._starts))
        return [Segment(self._starts[-1], starts, self._block_rows, sequential=True)]

    def _new_reader(self) -> Decompressors:
        return Decompressors()

    def _load(self, reader: Decompressors, groups: list[int]) -> Iterator[Loaded]:
        places = [(group, *self._locate(group)) for group in sorted(groups)]
        plain = self._read_all(
            self._files[file].range(*self._indexes[file].bounds[number : number + 2])
            for _, file, number, _ in places
            if not self._compressions[file]
        )
        for group, file, number, position in places:
            with self._decoding(self._files[file], position):
                if self._compressions[file]:
                    data = reader.read(
                        file, self._indexes[file].bounds, number, partial(self._open_text, file)
                    )
                else:
                    data = next(plain)
                records = self._decode(file, data)
                self._require_rows(group, records)
            yield group, records, len(data) + len(records) * self._record_bytes(file)
        next(plain, None)  # Reads the end of the response, so that the connection can be reused.


def index_request(file: File, start: int) -> _batch_reads.Read:
    item = {"objname": file.key, "etag": file.etag, "start": start, "length": -1}
    return _batch_reads.Read(json.dumps(item))


def _is_stored(file: File) -> bool:
    return file.size > _UNSTORED_BYTES_MAX


def skip_mark(text: io.BufferedReader) -> int:
    """Reads a byte order mark if there is one, and returns its length."""
    return len(text.read(3)) if text.peek().startswith(codecs.BOM_UTF8) else 0


def too_long() -> ValueError:
    return ValueError(f"a record is malformed, or exceeds {RECORD_BYTES_MAX >> 20} MiB")
