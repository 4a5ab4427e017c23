"""Objects of any size as binary files. Each request fails over to another gateway on its own."""

import io
from collections import deque
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from functools import lru_cache
from http.client import IncompleteRead
from typing import Any
from xml.etree import ElementTree
from xml.sax.saxutils import escape

from ._errors import SandstoreError, error_for
from ._transport import Backoff, Request, Transient, Transport

# Parts double in size after each thousand, because an upload has at most 10,000.
PART_BYTES = 32 << 20
_BUFFERS = 2

_PAGE_BYTES = 256 << 10
_PAGES = 8


class ObjectWriter(io.RawIOBase):
    """Uploads parts in the background. The object appears when the ``with`` block ends without an error."""

    def __init__(self, transport: Transport, path: str) -> None:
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
        body, _ = self._transport.call(Request("POST", self._path, query={"uploads": ""}))
        self._upload = {"uploadId": ElementTree.fromstring(body).findtext("{*}UploadId", "")}

    def _send_part(self) -> None:
        if not self._upload:
            self._start_upload()
        query = {**self._upload, "partNumber": str(len(self._etags) + len(self._sending) + 1)}
        self._sending.append((self._threads.submit(self._put, self._buffer, query), self._buffer))
        self._buffer = self._await_part() if len(self._sending) == _BUFFERS else io.BytesIO()

    def _put(self, buffer: io.BytesIO, query: dict[str, str]) -> tuple[bytes, str]:
        buffer.truncate()
        headers = {"x-sandstore-skip-md5": "true"} if query else {}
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
        result, _ = self._transport.call(Request("POST", self._path, body.encode(), self._upload))
        self._upload = {}
        return ElementTree.fromstring(result).findtext("{*}ETag", "")

    def __exit__(self, error_type: object, *_: object) -> None:
        try:
            if error_type is None:
                self._complete()
        finally:
            self.close()
            self._threads.shutdown()
            if self._upload:
                abort = Request("DELETE", self._path, query=self._upload)
                with suppress(SandstoreError, Transient), self._transport.attempt(abort):
                    pass  # Otherwise the gateway expires it.


class ObjectReader(io.RawIOBase):
    """Reads one version of an object. Small reads share cached pages; large ones fill the caller's buffer."""

    def __init__(self, transport: Transport, path: str) -> None:
        self._page = lru_cache(_PAGES)(self._fetch_page)
        self._transport = transport
        self._path = path
        self._position = 0
        _, headers = transport.exchange(Request("HEAD", path))
        self._size, self._etag = int(headers["content-length"]), headers["etag"]

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        position = (0, self._position, self._size)[whence] + offset
        if position < 0:
            raise ValueError(f"negative position {position}")
        self._position = position
        return position

    def readinto(self, buffer: Any) -> int:
        rest = memoryview(buffer).cast("B")[: max(0, self._size - self._position)]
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
        return self.read(max(0, self._size - self._position)) or b""

    def _fetch_page(self, number: int) -> memoryview:
        page = memoryview(bytearray(min(_PAGE_BYTES, self._size - number * _PAGE_BYTES)))
        self._fetch(number * _PAGE_BYTES, page)
        return page

    def _fetch(self, start: int, rest: memoryview) -> None:
        end = start + len(rest)
        backoff = Backoff(self._transport.timeout)
        while rest:
            headers = {"range": f"bytes={end - len(rest)}-{end - 1}", "if-match": self._etag}
            try:
                with self._transport.attempt(Request("GET", self._path, headers=headers)) as response:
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
