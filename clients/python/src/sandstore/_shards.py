"""The samples of tar shards, as the WebDataset library groups them.

A process holds four bytes per sample: the block at which it starts. A sample is read with its tar
headers, which supply the names and sizes of its members.
"""

import json
import operator
import re
import struct
from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, MutableSequence, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from http.client import HTTPResponse
from itertools import accumulate
from typing import Any, NamedTuple, overload

from . import _tar
from ._batch_reads import Item, LocatedItem, PinnedRange, replaced
from ._client import Client
from ._errors import SandstoreError, Unavailable, error_for, invalid
from ._transport import Request, Transient, bucket_path, object_path

Sample = dict[str, str | Item]
_Pair = tuple[Sample, dict[str, bytes]]

_OPENING_THREADS = 4
_SHARDS_PER_REQUEST = 250
_RANGE_BYTES_MAX = 32 << 20  # Of merged samples. A gateway's failure repeats one range.

# The formats are in docs/reference/batches.md.
_NUMBER = struct.Struct("<I")
_COUNTS = struct.Struct("<II")  # Skipped links, and samples that look scattered or are hidden files.
_RANGE = struct.Struct("<II")
_ENTRY = struct.Struct("<BQQHH")

# WebDataset's rules, which the gateway's SampleTable applies too.
_META = re.compile(r"__[^/]*__($|/)")
_KEY_AND_EXTENSION = re.compile(r"((?:.*/|)[^.]+)[.]([^/]*)$")
_RESERVED = frozenset(("__key__", "__url__", "__bad__", "__local_path__"))

_LINKS = (
    "it has links, whose samples would be incomplete: create it with tar --dereference --hard-dereference"
)


class _Shard(NamedTuple):
    key: str
    etag: str
    table: bytes  # The counts, each sample's first block, and the last one's end.

    def has_links(self) -> bool:
        return bool(_COUNTS.unpack_from(self.table)[0])

    def looks_scattered(self) -> bool:
        return bool(_COUNTS.unpack_from(self.table)[1])

    def samples(self) -> int:
        return len(self.table) // _NUMBER.size - 3


class _Grouper:
    """Collects consecutive files with the same key into samples."""

    def __init__(self, shard: str, etag: str) -> None:
        self._shard = shard
        self._etag = etag
        self._key: str | None = None
        self.samples: list[Sample] = []
        self.hidden: str | None = None  # The last file that only WebDataset counts as a sample.

    def add(self, raw_name: bytes, offset: int, size: int) -> str | None:
        """Returns the file's extension, or None if it belongs to no sample."""
        name = raw_name.decode("utf-8", "surrogateescape")
        parts = _split(name)
        if parts is None:
            return None
        if parts[1] != self._key:
            self._key = parts[1]
            self.samples.append({})
            if self._key.endswith("/"):
                self.hidden = name
        sample, extension = self.samples[-1], parts[2].lower()
        if extension in sample or extension in _RESERVED:
            raise _invalid(self._shard, f"the extension of {name!r} is reserved or repeated in its sample")
        item = sample[extension] = LocatedItem(self._shard, name.removeprefix("./"))
        item.location = self._etag, offset, size
        return extension


class ShardSamples(MutableSequence[Sample]):
    """The descriptions of the samples of shards, in storage order.

    They are fetched on demand, until a change in place loads them all into a list.
    """

    _loaded: list[Sample] | None = None

    def __init__(self, client: Client, bucket: str, keys: Iterable[str]) -> None:
        self._client = client
        self._bucket = bucket
        self._shards = _open_all(client, bucket, list(keys))
        self._starts = [0, *accumulate(shard.samples() for shard in self._shards)]
        if linked := next(filter(_Shard.has_links, self._shards), None):
            raise invalid(bucket, linked.key, _LINKS)
        repaired: dict[_Shard, list[Sample]] = {}
        for shard in filter(_Shard.looks_scattered, self._shards):
            parts = [part for part in _list(client, bucket, shard) if not _is_hidden(part)]
            joined = _join(parts)
            if not joined and (key := _split_key(parts)):
                reason = f"the files of {key!r} are not adjacent, and names repeat"
                raise invalid(bucket, shard.key, f"{reason}: create it with tar --sort=name")
            if 0 < len(joined) < len(parts):
                repaired[shard] = joined
            elif len(parts) < shard.samples():
                repaired[shard] = parts
        if repaired:
            self._loaded = [
                sample
                for shard in self._shards
                for sample in (repaired[shard] if shard in repaired else _list(client, bucket, shard))
            ]

    @property
    def in_storage_order(self) -> bool:
        """True if an index stands for a position in the shards, so that `ranges` applies."""
        return self._loaded is None

    def versions(self) -> list[tuple[str, str]]:
        """Returns the key and ETag of each shard."""
        return [(shard.key, shard.etag) for shard in self._shards]

    def _load(self) -> list[Sample]:
        if self._loaded is None:
            self._loaded = list(self)
        return self._loaded

    def __setitem__(self, index: Any, value: Any) -> None:
        self._load()[index] = value

    def __delitem__(self, index: int | slice) -> None:
        del self._load()[index]

    def insert(self, index: int, value: Sample) -> None:
        self._load().insert(index, value)

    def sort(self, *, key: Callable[[Sample], Any], reverse: bool = False) -> None:
        self._load().sort(key=key, reverse=reverse)

    def copy(self) -> list[Sample]:
        return list(self)

    # Each is replaced as a whole, so threads can share them.
    _recent: tuple[int, Sample] = (-2, {})
    _listed: tuple[int, Sequence[Sample]] = (-1, ())

    def __getstate__(self) -> dict[str, Any]:
        return {name: value for name, value in vars(self).items() if name not in ("_recent", "_listed")}

    def __len__(self) -> int:
        return self._starts[-1] if self._loaded is None else len(self._loaded)

    @overload
    def __getitem__(self, index: int) -> Sample: ...
    @overload
    def __getitem__(self, index: slice) -> list[Sample]: ...
    def __getitem__(self, index: int | slice) -> Sample | list[Sample]:
        if self._loaded is not None:
            return self._loaded[index]
        if isinstance(index, slice):
            return [self._from_listing(each) for each in range(len(self))[index]]
        index = position(index, len(self))
        recent, sample = self._recent
        if index == recent:
            return dict(sample)
        # A loop gets the names of a whole shard. For random access, reading one sample costs less.
        if index == recent + 1 or self._shard_of(index) == self._listed[0]:
            sample = self._from_listing(index)
        else:
            ((_, pinned),) = self.ranges([index])
            (result,) = self._client._read(self._bucket, [pinned])
            if isinstance(result, SandstoreError):
                raise result
            sample = result[0][0]
        self.remember(index, sample)
        return dict(sample)

    def __iter__(self) -> Iterator[Sample]:
        if self._loaded is not None:
            return iter(self._loaded)
        return (sample for shard in self._shards for sample in _list(self._client, self._bucket, shard))

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, list | ShardSamples):
            return NotImplemented
        return len(self) == len(other) and all(map(operator.eq, self, other))

    def __add__(self, other: Iterable[Any]) -> list[Any]:
        return [*self, *other]

    def __radd__(self, other: Iterable[Any]) -> list[Any]:
        return [*other, *self]

    def remember(self, index: int, sample: Sample) -> None:
        """Makes the next lookup of this index free."""
        self._recent = index, sample

    def _shard_of(self, index: int) -> int:
        return bisect_right(self._starts, index) - 1

    def _from_listing(self, index: int) -> Sample:
        number, listed = self._shard_of(index), self._listed
        if listed[0] != number:
            listed = self._listed = number, _list(self._client, self._bucket, self._shards[number])
        return dict(listed[1][index - self._starts[number]])

    def ranges(self, indices: Sequence[int]) -> Iterator[tuple[list[int], PinnedRange]]:
        """Merges adjacent samples into ranges, and yields each with its samples' positions in `indices`.

        The result of reading a range is a list of pairs of a sample and its data.
        """
        positions: list[int] = []
        bounds: list[int] = []
        current = -1
        for at in sorted(range(len(indices)), key=indices.__getitem__):
            number = self._shard_of(indices[at])
            entry = 2 + indices[at] - self._starts[number]
            first, last = _RANGE.unpack_from(self._shards[number].table, entry * _NUMBER.size)
            if first >= last:
                raise _malformed(self._shards[number].key)
            start, end = first * _tar.BLOCK, last * _tar.BLOCK
            if number != current or start != bounds[-1] or end - bounds[0] > _RANGE_BYTES_MAX:
                if positions:
                    yield positions, _range(self._shards[current], bounds)
                positions, bounds, current = [], [start], number
            positions.append(at)
            bounds.append(end)
        if positions:
            yield positions, _range(self._shards[current], bounds)


def position(index: int, length: int) -> int:
    """Returns an index as a list interprets it."""
    index = operator.index(index)
    if not -length <= index < length:
        raise IndexError(f"index {index} is out of range for {length} samples")
    return index % length


def _key_of(sample: Sample) -> str:
    member = next(str(item.member) for item in sample.values() if isinstance(item, Item))
    return member[: member.index(".", member.rfind("/") + 1)]


def _is_hidden(sample: Sample) -> bool:
    """WebDataset makes a sample of files such as ``a/._7.jpg``, which macOS adds to archives."""
    return _key_of(sample).endswith("/")


def _split_key(parts: list[Sample]) -> str | None:
    """Returns a key with parts that have no field in common, and so look like one sample."""
    firsts: dict[str, Sample] = {}
    return next((_key_of(p) for p in parts if firsts.setdefault(_key_of(p), p).keys().isdisjoint(p)), None)


def _join(parts: list[Sample]) -> list[Sample]:
    """Returns the samples of an unsorted shard by name, or none if a repeated name makes that ambiguous."""
    items = [
        (str(item.member), _key_of(part), field, item)
        for part in parts
        for field, item in part.items()
        if isinstance(item, Item)
    ]
    samples: dict[str, Sample] = {}
    for _, key, field, item in sorted(items, key=operator.itemgetter(0)):
        sample = samples.setdefault(key, {})
        if field in sample:
            return []
        sample[field] = item
    return list(samples.values())


def _split(name: str) -> re.Match[str] | None:
    if name.startswith("__") and _META.match(name):
        return None
    return _KEY_AND_EXTENSION.match(name)


def _invalid(shard: str, reason: object) -> SandstoreError:
    return error_for("InvalidArgument", f"cannot read {shard}: {reason}")


def _malformed(shard: str) -> SandstoreError:
    return error_for("InvalidResponse", f"the index of {shard} is malformed")


def _range(shard: _Shard, bounds: list[int]) -> PinnedRange:
    parse = partial(_parse, shard, bounds)
    return PinnedRange(None, shard.key, shard.etag, bounds[0], bounds[-1] - bounds[0], parse)


def _parse(shard: _Shard, bounds: list[int], read: Callable[[int], bytes]) -> list[_Pair]:
    """Reads the samples between consecutive bounds, and verifies that the index agrees with them."""
    tar = _tar.Reader(read, bounds[0])
    grouper = _Grouper(shard.key, shard.etag)
    contents: list[dict[str, bytes]] = []
    for end in bounds[1:]:
        data = {}
        while tar.end < end:
            try:
                entry = tar.next()
            except _tar.InvalidArchive as e:
                raise _invalid(shard.key, e) from e
            if entry is None or tar.end > end:
                raise _invalid(shard.key, f"its index has no entry that ends at offset {end}")
            name, kind, size = entry
            if kind in _tar.FILE_TYPES and (extension := grouper.add(name, tar.position, size)) is not None:
                data[extension] = tar.read(size)
        contents.append(data)
        if len(grouper.samples) != len(contents) or len(grouper.samples[-1]) != len(data):
            raise _invalid(shard.key, f"its index has no sample that ends at offset {end}")
    if grouper.hidden:
        reason = f"an index of release 0.5.0 counts its hidden file {grouper.hidden!r} as a sample"
        raise _invalid(shard.key, f"{reason}: upgrade all gateways, or create the shard without such files")
    tar.skip()
    return list(zip(grouper.samples, contents, strict=True))


def _open_all(client: Client, bucket: str, keys: list[str]) -> list[_Shard]:
    shards: dict[str, _Shard] = {}
    groups = [keys[at : at + _SHARDS_PER_REQUEST] for at in range(0, len(keys), _SHARDS_PER_REQUEST)]
    # After any failure, the requests for single shards retry it or report it.
    with suppress(SandstoreError, Transient), ThreadPoolExecutor(_OPENING_THREADS) as threads:
        for stored in threads.map(partial(_open_stored, client, bucket), groups):
            shards.update((shard.key, shard) for shard in stored)
    # Concurrent scans of large shards may exceed the timeout, which one at a time does not.
    with suppress(Unavailable), ThreadPoolExecutor(_OPENING_THREADS) as threads:
        for shard in threads.map(partial(_open, client, bucket), [key for key in keys if key not in shards]):
            shards[shard.key] = shard
    return [shards.get(key) or _open(client, bucket, key) for key in keys]


def _open_stored(client: Client, bucket: str, keys: list[str]) -> list[_Shard]:
    """Returns those of the shards that have a stored index."""
    body = json.dumps({"strm": True, "in": [{"objname": key} for key in keys]})
    request = Request("POST", "/v1/ml/samples" + bucket_path(bucket), body.encode())
    shards = []
    with (
        client._transport.attempt(request) as response,
        suppress(_tar.InvalidArchive, ValueError, IndexError),
    ):
        tar = _tar.Reader(response.read)
        while entry := tar.next():
            number, _, etag = entry[0].decode().partition("/")
            shards.append(_checked(keys[int(number)], etag, tar.read(entry[2])))
        response.read()
    return shards


def _open(client: Client, bucket: str, key: str) -> _Shard:
    table, etag = client._transport.call(Request("GET", "/v1/ml/samples" + object_path(bucket, key)))
    return _checked(key, etag.strip('"'), table)


def _checked(key: str, etag: str, table: bytes) -> _Shard:
    if len(table) < _COUNTS.size + _NUMBER.size or len(table) % _NUMBER.size:
        raise _malformed(key)
    return _Shard(key, etag, table)


def _list(client: Client, bucket: str, shard: _Shard) -> list[Sample]:
    """Returns the descriptions of a shard's samples."""
    request = Request("GET", "/v1/ml/entries" + object_path(bucket, shard.key))
    try:
        table, etag = client._transport.call(request)
    except SandstoreError as e:
        if e.code != "InvalidArgument":  # Too many names.
            raise
        scanned, samples = _scan(client, bucket, shard.key)
        etag = scanned.etag
    else:
        grouper = _Grouper(shard.key, shard.etag)
        at = 0
        while at < len(table):
            if at + _ENTRY.size > len(table):
                raise error_for("InvalidResponse", f"the list of the entries of {shard.key} is malformed")
            kind, offset, size, name_bytes, link_bytes = _ENTRY.unpack_from(table, at)
            at += _ENTRY.size
            if kind in _tar.FILE_TYPES:
                grouper.add(table[at : at + name_bytes], offset, size)
            at += name_bytes + link_bytes
        samples = grouper.samples
    if etag.strip('"') != shard.etag:
        raise replaced(shard.key)
    if len(samples) != shard.samples():
        raise _invalid(shard.key, f"it has {len(samples)} samples, but its index {shard.samples()}")
    return samples


def _scan(client: Client, bucket: str, key: str) -> tuple[_Shard, list[Sample]]:
    """Reads a whole shard to compute what the gateway cannot supply."""

    def scan(response: HTTPResponse) -> tuple[_Shard, list[Sample]]:
        etag = response.headers.get("etag", "").strip('"')
        length = int(response.headers.get("content-length", 0))

        def read(size: int) -> bytes:
            if tar.position + size > length:
                raise _tar.InvalidArchive("the archive must be complete and uncompressed")
            return response.read(size)

        tar = _tar.Reader(read, verify=True)
        grouper = _Grouper(key, etag)
        starts: list[int] = []
        links = start = end = 0
        while entry := tar.next():
            name, kind, size = entry
            if kind in _tar.FILE_TYPES and grouper.add(name, tar.position, size) is not None:
                if len(grouper.samples) > len(starts):
                    starts.append(start // _tar.BLOCK)
                end = tar.end // _tar.BLOCK
            elif kind in _tar.LINK_TYPES and _split(name.decode("utf-8", "surrogateescape")):
                links += 1
            start = tar.end
        joined = _join(grouper.samples)
        scattered = len(starts) - len(joined) if joined else 0
        table = struct.pack(f"<{len(starts) + 3}I", links, max(0, scattered), *starts, end)
        return _Shard(key, etag, table), grouper.samples

    try:
        return client._transport.consume(Request("GET", object_path(bucket, key)), scan)
    except _tar.InvalidArchive as e:
        raise _invalid(key, e) from e
