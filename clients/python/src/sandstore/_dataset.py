"""Datasets for PyTorch's DataLoader. They do not need to import PyTorch."""

import copy
import operator
import warnings
from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, MutableSequence, Sequence
from contextvars import ContextVar
from functools import partial
from itertools import accumulate
from typing import Any, NamedTuple

from ._batch_reads import Item, PinnedRange
from ._client import Client
from ._errors import SandstoreError, invalid
from ._identity import Identity, of_objects, of_parts, of_samples
from ._sampler import ResumableSampler as ResumableSampler  # Samplers pickled by 0.3.0 name this module.
from ._segments import Segment, concatenate
from ._selection import SHARDS, data_files, is_folder, side_files
from ._shards import ShardSamples, position
from ._signatures import LFS, LFS_POINTER

_Pair = tuple[Any, Any]

# Stands for a sample that `decode` must read itself.
_NOT_FETCHED: _Pair = (None, None)


class _Decoding(NamedTuple):
    dataset: object
    at: int
    pair: _Pair


# The fetched sample for which a subclass's `__getitem__` is running in this thread.
_decoding: ContextVar[_Decoding | None] = ContextVar("decoding", default=None)


class _Requests:
    """Collects the reads of several datasets, and sends one request per client."""

    def __init__(self) -> None:
        self._batches: dict[Client, tuple[str, list[str | Item | PinnedRange], list[Any]]] = {}

    def add(
        self, client: Client, bucket: str, items: Sequence[str | Item | PinnedRange]
    ) -> Callable[[], list[Any]]:
        """Returns a function that gives each item's data or error after `send`."""
        default, queued, results = self._batches.setdefault(client, (bucket, [], []))
        span = slice(len(queued), len(queued) + len(items))
        queued += items if bucket == default else [_in_bucket(bucket, item) for item in items]
        return lambda: results[span]

    def send(self) -> None:
        for client, (bucket, items, results) in self._batches.items():
            results += client._read(bucket, items)


def _in_bucket(bucket: str, item: str | Item | PinnedRange) -> Item | PinnedRange:
    return Item(item, bucket=bucket) if isinstance(item, str) else item._replace(bucket=item.bucket or bucket)


class _Dataset:
    """Fetches a minibatch with one request, and passes each sample through a subclass's overrides."""

    def __len__(self) -> int:
        raise NotImplementedError

    def _stored_length(self) -> int:
        """Returns the length that the dataset has without a subclass's `__len__`."""
        raise NotImplementedError

    def _plan_stored(self, indices: list[int], requests: _Requests, defer: bool) -> Callable[[], list[_Pair]]:
        """Adds the reads of samples, and returns a function that gives them after they were sent.

        With `defer`, a sample that fails is `_NOT_FETCHED`, so that a subclass can handle its error.
        """
        raise NotImplementedError

    def _transform_pair(self, index: int, pair: _Pair) -> Any:
        raise NotImplementedError

    def __add__(self, other: Any) -> "ConcatDataset":
        return ConcatDataset([self, other])

    def __getitem__(self, index: int) -> Any:
        if self._overrides() == (False, True):
            return self.__getitems__([index])[0]
        return self._load_plain([index])[0]

    def __getitems__(self, indices: Sequence[int]) -> list[Any]:
        if self._overrides() != (True, False):
            return self._load_plain(indices)
        current = _decoding.get()
        if current and current.dataset is self:
            raise TypeError(
                f"{type(self).__name__}.__getitem__ must call super().__getitem__, not __getitems__"
            )
        return list(map(self._decode_pair, indices, self._fetch_pairs(indices)))

    def fetch(self, indices: Sequence[int]) -> list[tuple[Any, Any]]:
        """Returns each sample's description and data for `decode`, with one request. Thread-safe.

        A pair is ``(None, None)`` if `decode` must read the sample: that of another kind of dataset,
        of a subclass with its own length, or one whose error a subclass may handle.
        """
        return self._fetch_pairs(indices)

    def decode(self, index: int, sample: Any, data: Any) -> Any:
        """Returns ``dataset[index]`` from a pair that `fetch` returned."""
        return self._decode_pair(index, (sample, data))

    # Subclasses may use the names `fetch` and `decode` for methods of their own.

    def _fetch_pairs(self, indices: Sequence[int]) -> list[_Pair]:
        requests = _Requests()
        result = self._plan_reads(indices, requests, False)
        requests.send()
        return result()

    def _decode_pair(self, index: int, pair: _Pair) -> Any:
        if pair[0] is not None and not any(self._overrides()):
            return self._transform_pair(index, pair)
        token = _decoding.set(_Decoding(self, index, pair))
        try:
            self._before_override(index, pair)
            return self[index]
        finally:
            _decoding.reset(token)

    def _before_override(self, index: int, pair: _Pair) -> None:
        """Lets the dataset answer what a subclass is likely to ask about a fetched sample."""

    def _overrides(self) -> tuple[bool, bool]:
        """Returns whether a subclass overrides `__getitem__` and `__getitems__`."""
        own = type(self)
        return own.__getitem__ is not _Dataset.__getitem__, own.__getitems__ is not _Dataset.__getitems__

    def _plan_reads(
        self, indices: Sequence[int], requests: _Requests, defer: bool
    ) -> Callable[[], list[_Pair]]:
        length, overridden = self._stored_length(), any(self._overrides())
        if overridden and len(self) != length:  # Its indices have another meaning.
            return lambda: [_NOT_FETCHED] * len(indices)
        return self._plan_stored(_positions(indices, length), requests, defer or overridden)

    def _load_plain(self, indices: Sequence[int]) -> list[Any]:
        """Returns samples without applying a subclass's overrides."""
        current = _decoding.get()
        if current and current.dataset is self and current.pair[0] is not None and [*indices] == [current.at]:
            sample, data = current.pair
            pairs = [(sample, dict(data) if isinstance(data, dict) else data)]  # It may be asked twice.
        else:
            length, requests = self._stored_length(), _Requests()
            result = self._plan_stored(_positions(indices, length), requests, False)
            requests.send()
            pairs = result()
        return list(map(self._transform_pair, indices, pairs))


class BatchDataset(_Dataset):
    """A map-style dataset from which a DataLoader fetches each minibatch with one request.

    A subclass can override ``__getitem__``: ``super().__getitem__(index)`` then uses the data of that
    request. One that also overrides ``__getitems__`` must keep the two consistent itself.

    Args:
        samples: Each is a key, an `Item`, or a dict of them, such as an image and its label.
            Every rank must pass them in the same order. Folders and side files, such as README.md, are
            skipped in an iterator such as `Client.keys`. A sequence keeps its positions, so a side file in
            it raises `InvalidData`. An `Item` is always a sample.
        transform: Called with a sample's description and its bytes, or its dict of bytes.
    """

    def __init__(
        self,
        client: Client,
        bucket: str,
        samples: Iterable[str | Item | dict[str, str | Item]],
        transform: Callable[[Any, Any], Any] | None = None,
    ) -> None:
        _require_order("samples", samples)
        self.client = client
        self.bucket = bucket
        self.samples: MutableSequence[str | Item | dict[str, str | Item]] = _collect(bucket, samples)
        self.transform = transform

    @classmethod
    def from_shards(
        cls,
        client: Client,
        bucket: str,
        shards: Iterable[str],
        transform: Callable[[Any, Any], Any] | None = None,
    ) -> "BatchDataset":
        """Groups members as WebDataset does: ``7.jpg`` and ``7.cls`` become ``{"jpg": ..., "cls": ...}``.

        Samples are in the order of the shards and of their members. Reading from a shard that has
        changed since this call raises `PreconditionFailed`.
        """
        _require_order("shards", shards)
        keys = data_files(bucket, shards, SHARDS)
        return cls(client, bucket, ShardSamples(client, bucket, keys), transform)

    def __len__(self) -> int:
        return len(self.samples)

    def _stored_length(self) -> int:
        return len(self.samples)

    def _identity(self) -> Identity:
        if not all(hasattr(self, name) for name in ("client", "bucket", "samples")):
            return Identity("", "")  # A subclass that reads its samples itself.
        if isinstance(self.samples, ShardSamples) and self.samples.in_storage_order:
            return of_objects(self.client, self.bucket, "shards", self.samples.versions())
        return of_samples(self.client, self.bucket, self.samples)

    def _plan_stored(self, indices: list[int], requests: _Requests, defer: bool) -> Callable[[], list[_Pair]]:
        if isinstance(self.samples, ShardSamples) and self.samples.in_storage_order:
            ranges = list(self.samples.ranges(indices))
            results = requests.add(self.client, self.bucket, [pinned for _, pinned in ranges])
            return partial(_from_ranges, [positions for positions, _ in ranges], results, defer)
        samples = [self.samples[index] for index in indices]
        items: list[str | Item] = []
        for sample in samples:
            items += sample.values() if isinstance(sample, dict) else [sample]
        return partial(
            _from_items, self.bucket, samples, requests.add(self.client, self.bucket, items), defer
        )

    def _transform_pair(self, index: int, pair: _Pair) -> Any:
        return pair[1] if self.transform is None else self.transform(*pair)

    def _before_override(self, index: int, pair: _Pair) -> None:
        if isinstance(self.samples, ShardSamples) and pair[0] is not None:
            self.samples.remember(position(index, len(self.samples)), pair[0])


def _positions(indices: Sequence[int], length: int) -> list[int]:
    positions = list(map(operator.index, indices))
    if positions and not 0 <= min(positions) <= max(positions) < length:
        return [position(index, length) for index in positions]
    return positions


def _require_order(name: str, values: object) -> None:
    if isinstance(values, str | set | frozenset):
        raise TypeError(f"{name} must be an ordered collection, such as client.keys(bucket, prefix)")


def _collect(bucket: str, samples: Iterable[Any]) -> MutableSequence[Any]:
    if isinstance(samples, ShardSamples):
        return copy.copy(samples) if samples.in_storage_order else list(samples)
    collected = list(samples)
    skipped = side_files(
        bucket, [each for each in collected if isinstance(each, str) and not is_folder(each)]
    )
    if isinstance(samples, Iterator):
        return [
            each
            for each in collected
            if not isinstance(each, str) or not (is_folder(each) or each in skipped)
        ]
    if skipped:  # The caller may have a list of labels with the same positions.
        remedy = "remove it, pass iter(samples) to skip all such files, or pass Item(key) to use it"
        raise invalid(bucket, min(skipped), f"this is a side file, not a sample: {remedy}")
    if folder := next(filter(is_folder, collected), None):
        warnings.warn(f"the sample {folder!r} is a folder: remove the keys that end in '/'", stacklevel=3)
    return collected


def _failed(result: object, defer: bool) -> bool:
    if isinstance(result, SandstoreError) and not defer:
        raise result
    return isinstance(result, SandstoreError)


def _from_items(
    bucket: str, samples: list[Any], results: Callable[[], list[Any]], defer: bool
) -> list[_Pair]:
    fetched = iter(results())
    pairs = []
    for sample in samples:
        if isinstance(sample, dict):
            data = {name: next(fetched) for name in sample}
            failed = any(_failed(each, defer) for each in data.values())
        else:
            data = next(fetched)
            if isinstance(sample, str) and isinstance(data, bytes) and data.startswith(LFS_POINTER):
                data = invalid(bucket, sample, f"the file is {LFS.description}: {LFS.remedy}")
            failed = _failed(data, defer)
        pairs.append(_NOT_FETCHED if failed else (sample, data))
    return pairs


def _from_ranges(groups: list[list[int]], results: Callable[[], list[Any]], defer: bool) -> list[_Pair]:
    pairs = [_NOT_FETCHED] * sum(map(len, groups))
    for positions, result in zip(groups, results(), strict=True):
        if not _failed(result, defer):
            for at, pair in zip(positions, result, strict=True):
                pairs[at] = pair
    return pairs


class ConcatDataset(_Dataset):
    """Datasets in sequence, as ``a + b`` returns them. A minibatch takes one request per `Client`.

    The parts can be wrapped in PyTorch's ``Subset`` and ``ConcatDataset``. Any other map-style dataset
    is read one sample at a time.
    """

    def __init__(self, datasets: Iterable[Any]) -> None:
        self.datasets: list[Any] = []
        for each in datasets:  # A sum of many datasets must not nest deeply.
            self.datasets += each.datasets if type(each) is ConcatDataset else [each]
        self.cumulative_sizes = list(accumulate(map(len, self.datasets)))

    def __len__(self) -> int:
        return self._stored_length()

    def _stored_length(self) -> int:
        return self.cumulative_sizes[-1] if self.datasets else 0

    def _identity(self) -> Identity:
        return of_parts("concat", self.datasets)

    def _segments(self) -> list[Segment] | None:
        return concatenate(self.datasets)

    def _plan_stored(self, indices: list[int], requests: _Requests, defer: bool) -> Callable[[], list[_Pair]]:
        groups: dict[int, tuple[_Dataset, list[int], list[int]]] = {}
        for at, index in enumerate(indices):
            part, inner = _locate(self, index)
            if isinstance(part, _Dataset):
                _, positions, inners = groups.setdefault(id(part), (part, [], []))
                positions.append(at)
                inners.append(inner)
        plans = [(ats, part._plan_reads(inners, requests, defer)) for part, ats, inners in groups.values()]

        def result() -> list[_Pair]:
            pairs = [_NOT_FETCHED] * len(indices)
            for positions, plan in plans:
                for at, pair in zip(positions, plan(), strict=True):
                    pairs[at] = pair
            return pairs

        return result

    def _transform_pair(self, index: int, pair: _Pair) -> Any:
        part, inner = _locate(self, position(index, self._stored_length()))
        return part._decode_pair(inner, pair) if isinstance(part, _Dataset) else part[inner]


class View:
    """A part of a concatenation whose samples are those of another dataset, at computed indices."""

    dataset: Any

    def locate(self, index: int) -> int:
        raise NotImplementedError


def _locate(dataset: Any, index: int) -> tuple[Any, int]:
    """Returns the part of a concatenation that has a sample, and its index there."""
    kind = "ConcatDataset"
    while kind in ("ConcatDataset", "Subset"):
        if kind == "Subset":
            dataset, index = dataset.dataset, dataset.indices[index]
        else:
            sizes = dataset.cumulative_sizes
            index = position(index, sizes[-1])
            number = bisect_right(sizes, index)
            dataset, index = dataset.datasets[number], index - (sizes[number - 1] if number else 0)
        if isinstance(dataset, View):
            dataset, index = dataset.dataset, dataset.locate(index)
        # Not subclasses, which may override `__getitem__`.
        kind = type(dataset).__name__ if type(dataset).__module__ == "torch.utils.data.dataset" else ""
    return dataset, index
