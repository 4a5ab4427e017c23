"""Uploads an object as the difference from an earlier one, with which it then shares blocks."""

import io
import logging
import struct
from concurrent.futures import Future
from dataclasses import dataclass, field
from itertools import pairwise
from urllib.parse import quote

from ._client import Client
from ._digests import Chunk, Digests, Patch, encode
from ._errors import SandstoreError, Unavailable
from ._streams import ObjectWriter
from ._transport import Request, object_path

_SUFFIX = ".digests"

_OBJECT_BYTES_MIN = 128 << 10
_CHUNK_BYTES_MIN = 1 << 10
_CHUNK_BYTES_MAX = 1 << 20
_RECORD = struct.Struct(">qqq")
_IN_BODY = -1

_log = logging.getLogger("sandstore")


@dataclass
class _Part:
    offset: int
    ends: list[int] = field(default_factory=lambda: [0])
    """The boundaries of its chunks."""
    chunks: list[Chunk] = field(default_factory=list)


class SharingWriter(ObjectWriter):
    """Sends only the chunks that an earlier object lacks. If that object is gone, it sends all.

    Chunks start where writes do, so a tensor is recognized at any offset if it is written by one call.
    Small writes are joined until the next large one or `flush`.

    Args:
        digests: The key under which to store this object's digests, in the same directory.
        previous: The key of the earlier object's digests.
    """

    def __init__(self, client: Client, bucket: str, key: str, *, digests: str, previous: str | None) -> None:
        self._parts = [_Part(0)]
        super().__init__(client._transport, object_path(bucket, key))
        self._client = client
        self._bucket = bucket
        self._key = key
        self._digests = digests
        self._previous = previous or ""
        self._earlier: Future[Digests | None] | None = None
        self._shares = bool(previous)
        self._error: SandstoreError | None = None

    def flush(self) -> None:
        """Ends a chunk."""
        ends = self._parts[-1].ends
        if self._buffer.tell() > ends[-1]:
            ends.append(self._buffer.tell())

    def _append(self, rest: memoryview) -> None:
        if self._shares and not self._earlier and self._position + len(rest) >= _OBJECT_BYTES_MIN:
            self._earlier = self._threads.submit(self._read_earlier)
        is_large = len(rest) >= _CHUNK_BYTES_MIN
        for start in range(0, len(rest), _CHUNK_BYTES_MAX):
            if is_large or self._buffer.tell() - self._parts[-1].ends[-1] >= _CHUNK_BYTES_MAX:
                self.flush()
            if self._parts[-1].ends[-1] >= self._part_bytes():
                offset = self._parts[-1].offset + self._buffer.tell()
                self._send_part()
                self._parts.append(_Part(offset))
            self._buffer.write(rest[start : start + _CHUNK_BYTES_MAX])
        if is_large:
            self.flush()

    def _read_earlier(self) -> Digests | None:
        try:
            return Digests(self._client.get(self._bucket, self._previous))
        except Unavailable:
            raise
        except (SandstoreError, ValueError) as e:
            _log.debug("%s shares no blocks: %s: %s", self._key, self._previous, e)
            return None

    def _send_part(self) -> None:
        self.flush()
        try:
            super()._send_part()
        except SandstoreError as e:
            self._error = e
            raise

    def _plan(self, part: _Part, buffer: io.BytesIO) -> tuple[Digests, Patch] | None:
        if not part.chunks:
            data, ends = memoryview(buffer.getvalue()), part.ends
            part.chunks = [Chunk.of(data[start:end]) for start, end in pairwise(ends)]
        earlier = self._earlier.result() if self._earlier and self._shares else None
        patch = earlier and earlier.patch(part.chunks, part.offset)
        return (earlier, patch) if earlier and patch else None

    def _put(self, buffer: io.BytesIO, query: dict[str, str]) -> tuple[bytes, str]:
        buffer.truncate()
        if query and (plan := self._plan(self._parts[int(query["partNumber"]) - 1], buffer)):
            earlier, patch = plan
            source = self._previous[: self._previous.rfind("/") + 1] + earlier.name
            headers = {
                "x-amz-copy-source": quote(object_path(self._bucket, source)),
                "x-amz-copy-source-if-match": earlier.etag,
                "x-amz-copy-source-range": "sandstore-patch",  # Other gateways reject it.
            }
            try:
                return self._transport.call(Request("PUT", self._path, _body(patch, buffer), query, headers))
            except Unavailable:
                raise
            except SandstoreError as e:
                _log.info("%s cannot share the blocks of %s: %s", self._key, source, e)
                self._shares = False
        return super()._put(buffer, query)

    def _complete(self) -> str:
        self._require_intact()
        if self._position < _OBJECT_BYTES_MIN:
            return super()._complete()
        self.flush()
        if not self._upload and self._plan(self._parts[0], self._buffer):
            self._start_upload()  # Only a part can be a patch.
        etag = super()._complete()
        chunks = (chunk for part in self._parts for chunk in part.chunks)
        try:
            self._client.put(self._bucket, self._digests, encode(self._key.rpartition("/")[2], etag, chunks))
        except SandstoreError as e:
            _log.warning("cannot store %s, so the next save will send all tensors: %s", self._digests, e)
        return etag

    def __exit__(self, error_type: object, *details: object) -> None:
        super().__exit__(error_type, *details)
        if self._error:  # PyTorch replaces it by an error about its archive.
            raise self._error from self._error.__cause__


def _body(patch: Patch, buffer: io.BytesIO) -> bytes:
    data = memoryview(buffer.getvalue())
    records: list[bytes | memoryview] = [
        _RECORD.pack(copy.start, copy.end - copy.start, copy.source) for copy in patch.copies
    ]
    for start, end in patch.writes:
        records += _RECORD.pack(start, end - start, _IN_BODY), data[start:end]
    return b"".join(records)


def successor(client: Client, bucket: str, key: str, previous: str | None) -> SharingWriter:
    """Returns a writer that shares blocks with the object `previous`. Each has its digests beside it."""
    return SharingWriter(client, bucket, key, digests=key + _SUFFIX, previous=previous and previous + _SUFFIX)
