"""Batches, and the few S3 operations that datasets and checkpoints need."""

import io
import json
import os
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from datetime import timedelta
from numbers import Real
from typing import Any, NamedTuple, TypeVar

from . import _batch_reads, _contexts, _pages, _tar
from ._batch_reads import Item as Item  # Items pickled by 0.3.0 name this module.
from ._batch_reads import PinnedRange
from ._errors import SandstoreError
from ._failures import Failures, is_general
from ._pins import Listed, Pin
from ._secrets import Secret
from ._signing import Credentials
from ._streams import ObjectReader, ObjectWriter
from ._transport import Request, Transport, bucket_path, object_path, valid_key
from ._workspaces import Quotas, Snapshots, Workspaces

# The gateway's limits for one request.
_WRITE_OBJECTS = 1024
_WRITE_BYTES = 4 << 20

_TIMEOUT_MAX = 10**9

_ENDPOINT_VARIABLES = "SANDSTORE_ENDPOINTS", "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"

_T = TypeVar("_T")
_Objects = Mapping[str, bytes] | Iterable[tuple[str, bytes]]


class Member(NamedTuple):
    """A regular file in a tar shard, and the position of its data."""

    name: str
    offset: int
    size: int


class Client:
    """A client of one or more gateways. It can be shared by threads, inherited by fork and pickled.

    A pickle has no secret key, except on its way to a process of `multiprocessing`. The process that loads it
    takes the secret from an earlier client with the same key and endpoints, the environment or a context.

    Args:
        endpoints: URLs, as a list or separated by commas. Default: ``SANDSTORE_ENDPOINTS``,
            ``AWS_ENDPOINT_URL_S3`` or ``AWS_ENDPOINT_URL``.
        access_key: Default: ``AWS_ACCESS_KEY_ID``.
        secret_key: Default: ``AWS_SECRET_ACCESS_KEY``.
        ca_bundle: A PEM file of trusted CAs. Default: ``AWS_CA_BUNDLE``, or else the system's.
        timeout: Retries stop after this many seconds without progress. One gateway gets a third of it.
        context: A cluster of ``sandstore context list``, whose settings then replace the variables.
            Without it, and if nothing else gives an endpoint, ``SANDSTORE_CONTEXT`` or the current
            context supplies what the arguments and variables omit.
    """

    def __init__(
        self,
        endpoints: str | Sequence[str] | None = None,
        *,
        access_key: str | None = None,
        secret_key: str | None = None,
        ca_bundle: str | os.PathLike[str] | None = None,
        timeout: float = 60,
        context: str | None = None,
    ) -> None:
        if not isinstance(timeout, Real):
            raise TypeError(f"timeout must be a number of seconds, not {type(timeout).__name__}")
        if not 0 < timeout <= _TIMEOUT_MAX:
            raise ValueError(f"timeout must be positive and at most {_TIMEOUT_MAX} s, not {timeout}")
        for name, value in [("access_key", access_key), ("secret_key", secret_key), ("context", context)]:
            if value and not isinstance(value, str):
                raise TypeError(f"{name} must be a string, not {type(value).__name__}")
            if value and not value.isprintable():
                raise ValueError(f"{name} must not contain a line break or another control character")
        if not context:
            endpoints = endpoints or _variable(*_ENDPOINT_VARIABLES)
            access_key = access_key or _variable("AWS_ACCESS_KEY_ID")
            secret_key = secret_key or _variable("AWS_SECRET_ACCESS_KEY")
            ca_bundle = ca_bundle or os.environ.get("AWS_CA_BUNDLE")
        if (context or not endpoints) and (found := _contexts.find(context)):
            endpoints = endpoints or found.endpoints
            if not endpoints:
                raise ValueError(
                    f"context {found.name!r} has no S3 endpoint: pass endpoints, or see --s3-endpoint in "
                    "'sandstore context add --help'"
                )
            if not access_key and not secret_key:  # The halves of a key must come from one place.
                access_key, secret_key = found.access_key, found.secret_key
            ca_bundle = ca_bundle or found.ca_bundle
        if not endpoints:
            raise ValueError(f"pass endpoints or context, or set {' or '.join(_ENDPOINT_VARIABLES)}")
        self._transport: Transport = Transport(
            endpoints.strip(", ").split(",") if isinstance(endpoints, str) else endpoints,
            Credentials(
                access_key or _setting("access_key", "AWS_ACCESS_KEY_ID"),
                secret_key or _setting("secret_key", "AWS_SECRET_ACCESS_KEY"),
            ),
            os.fspath(ca_bundle or "") or None,
            timeout,
        )
        self.snapshots = Snapshots(self._transport)
        self.workspaces: Workspaces = Workspaces(self._transport)
        self.quotas = Quotas(self._transport)
        self._pins: dict[tuple[str, str], Listed] = {}

    def __setstate__(self, state: dict[str, Any]) -> None:
        self.__dict__.update({"_pins": {}, **state})  # Release 0.4.0 has no pins.

    def pin(self, directory: str, name: str, *, ttl: timedelta = timedelta(days=14)) -> Pin:
        """Gives all ranks and all runs of a job the same files, while others change the directory.

        The first call with a name takes a snapshot, and later ones find it. If the caller cannot take one, it
        warns and lists the current files, and this client's batch reads fail for one that changes.

        Args:
            directory: ``BUCKET`` or ``BUCKET/PREFIX``.
            name: Identifies the job.
            ttl: The snapshot expires this long after the last process that called this has exited.
        """
        return Pin(self._transport, self._pins, directory, name, ttl)

    def get_batch(self, bucket: str, items: Iterable[str | Item]) -> list[bytes]:
        """Returns the data of all items in order, or raises the error of the first that fails."""
        batch = []
        for result in self.iter_batch(bucket, items):
            if isinstance(result, SandstoreError):
                raise result
            batch.append(result)
        return batch

    def iter_batch(self, bucket: str, items: Iterable[str | Item]) -> Iterator[bytes | SandstoreError]:
        """Yields each item's data or error in order, and holds one item's data at a time.

        If a gateway fails, the next one is asked for the remaining items.
        """
        if isinstance(items, str | Item):
            raise TypeError("items must be a list of keys or Items, not a single one")
        yield from self._read(bucket, items)

    def _read(self, bucket: str, items: Iterable[str | Item | PinnedRange]) -> Iterator[Any]:
        reads = (self._prepare(bucket, item) for item in items)
        limits = _batch_reads.ITEMS_MAX, _batch_reads.JSON_BYTES_MAX
        for group in _groups(reads, *limits, lambda read: len(read.json) + 1):
            yield from _batch_reads.fetch(self._transport, bucket, group)

    def _prepare(self, bucket: str, item: str | Item | PinnedRange) -> _batch_reads.Read:
        if not isinstance(item, str) and not (
            isinstance(item, Item | PinnedRange) and isinstance(item.key, str)
        ):
            raise TypeError(
                f"an item must be a string or an Item with a string as its key, not {item!r:.100}"
            )
        read = _batch_reads.prepare(item)
        if self._pins and read.json and not read.pinned:
            bucket, key = (bucket, item) if isinstance(item, str) else (item.bucket or bucket, item.key)
            if (listed := self._pin_of(bucket, key)) and listed.etags:
                return _batch_reads.Read(f'{read.json[:-1]},"etag":{json.dumps(listed.etags[key])}}}')
        return read

    def _pin_of(self, bucket: str, key: str) -> Listed | None:
        for each in list(self._pins.values()):
            if each.bucket == bucket and (
                key.startswith(each.prefix) if each.etags is None else key in each.etags
            ):
                return each
        return None

    def put_batch(self, bucket: str, objects: _Objects) -> None:
        """Stores up to 1,024 objects of 4 MiB in total atomically: all appear at once, or none does."""
        batch = list(_pairs(objects))
        size = sum(len(data) for _, data in batch)
        if len(batch) > _WRITE_OBJECTS or size > _WRITE_BYTES:
            raise ValueError(
                f"the batch has {len(batch)} objects and {size} bytes, but the limits are "
                f"{_WRITE_OBJECTS} and {_WRITE_BYTES}: use put_many"
            )
        self._transport.call(Request("PUT", "/v1/ml/batch" + bucket_path(bucket), _tar.pack(batch)))

    def put_many(self, bucket: str, objects: _Objects) -> None:
        """Stores any number of objects of any size, in successive batches.

        A rejected object does not stop the others. The error at the end names each one.
        """
        with Failures("store") as failures:
            pairs = _pairs(objects, failures.of)
            for group in _groups(pairs, _WRITE_OBJECTS, _WRITE_BYTES, lambda pair: len(pair[1])):
                self._put_group(bucket, list(dict(group).items()), failures)

    def _put_group(self, bucket: str, group: list[tuple[str, bytes]], failures: Failures) -> None:
        if len(group) == 1:
            with failures.of(group[0][0]):
                self.put(bucket, *group[0])
            return
        try:
            self.put_batch(bucket, group)
        except SandstoreError as e:  # One object is rejected, or long keys exceed the limit on metadata.
            if is_general(e) or e.code == "NoSuchBucket":
                failures.by_path[group[0][0]] = e
                raise
            self._put_group(bucket, group[: len(group) // 2], failures)
            self._put_group(bucket, group[len(group) // 2 :], failures)

    def members(self, bucket: str, shard: str) -> list[Member]:
        """Lists the regular files in an uncompressed tar object, sorted by name."""
        return self._transport.parsed(
            Request("GET", "/v1/ml/members" + object_path(bucket, shard)),
            lambda body: [Member(each["name"], each["offset"], each["size"]) for each in json.loads(body)],
        )

    def create_bucket(self, bucket: str) -> None:
        """Creates a bucket, unless it exists."""
        try:
            self._transport.call(Request("GET", bucket_path(bucket), query={"location": ""}))
        except FileNotFoundError:  # Creating it again would reset its ACL.
            self._transport.call(Request("PUT", bucket_path(bucket)))

    def get(self, bucket: str, key: str) -> bytes:
        return self.get_with_etag(bucket, key)[0]

    def get_with_etag(self, bucket: str, key: str) -> tuple[bytes, str]:
        return self._transport.call(Request("GET", object_path(bucket, key)))

    def put(
        self, bucket: str, key: str, data: bytes, *, if_match: str | None = None, if_absent: bool = False
    ) -> str:
        """Stores an object and returns its ETag.

        A conditional write that is retried after a lost response can fail on its own first attempt.
        """
        headers = {} if if_match is None else {"if-match": if_match}
        if if_absent:
            headers["if-none-match"] = "*"
        return self._transport.call(Request("PUT", object_path(bucket, key), _bytes(data), headers=headers))[
            1
        ]

    def reader(self, bucket: str, key: str) -> io.RawIOBase:
        """Opens an object as a seekable file. If it is replaced, a read raises `PreconditionFailed`."""
        return ObjectReader(self._transport, object_path(bucket, key))

    @contextmanager
    def writer(self, bucket: str, key: str) -> Iterator[io.RawIOBase]:
        """Streams an object, which appears when the ``with`` block ends without an exception."""
        with ObjectWriter(self._transport, object_path(bucket, key)) as file:
            yield file

    def delete(self, bucket: str, key: str) -> None:
        """Deletes an object if it exists."""
        self._transport.call(Request("DELETE", object_path(bucket, key)))

    def keys(self, bucket: str, prefix: str = "") -> Iterator[str]:
        """Yields the keys with a prefix in sorted order."""
        for each in _pages.objects(self._transport, bucket_path(bucket), prefix):
            yield each.key

    def storage_options(self) -> dict[str, Any]:
        """Returns the options with which s3fs reaches a gateway that is healthy now.

        The secret is a string that hides in `repr` and is pickled like that of a client.
        """
        transport = self._transport
        return {
            "endpoint_url": transport.healthy_endpoint(),
            "key": transport.credentials.access_key,
            "secret": Secret.of(*transport.owner, transport.credentials.secret_key),
            "client_kwargs": {"region_name": "us-east-1", "verify": transport.ca_bundle},
        }

    def close(self) -> None:
        """Closes the idle connections. The client stays usable."""
        self._transport.reconnect()


def _variable(*names: str) -> str:
    """Returns the value of the first that is set, or an empty string."""
    return next(filter(None, (os.environ.get(name, "").strip() for name in names)), "")


def _setting(argument: str, variable: str) -> str:
    if value := _variable(variable):
        return value
    raise ValueError(f"pass {argument}, or set {variable}")


def _bytes(data: bytes) -> bytes:
    """Also accepts arrays, whose length is not their size in bytes."""
    if isinstance(data, bytes):
        return data
    try:
        return memoryview(data).tobytes()
    except TypeError as e:
        raise TypeError(f"an object's data must be bytes or an array, not {type(data).__name__}") from e


def _pairs(
    objects: _Objects, guard: Callable[[str], AbstractContextManager[object]] = nullcontext
) -> Iterator[tuple[str, bytes]]:
    for key, data in objects.items() if isinstance(objects, Mapping) else objects:
        with guard(key):
            yield valid_key(key), _bytes(data)


def _groups(
    values: Iterable[_T], count_max: int, size_max: int, size: Callable[[_T], int]
) -> Iterator[list[_T]]:
    """Splits values into consecutive groups. One that exceeds the size forms a group alone."""
    group: list[_T] = []
    total = 0
    for value in values:
        if group and (len(group) == count_max or total + size(value) > size_max):
            yield group
            group, total = [], 0
        group.append(value)
        total += size(value)
    if group:
        yield group
