"""Signed HTTP requests, with pooled connections and failover between gateways."""

import os
import random
import re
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

from . import _secrets
from ._errors import InvalidResponse, OutcomeUnknown, SandstoreError, Unavailable, error_for
from ._signing import Credentials

_IDLE_CONNECTIONS_MAX = 16
_CONNECT_SECONDS = 3
_ERROR_BYTES_MAX = 64 << 10
_READ_BYTES_MAX = 1 << 30  # macOS fails a socket read of 2 GiB or more with EINVAL.

# What the parsers of JSON and XML, and code that uses their results, raise for unexpected input.
_PARSE_ERRORS = ValueError, LookupError, TypeError, AttributeError, SyntaxError, RecursionError

_T = TypeVar("_T")

# The global generator belongs to the training program, whose results a retry must not change.
_random = random.SystemRandom()


class Transient(Exception):
    """An attempt failed, and another may succeed."""


class _SlowDown(Transient):
    """The gateway answered SlowDown."""


class Malformed(HTTPException):
    """A response does not have the expected form. Raise it within an attempt, which is then repeated."""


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
            kind = InvalidResponse if isinstance(failure.__cause__, Malformed) else Unavailable
            message = f"{kind.__name__}: no progress for {self._timeout:g} s; {failure}"
            raise kind(message) from _origin(failure)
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
        self.owner: tuple[str, str] = credentials.access_key, ",".join(self._endpoints)
        self.credentials = Credentials(self.owner[0], _secrets.Secret.of(*self.owner, credentials.secret_key))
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

    def parsed(self, request: Request, parse: Callable[[bytes], _T]) -> _T:
        """Returns what `parse` makes of the body. If it fails, the attempt has failed."""
        return self.consume(request, lambda response: _parse_body(response, parse))

    def consume(self, request: Request, read: Callable[[HTTPResponse], _T]) -> _T:
        """Returns what `read` makes of the response. It starts again with each attempt."""
        backoff = Backoff(self.timeout)
        while True:
            try:
                with self.attempt(request) as response:
                    return read(response)
            except Transient as failure:
                backoff.wait(failure)

    def call_at_most_once(self, request: Request, parse: Callable[[bytes], _T]) -> _T:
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
                    return _parse_body(response, parse)
            except Transient as failure:
                if sent and not isinstance(failure.__cause__, _SlowDown | ConnectionRefusedError):
                    raise OutcomeUnknown(
                        f"OutcomeUnknown: check whether {request.path} took effect; {failure}"
                    ) from _origin(failure)
                backoff.wait(failure)

    @contextmanager
    def attempt(self, request: Request) -> Iterator[HTTPResponse]:
        """Sends a request once. A network failure, also within the block, raises `Transient`."""
        if self._pool.pid != os.getpid():
            self.reconnect()
        if not self.credentials.secret_key:
            self._find_secret()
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
            raise Transient(f"{request.method} {pool.endpoint}{quote(request.path)}: {e!r}") from e
        finally:
            if reusable and len(pool.idle) < _IDLE_CONNECTIONS_MAX:
                pool.idle.append(connection)
            else:
                connection.close()

    def _find_secret(self) -> None:
        self.credentials = Credentials(self.owner[0], _secrets.find(*self.owner))
        if not self.credentials.secret_key:
            raise error_for(
                "MissingSecretKey",
                f"this client was unpickled, and a pickle has no secret key: set AWS_ACCESS_KEY_ID to "
                f"{self.owner[0]} and AWS_SECRET_ACCESS_KEY, or first create a Client with that key and "
                f"the endpoints {self.owner[1]} in this process",
            )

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
    if bucket and not isinstance(bucket, str):
        raise TypeError(f"a bucket must be a string, not {type(bucket).__name__}")
    if not bucket or "/" in bucket:
        raise ValueError(f"invalid bucket {bucket!r}: expected a name, not a URL or a path")
    return "/" + bucket


def object_path(bucket: str, key: str) -> str:
    return f"{bucket_path(bucket)}/{valid_key(key)}"


def valid_key(key: str) -> str:
    if key and not isinstance(key, str):
        raise TypeError(f"a key must be a string, not {type(key).__name__}")
    if not key or "\0" in key:
        raise ValueError(f"invalid key {key!r}: it must not be empty or contain NUL")
    return key


def xml_document(body: bytes, root: str) -> ElementTree.Element:
    """Parses the body of a success, which in S3 can also be an error that occurred after the status."""
    document = ElementTree.fromstring(body)
    found = document.tag.rpartition("}")[2]
    if found == "Error":
        raise _failure(document.findtext("{*}Code", "InternalError"), document.findtext("{*}Message", ""))
    if found != root:
        raise ValueError(f"expected the element {root}, not {found[:100]!r}")
    return document


def _parse_body(response: HTTPResponse, parse: Callable[[bytes], _T]) -> _T:
    body = _read_all(response)
    try:
        return parse(body)
    except SandstoreError:
        raise
    except _PARSE_ERRORS as e:
        raise Malformed(f"the response {body[:40]!r} is not a gateway's: {str(e)[:200]}") from e


def _origin(failure: BaseException) -> BaseException:
    """Skips the exceptions that only this package knows."""
    while isinstance(failure, Transient | Malformed) and failure.__cause__:
        failure = failure.__cause__
    return failure


def _read_all(response: HTTPResponse) -> bytes:
    if response.length is None and not response.chunked:  # http.client accepts headers that break off.
        raise HTTPException("the response has no length, so it may be truncated")
    if response.length is None or response.length <= _READ_BYTES_MAX:
        return response.read()
    body = BytesIO()  # Unlike joining the pieces, getvalue makes no second copy.
    while piece := response.read(1 << 20):
        body.write(piece)
    if response.length:
        raise IncompleteRead(b"", response.length)
    return body.getvalue()


def _normalize(endpoint: str) -> str:
    if not isinstance(endpoint, str):
        raise TypeError(f"an endpoint must be a string, not {type(endpoint).__name__}")
    with suppress(ValueError):  # Its message may repeat a password.
        url = urlsplit(endpoint.strip())
        extra = url.path.strip("/") or url.query or url.port == 0 or re.search(r"[\0- \x7f@]", url.netloc)
        if url.scheme in ("http", "https") and (url.hostname or "").encode("idna") and not extra:
            return f"{url.scheme}://{url.netloc}"
    shown = endpoint.rpartition("@")[2]
    raise ValueError(f"invalid endpoint {shown!r}: expected http://HOST:PORT or https://HOST:PORT")


def _tls(ca_bundle: str | None) -> ssl.SSLContext:
    try:
        return ssl.create_default_context(cafile=ca_bundle)
    except OSError as e:
        raise ValueError(f"cannot load the CA bundle {ca_bundle!r}: {e}") from e


def _rejection(response: HTTPResponse) -> Exception:
    code, message = f"HTTP{response.status}", response.reason
    with suppress(*_PARSE_ERRORS):
        document = ElementTree.fromstring(response.read(_ERROR_BYTES_MAX))
        code, message = document.findtext("{*}Code", code), document.findtext("{*}Message", message)
    return _failure(code, message, response.status in (500, 502, 503, 504))


def _failure(code: str, message: str, transient: bool = False) -> Exception:
    if transient or code in ("InternalError", "OperationAborted", "RequestTimeout", "SlowDown"):
        return (_SlowDown if code == "SlowDown" else Transient)(f"{code}: {message}")
    return error_for(code, message)
