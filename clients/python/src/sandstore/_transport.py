"""Signed HTTP requests, with pooled connections and failover between gateways."""

import os
import random
import ssl
import time
from base64 import b64encode
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from hashlib import sha256
from http.client import (
    HTTPConnection,
    HTTPException,
    HTTPMessage,
    HTTPResponse,
    HTTPSConnection,
    IncompleteRead,
)
from io import BytesIO
from typing import Any, TypeVar
from urllib.parse import quote, urlencode, urlsplit
from xml.etree import ElementTree
from zlib import crc32

from ._errors import OutcomeUnknown, SandstoreError, Unavailable, error_for
from ._signing import Credentials

_IDLE_CONNECTIONS_MAX = 16
_CONNECT_SECONDS = 3
_ERROR_BYTES_MAX = 64 << 10
_READ_BYTES_MAX = 1 << 30  # macOS fails a socket read of 2 GiB or more with EINVAL.

_T = TypeVar("_T")

# The global generator belongs to the training program, whose results a retry must not change.
_random = random.SystemRandom()


class Transient(Exception):
    """An attempt failed, and another may succeed."""


class _SlowDown(Transient):
    """The gateway answered SlowDown."""


class Backoff:
    """Paces the attempts of one request, and ends them after a time without progress."""

    def __init__(self, timeout: float) -> None:
        self._timeout = timeout
        self.reset()

    def reset(self) -> None:
        self._deadline = time.monotonic() + self._timeout
        self._pause = 0.01

    def wait(self, failure: Transient) -> None:
        if time.monotonic() + self._pause > self._deadline:
            raise Unavailable(f"Unavailable: no progress for {self._timeout:g} s; {failure}") from failure
        time.sleep(_random.uniform(self._pause / 2, self._pause))
        self._pause = min(2 * self._pause, 0.5)


@dataclass(frozen=True)
class Request:
    method: str
    path: str
    body: bytes = b""
    query: dict[str, str] = field(default_factory=dict)
    headers: dict[str, str] = field(default_factory=dict)


class _Pool:
    """One process's connections to one gateway. It has no lock, which a fork could leave held."""

    def __init__(self, endpoint: str) -> None:
        self.pid = os.getpid()
        self.endpoint = endpoint
        self.idle: list[HTTPConnection] = []

    def __del__(self) -> None:
        for connection in self.idle:
            connection.close()  # Sends nothing, so a parent process can go on using the socket.


class Transport:
    """Uses one gateway, chosen at random, until it fails. Safe across threads, fork and pickle."""

    def __init__(
        self, endpoints: Sequence[str], credentials: Credentials, ca_bundle: str | None, timeout: float
    ) -> None:
        self._endpoints = list(dict.fromkeys(map(_normalize, endpoints)))
        self.credentials = credentials
        self.ca_bundle = ca_bundle
        self.timeout = timeout
        self._tls = _tls(ca_bundle) if any(url.startswith("https:") for url in self._endpoints) else None
        self.reconnect()

    def __reduce__(self) -> tuple[Any, ...]:
        return Transport, (self._endpoints, self.credentials, self.ca_bundle, self.timeout)

    def reconnect(self) -> None:
        self._pool = _Pool(_random.choice(self._endpoints))

    def healthy_endpoint(self) -> str:
        self.call(Request("GET", "/-/healthz"))
        return self._pool.endpoint

    def call(self, request: Request) -> tuple[bytes, str]:
        """Returns the response's body and ETag, after as many attempts as it takes."""
        body, headers = self.exchange(request)
        return body, headers.get("etag", "")

    def exchange(self, request: Request) -> tuple[bytes, HTTPMessage]:
        return self.consume(request, lambda response: (_read_all(response), response.headers))

    def consume(self, request: Request, read: Callable[[HTTPResponse], _T]) -> _T:
        """Returns what `read` makes of the response. It starts again with each attempt."""
        backoff = Backoff(self.timeout)
        while True:
            try:
                with self.attempt(request) as response:
                    return read(response)
            except Transient as failure:
                backoff.wait(failure)

    def call_at_most_once(self, request: Request) -> bytes:
        """Calls a workspace route, and retries only if the request cannot have taken effect."""
        backoff = Backoff(self.timeout)
        while True:
            sent = False
            try:
                # Skips dead gateways and stale connections, whose failure would be ambiguous.
                with self.attempt(Request("GET", "/-/healthz")) as response:
                    response.read()
                sent = True
                with self.attempt(request) as response:
                    return response.read()
            except Transient as failure:
                if sent and not isinstance(failure.__cause__, _SlowDown | ConnectionRefusedError):
                    raise OutcomeUnknown(
                        f"OutcomeUnknown: check whether {request.path} took effect; {failure}"
                    ) from failure
                backoff.wait(failure)

    @contextmanager
    def attempt(self, request: Request) -> Iterator[HTTPResponse]:
        """Sends a request once. A network failure, also within the block, raises `Transient`."""
        if self._pool.pid != os.getpid():
            self.reconnect()
        pool = self._pool
        connection = self._connection(pool)
        reusable = False
        try:
            response = self._send(connection, pool.endpoint, request)
            if response.status >= 300:
                raise _rejection(response)
            yield response
            reusable = response.isclosed()
        except SandstoreError:
            raise
        except ssl.SSLCertVerificationError as e:
            raise error_for(
                "UntrustedCertificate", f"{pool.endpoint}: {e.verify_message}; set ca_bundle or AWS_CA_BUNDLE"
            ) from e
        except (OSError, HTTPException, Transient) as e:
            if self._pool is pool:
                self._pool = _Pool(self._endpoints[self._endpoints.index(pool.endpoint) - 1])
            raise Transient(f"{pool.endpoint}: {e!r}") from e
        finally:
            if reusable and len(pool.idle) < _IDLE_CONNECTIONS_MAX:
                pool.idle.append(connection)
            else:
                connection.close()

    def _connection(self, pool: _Pool) -> HTTPConnection:
        with suppress(IndexError):
            return pool.idle.pop()
        url = urlsplit(pool.endpoint)
        timeout = min(_CONNECT_SECONDS, self.timeout / 3)
        if url.scheme == "https":
            return HTTPSConnection(url.netloc, timeout=timeout, context=self._tls)
        return HTTPConnection(url.netloc, timeout=timeout)

    def _send(self, connection: HTTPConnection, endpoint: str, request: Request) -> HTTPResponse:
        path = quote(request.path)
        query = urlencode(sorted(request.query.items()), quote_via=quote)
        headers = {**request.headers, "host": urlsplit(endpoint).netloc}
        if request.method == "PUT" and request.body and isinstance(connection, HTTPSConnection):
            # TLS authenticates the body, and a CRC costs both ends far less than SHA-256.
            headers["x-amz-checksum-crc32"] = b64encode(crc32(request.body).to_bytes(4, "big")).decode()
            body_hash = "UNSIGNED-PAYLOAD"
        else:
            body_hash = sha256(request.body).hexdigest()
        headers = self.credentials.sign(request.method, path, query, headers, body_hash)
        if connection.sock is None:
            connection.connect()
        connection.sock.settimeout(self.timeout / 3)  # A hung gateway leaves time for others.
        headers["content-length"] = str(len(request.body))
        # The timeout applies to each piece, so a large body has no limit on its total time.
        body = memoryview(request.body)
        pieces = (body[at : at + (1 << 20)] for at in range(0, len(body), 1 << 20))
        with suppress(ConnectionError, ssl.SSLEOFError):  # A rejection may arrive before the body is sent.
            connection.request(request.method, f"{path}?{query}" if query else path, pieces, headers)
        return connection.getresponse()


def bucket_path(bucket: str) -> str:
    if not bucket or "/" in bucket:
        raise ValueError(f"invalid bucket {bucket!r}: expected a name, not a URL or a path")
    return "/" + bucket


def object_path(bucket: str, key: str) -> str:
    return f"{bucket_path(bucket)}/{valid_key(key)}"


def valid_key(key: str) -> str:
    if not key or "\0" in key:
        raise ValueError(f"invalid key {key!r}: it must not be empty or contain NUL")
    return key


def _read_all(response: HTTPResponse) -> bytes:
    if response.length is None or response.length <= _READ_BYTES_MAX:
        return response.read()
    body = BytesIO()  # Unlike joining the pieces, getvalue makes no second copy.
    while piece := response.read(1 << 20):
        body.write(piece)
    if response.length:
        raise IncompleteRead(b"", response.length)
    return body.getvalue()


def _normalize(endpoint: str) -> str:
    url = urlsplit(endpoint.strip())
    extra = url.path.strip("/") or url.query or url.username or url.port == 0 or " " in url.netloc
    if url.scheme not in ("http", "https") or not url.hostname or extra:
        shown = endpoint.rpartition("@")[2]
        raise ValueError(f"invalid endpoint {shown!r}: expected http://HOST:PORT or https://HOST:PORT")
    return f"{url.scheme}://{url.netloc}"


def _tls(ca_bundle: str | None) -> ssl.SSLContext:
    try:
        return ssl.create_default_context(cafile=ca_bundle)
    except OSError as e:
        raise ValueError(f"cannot load the CA bundle {ca_bundle!r}: {e}") from e


def _rejection(response: HTTPResponse) -> Exception:
    code, message = f"HTTP{response.status}", response.reason
    with suppress(ElementTree.ParseError):
        document = ElementTree.fromstring(response.read(_ERROR_BYTES_MAX))
        code, message = document.findtext("{*}Code", code), document.findtext("{*}Message", message)
    if response.status in (500, 502, 503, 504) or code in ("OperationAborted", "RequestTimeout"):
        return (_SlowDown if code == "SlowDown" else Transient)(f"{code}: {message}")
    return error_for(code, message)
