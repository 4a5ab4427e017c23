"""The items of batch reads, and their requests."""

import json
from collections.abc import Callable, Iterator, Sequence
from http.client import HTTPException
from typing import Any, NamedTuple

from . import _tar
from ._errors import SandstoreError, error_for
from ._transport import Backoff, Request, Transient, Transport, bucket_path

# The gateway's limits for one request.
ITEMS_MAX = 10_000
JSON_BYTES_MAX = (2 << 20) - 64


class Item(NamedTuple):
    """An object, a member of a tar shard, or a range of either. Without a length, it reads to the end."""

    key: str
    member: str | None = None
    start: int = 0
    length: int | None = None
    bucket: str | None = None


class LocatedItem(Item):
    """A member that is read by its position in one version of its shard, because its name may repeat."""

    # The shard's ETag, and the offset and size of the data.
    location: tuple[str, int, int] | None = None

    def _replace(self, **changes: Any) -> "LocatedItem":
        copy = LocatedItem(**{**self._asdict(), **changes})
        if (copy.key, copy.member) == (self.key, self.member):
            copy.location = self.location
        return copy


class PinnedRange(NamedTuple):
    """A range of one version of an object.

    Attributes:
        parse: Gets a function that reads the range's next bytes, and returns the item's result.
    """

    bucket: str | None
    key: str
    etag: str
    start: int
    length: int
    parse: Callable[[Callable[[int], bytes]], Any] | None = None


class Read(NamedTuple):
    """An item and its JSON, which is empty if it has no bytes and needs no request."""

    json: str
    pinned: PinnedRange | None = None


def prepare(item: str | Item | PinnedRange) -> Read:
    if isinstance(item, str):
        return Read('{"objname":' + json.dumps(item) + "}")
    if isinstance(item, PinnedRange):
        return Read(_encode(item.bucket, item.key, "etag", item.etag, item.start, item.length), item)
    if item.start < 0 or (item.length is not None and item.length < 0):
        raise ValueError(f"invalid range in {item}: start and length must be at least 0")
    if isinstance(item, LocatedItem) and item.location:
        etag, offset, size = item.location
        length = size - item.start if item.length is None else item.length
        if not 0 <= length <= size - item.start:
            raise ValueError(f"invalid range in {item}: the member has {size} bytes")
        return prepare(PinnedRange(item.bucket, item.key, etag, offset + item.start, length))
    length = -1 if item.length is None else item.length
    return Read(_encode(item.bucket, item.key, "archpath", item.member, item.start, length))


def _encode(bucket: str | None, key: str, field: str, value: str | None, start: int, length: int) -> str:
    if length == 0:  # The gateway would return the whole object.
        return ""
    text = f'{{"objname":{json.dumps(key)},"start":{int(start)},"length":{int(length)}'
    if value:
        text += f',"{field}":{json.dumps(value)}'
    if bucket:
        text += f',"bucket":{json.dumps(bucket)}'
    return text + "}"


def fetch(transport: Transport, bucket: str, reads: Sequence[Read], route: str = "moss") -> Iterator[Any]:
    """Yields the result or the `SandstoreError` of each read. They must fit into one request."""
    results = _stream(transport, bucket, [read for read in reads if read.json], route)
    for read in reads:
        yield next(results) if read.json else b""
    next(results, None)  # Reads the end of the response, so that the connection can be reused.


def _stream(transport: Transport, bucket: str, reads: Sequence[Read], route: str) -> Iterator[Any]:
    done = 0
    backoff = Backoff(transport.timeout)
    while done < len(reads):
        body = '{"strm":true,"coer":true,"in":[' + ",".join(read.json for read in reads[done:]) + "]}"
        request = Request("POST", f"/v1/ml/{route}{bucket_path(bucket)}", body.encode())
        try:
            with transport.attempt(request) as response:
                tar = _tar.Reader(response.read)
                while done < len(reads):
                    yield _result(tar, reads[done].pinned)
                    done += 1
                    backoff.reset()
                response.read()
        except Transient as failure:
            backoff.wait(failure)


def _result(tar: _tar.Reader, pinned: PinnedRange | None) -> Any:
    try:
        entry = tar.next()
    except _tar.InvalidArchive:
        entry = None
    if entry is None or not tar.has_magic:
        raise HTTPException("the response is not a tar archive with one member per item")
    if b"comment" in tar.pax:
        code, _, message = tar.pax[b"comment"].decode(errors="replace").partition(": ")
        return error_for(code, message)
    if pinned is None:
        return tar.read(entry[2])
    if entry[2] != pinned.length:
        raise HTTPException(f"the response has {entry[2]} bytes for a range of {pinned.length}")
    return pinned.parse(tar.read) if pinned.parse else tar.read(pinned.length)


def replaced(key: str) -> SandstoreError:
    return error_for("PreconditionFailed", f"{key} has changed since it was opened")
