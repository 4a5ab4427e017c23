"""The base of datasets whose samples are records in large files, which are read in place."""

import io
import json
import os
from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import partial
from itertools import accumulate
from typing import Any, NamedTuple

from ._batch_reads import PinnedRange
from ._client import Client
from ._dataset import _NOT_FETCHED, _Dataset, _failed, _Pair, _Requests, _require_order
from ._errors import AccessDenied, NotFound, SandstoreError, error_for, invalid
from ._identity import Identity, of_objects
from ._pages import object_pages
from ._segments import Segment
from ._selection import JSON, TOKENS, Kind, data_files
from ._signatures import HEAD_BYTES
from ._transport import Request, bucket_path, object_path

OPENING_THREADS = 4

_RANGE_BYTES_MAX = 1 << 20  # Of merged records. The gateway fetches ranges up to this size together.
_KEYS_PER_PAGE_MIN = 16  # With fewer, a page of a listing takes longer than a request for each.
_DESCRIPTION_BYTES_MAX = 16 << 20


class Record(NamedTuple):
    """A sample's file, and its number among that file's samples, from 0."""

    key: str
    number: int


class File(NamedTuple):
    """One version of an object."""

    key: str
    size: int
    etag: str

    def range(self, start: int, stop: int) -> PinnedRange:
        return PinnedRange(None, self.key, self.etag, start, stop - start)


class FileReader(io.RawIOBase):
    """One version of an object, for the readers of libraries. Each request fetches at least `ahead` bytes."""

    def __init__(self, client: Client, bucket: str, file: File, ahead: int = 0) -> None:
        self._fetch = partial(client._read, bucket)
        self._file = file
        self._ahead = ahead
        self._position = self._start = 0
        self._data = b""  # The bytes from `_start` on.

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        position = (0, self._position, self._file.size)[whence] + offset
        if position < 0:
            raise ValueError(f"byte {position} is outside of the file")
        self._position = position
        return position

    def read(self, size: int = -1) -> bytes:
        start = min(self._position, self._file.size)
        stop = self._file.size if size < 0 else min(start + size, self._file.size)
        data = self._data[start - self._start : stop - self._start] if start >= self._start else b""
        if (missing := start + len(data)) < stop:
            end = min(max(stop, missing + self._ahead), self._file.size)
            (result,) = self._fetch([self._file.range(missing, end)])
            if isinstance(result, SandstoreError):
                raise result
            self._start, self._data = missing, result
            data += result[: stop - missing]
        self._position += len(data)
        return data

    def readinto(self, buffer: Any) -> int:
        data = self.read(len(buffer))
        buffer[: len(data)] = data
        return len(data)


class FileDataset(_Dataset):
    """Numbers the records of files in order. Every read is pinned to the version that was opened."""

    def __init__(
        self,
        client: Client,
        bucket: str,
        keys: Iterable[str],
        kind: Kind,
        transform: Callable[[Record, Any], Any] | None,
    ) -> None:
        _require_order("keys", keys)
        self.client = client
        self.bucket = bucket
        self.transform = transform
        keys = list(keys)
        data = set(data_files(bucket, keys, kind, self._json_objects))
        # Stored fingerprints include Spark's empty marker, as a file without records.
        keys = [key for key in keys if key in data or (kind in (JSON, TOKENS) and is_marker(key))]
        self._files = [file for file in open_files(client, bucket, keys) if file.key in data or not file.size]
        self._starts = [0]
        self._layout = ""

    def _json_objects(self, keys: list[str]) -> Iterator[str]:
        """Yields the keys of the small files that are empty or hold one JSON object."""
        files = [f for f in open_files(self.client, self.bucket, keys) if f.size <= _DESCRIPTION_BYTES_MAX]
        for file, data in zip(files, self._read_all(f.range(0, f.size) for f in files), strict=True):
            with suppress(ValueError, RecursionError):
                if not data or isinstance(json.loads(data), dict):
                    yield file.key

    def _set_records(self, layout: str, counts: Iterable[int]) -> None:
        """Completes the construction. The layout is part of the fingerprint, so it must never change."""
        self._layout = layout
        self._starts = list(accumulate(counts, initial=0))

    def _read_all(self, ranges: Iterable[PinnedRange]) -> Iterator[bytes]:
        for result in self.client._read(self.bucket, ranges):
            if isinstance(result, SandstoreError):
                raise result
            yield result

    def _heads(self, files: Iterable[File]) -> list[bytes]:
        return list(self._read_all(file.range(0, min(file.size, HEAD_BYTES)) for file in files))

    @contextmanager
    def _decoding(self, file: File, position: str = "") -> Iterator[None]:
        """Reports the errors of parsers, which have no common class, as `InvalidData`."""
        try:
            yield
        except (SandstoreError, MemoryError, ImportError):
            raise
        except Exception as e:
            raise invalid(self.bucket, file.key, str(e).strip() or repr(e), position) from e

    def __len__(self) -> int:
        return self._starts[-1]

    def _stored_length(self) -> int:
        return self._starts[-1]

    def _identity(self) -> Identity:
        versions = ((file.key, file.etag) for file in self._files)
        return of_objects(self.client, self.bucket, self._layout, versions)

    def _segments(self) -> list[Segment]:
        return [Segment(self._starts[-1])]

    def _file_of(self, index: int) -> int:
        return bisect_right(self._starts, index) - 1

    def _parse(self, file: int, number: int, data: Any) -> Any:
        """Returns the value of a record from what `_plan_stored` has fetched."""
        raise NotImplementedError

    def _transform_pair(self, index: int, pair: _Pair) -> Any:
        index %= self._starts[-1]
        file = bisect_right(self._starts, index) - 1
        number = index - self._starts[file]
        value = self._parse(file, number, pair[1])
        return (
            value if self.transform is None else self.transform(Record(self._files[file].key, number), value)
        )


class _Run(NamedTuple):
    """Records that are read as one range. Each has its position in the request, and its bounds."""

    file: File
    records: list[tuple[int, int, int]]

    def range(self) -> PinnedRange:
        return self.file.range(self.records[0][1], self.records[-1][2])


class RangeDataset(FileDataset):
    """Each record is a range of its file. Adjacent and overlapping ones are read together."""

    def _bounds(self, file: int, number: int) -> tuple[int, int]:
        raise NotImplementedError

    def _plan_stored(self, indices: list[int], requests: _Requests, defer: bool) -> Callable[[], list[_Pair]]:
        runs: list[_Run] = []
        file = first = following = 0
        end = limit = -1
        for at in sorted(range(len(indices)), key=indices.__getitem__):
            if indices[at] >= following:
                file = self._file_of(indices[at])
                first, following, end = self._starts[file], self._starts[file + 1], -1
            start, stop = self._bounds(file, indices[at] - first)
            if start > end or stop > limit:
                runs.append(_Run(self._files[file], []))
                limit = start + _RANGE_BYTES_MAX
            runs[-1].records.append((at, start, stop))
            end = stop
        results = requests.add(self.client, self.bucket, [run.range() for run in runs])
        return partial(_split, runs, results, len(indices), defer)


def _split(runs: list[_Run], results: Callable[[], list[Any]], count: int, defer: bool) -> list[_Pair]:
    pairs = [_NOT_FETCHED] * count
    for (file, records), data in zip(runs, results(), strict=True):
        if not _failed(data, defer):
            base = records[0][1]
            for at, start, stop in records:  # A `Record` for each would keep the garbage collector busy.
                pairs[at] = file.key, data[start - base : stop - base]
    return pairs


def is_marker(key: str) -> bool:
    return key.rpartition("/")[2] == "_SUCCESS"


def open_files(client: Client, bucket: str, keys: list[str]) -> list[File]:
    files: dict[str, File] = {}
    if len(keys) >= _KEYS_PER_PAGE_MIN:
        with suppress(AccessDenied):  # A user may read files in a directory that it cannot list.
            files.update((file.key, file) for file in _listed(client, bucket, set(keys)))
    missing = [key for key in dict.fromkeys(keys) if key not in files]
    with ThreadPoolExecutor(OPENING_THREADS) as threads:
        files.update((file.key, file) for file in threads.map(partial(_stat, client, bucket), missing))
    return [files[key] for key in keys]


def _listed(client: Client, bucket: str, keys: set[str]) -> Iterator[File]:
    """Yields those of the files that a listing finds, for as long as it finds many."""
    first, last = min(keys), max(keys)
    query = {"prefix": os.path.commonprefix([first, last]), "start-after": first[:-1]}
    for page in object_pages(client._transport, bucket_path(bucket), query):
        files = [File(*each) for each in page]
        wanted = [file for file in files if file.key in keys and file.etag]
        yield from wanted
        if len(wanted) < _KEYS_PER_PAGE_MIN or files[-1].key >= last:
            return


def _stat(client: Client, bucket: str, key: str) -> File:
    try:
        _, headers = client._transport.exchange(Request("HEAD", object_path(bucket, key)))
    except NotFound as e:  # A response to HEAD has no message.
        raise error_for("NoSuchKey", f"{bucket}/{key} does not exist") from e
    except AccessDenied as e:
        raise error_for("AccessDenied", f"cannot read {bucket}/{key}") from e
    etag = headers.get("etag", "").strip('"')
    if not etag:
        raise error_for("OriginRejected", f"cannot open {bucket}/{key}: it has no ETag to detect a change")
    if not headers.get("content-length", "").isdecimal():
        raise error_for("InvalidResponse", f"cannot open {bucket}/{key}: the response has no valid length")
    return File(key, int(headers["content-length"]), etag)
