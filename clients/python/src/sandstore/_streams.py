"""Objects of any size as binary files. Each request fails over to another gateway on its own."""

import io
import operator
from collections import deque
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from functools import lru_cache
from http.client import HTTPResponse, IncompleteRead
from typing import Any
from xml.sax.saxutils import escape

from ._errors import SandstoreError, error_for
from ._transport import Backoff, Malformed, Request, Transient, Transport, xml_document

# Parts double in size after each thousand, because an upload has at most 10,000.
PART_BYTES = 32 << 20
_BUFFERS = 2

_PAGE_BYTES = 256 << 10
_PAGES = 8


class ObjectWriter(io.RawIOBase):
    """Uploads parts in the background. The object appears when the ``with`` block ends without an error.

    Args:
        conditions: Headers such as ``if-none-match``, which must hold when the object appears.
    """

    def __init__(self, transport: Transport, path: str, conditions: dict[str, str] | None = None) -> None:
        self._conditions = conditions or {}
        self._transport = transport
        self._path = path
        self._upload: dict[str, str] = {}
        self._threads = ThreadPoolExecutor(_BUFFERS)
        self._sending: deque[tuple[Future[tuple[bytes, str]], io.BytesIO]] = deque()
        self._etags: list[str] = []
        self._buffer = io.BytesIO()
        self._position = 0
        self._torn = False

    def writable(self) -> bool:
        return True

    def tell(self) -> int:
        return self._position

    def forbid_replacing(self) -> bool:
        """Requires that the key is free. Returns False if the writer already has a condition."""
        unconditional = not self._conditions
        self._conditions = self._conditions or {"if-none-match": "*"}
        return unconditional

    def write(self, data: Any) -> int:
        if self.closed:
            raise ValueError("write to a closed file")
        rest = memoryview(data).cast("B")
        size = len(rest)
        self._require_intact()
        self._torn = True
        self._append(rest)
        self._torn = False
        self._position += size
        return size

    def _append(self, rest: memoryview) -> None:
        while rest:
            free = self._part_bytes() - self._buffer.tell()
            rest = rest[self._buffer.write(rest[:free]) :]
            if rest:
                self._send_part()

    def _part_bytes(self) -> int:
        return PART_BYTES << len(self._etags) // 1000

    def _require_intact(self) -> None:
        if self._torn:
            raise error_for("IncompleteBody", f"cannot store {self._path}: an earlier write failed")

    def _start_upload(self) -> None:
        request = Request("POST", self._path, query={"uploads": ""})
        self._upload = {"uploadId": self._transport.parsed(request, _upload_id)}

    def _send_part(self) -> None:
        if not self._upload:
            self._start_upload()
        query = {**self._upload, "partNumber": str(len(self._etags) + len(self._sending) + 1)}
        self._sending.append((self._threads.submit(self._put, self._buffer, query), self._buffer))
        self._buffer = self._await_part() if len(self._sending) == _BUFFERS else io.BytesIO()

    def _put(self, buffer: io.BytesIO, query: dict[str, str]) -> tuple[bytes, str]:
        buffer.truncate()
        headers = {"x-sandstore-skip-md5": "true"} if query else self._conditions
        return self._transport.call(Request("PUT", self._path, buffer.getvalue(), query, headers))

    def _await_part(self) -> io.BytesIO:
        """Returns the oldest part's buffer for reuse."""
        part, buffer = self._sending.popleft()
        self._etags.append(part.result()[1])
        buffer.seek(0)
        return buffer

    def _complete(self) -> str:
        """Returns the object's ETag."""
        self._require_intact()
        if not self._upload:
            return self._put(self._buffer, {})[1]
        self._send_part()
        while self._sending:
            self._await_part()
        parts = "".join(
            f"<Part><PartNumber>{number}</PartNumber><ETag>{escape(etag)}</ETag></Part>"
            for number, etag in enumerate(self._etags, 1)
        )
        body = f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>"
        request = Request("POST", self._path, body.encode(), self._upload, self._conditions)
        result = self._transport.parsed(
            request, lambda xml: xml_document(xml, "CompleteMultipartUploadResult")
        )
        self._upload = {}
        return result.findtext("{*}ETag", "")

    def __exit__(self, error_type: object, *_: object) -> None:
        try:
            if error_type is None:
                self._complete()
        finally:
            self.abort()

    def abort(self) -> None:
        """Closes the file, and frees the parts of an object that was not completed."""
        self.close()
        self._threads.shutdown()
        if self._upload:
            abort = Request("DELETE", self._path, query=self._upload)
            with suppress(SandstoreError, Transient), self._transport.attempt(abort):
                pass  # Otherwise the gateway expires it.


def _upload_id(body: bytes) -> str:
    found = xml_document(body, "InitiateMultipartUploadResult").findtext("{*}UploadId")
    if not found:
        raise ValueError("the element UploadId is missing")
    return found


def _size_and_etag(response: HTTPResponse) -> tuple[int, str]:
    size, etag = response.headers.get("content-length", ""), response.headers.get("etag", "")
    if not (size.isdecimal() and len(size) < 19 and etag):
        raise Malformed("the response lacks a valid Content-Length or ETag")
    response.read()
    return int(size), etag


class ObjectReader(io.RawIOBase):
    """Reads one version of an object. Small reads share cached pages; large ones fill the caller's buffer."""

    def __init__(self, transport: Transport, path: str) -> None:
        self._page = lru_cache(_PAGES)(self._fetch_page)
        self._transport = transport
        self._path = path
        self._position = 0
        self.size, self.etag = transport.consume(Request("HEAD", path), _size_and_etag)

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        self._require_open()
        if whence not in (io.SEEK_SET, io.SEEK_CUR, io.SEEK_END):
            raise ValueError(f"invalid whence {whence!r}: expected 0, 1 or 2")
        position = (0, self._position, self.size)[whence] + operator.index(offset)
        if position < 0:
            raise ValueError(f"negative position {position}")
        self._position = position
        return position

    def _require_open(self) -> None:
        if self.closed:
            raise ValueError(f"cannot read {self._path}: the file is closed")

    def readinto(self, buffer: Any) -> int:
        self._require_open()
        rest = memoryview(buffer).cast("B")[: max(0, self.size - self._position)]
        size = len(rest)
        while rest:
            number, start = divmod(self._position, _PAGE_BYTES)
            if len(rest) > 2 * _PAGE_BYTES:
                count = len(rest)
                self._fetch(self._position, rest)
            else:
                count = min(len(rest), _PAGE_BYTES - start)
                rest[:count] = self._page(number)[start : start + count]
            rest = rest[count:]
            self._position += count
        return size

    def readall(self) -> bytes:
        return self.read(max(0, self.size - self._position)) or b""

    def _fetch_page(self, number: int) -> memoryview:
        page = memoryview(bytearray(min(_PAGE_BYTES, self.size - number * _PAGE_BYTES)))
        self._fetch(number * _PAGE_BYTES, page)
        return page

    def _fetch(self, start: int, rest: memoryview) -> None:
        end = start + len(rest)
        backoff = Backoff(self._transport.timeout)
        while rest:
            headers = {"range": f"bytes={end - len(rest)}-{end - 1}", "if-match": self.etag}
            try:
                with self._transport.attempt(Request("GET", self._path, headers=headers)) as response:
                    if response.length not in (None, len(rest)) or (
                        response.status != 206 and len(rest) < self.size
                    ):
                        raise Malformed(f"the response is not the range {headers['range']}")
                    while rest:
                        count = response.readinto(rest[: 4 << 20])
                        if not count:
                            raise IncompleteRead(b"", len(rest))
                        rest = rest[count:]
                        backoff.reset()
            except Transient as failure:
                backoff.wait(failure)

    def close(self) -> None:
        self._page.cache_clear()
        super().close()
