"""Fingerprints of datasets, which ranks compare and loader states record. It does not import PyTorch."""

import json
import os
import sys
from collections.abc import Iterable, Mapping, Sequence
from hashlib import sha256
from itertools import count, filterfalse, islice
from typing import Any, NamedTuple

from ._batch_reads import Item, LocatedItem
from ._client import Client
from ._errors import DatasetChanged
from ._etags import current_etags
from ._frameworks import worker
from ._pins import portable_etag

# For each kind of loader, the slots of the store that this process has matched, with its dataset or size.
_compared: dict[str, dict[int, object]] = {}


class Identity(NamedTuple):
    """Which samples a dataset has, and in which order. Checkpoints store it, so its computation is fixed.

    Attributes:
        location: ``BUCKET/PREFIX``, for messages. A copy elsewhere can have the same fingerprint.
        contents: A digest of the ETags that the fingerprint does not cover, or empty if there are none.
    """

    fingerprint: str
    location: str
    contents: str = ""


def identify(dataset: Any) -> Identity:
    """Returns the identity of any map-style dataset. That of another library's is only its length."""
    kinds = {kind.__name__ for kind in type(dataset).__mro__ if kind.__module__ == "torch.utils.data.dataset"}
    if hasattr(type(dataset), "_identity"):
        own: Identity = dataset._identity()
    elif "Subset" in kinds:
        inner = identify(dataset.dataset)
        own = inner._replace(fingerprint=_digest([inner.fingerprint], map(str, map(int, dataset.indices))))
    elif "ConcatDataset" in kinds:
        own = of_parts("concat", dataset.datasets)
    else:
        own = Identity("", "")
    length = len(dataset) if hasattr(dataset, "__len__") else None
    return own._replace(fingerprint=_digest([own.fingerprint, str(length)]))


def of_samples(client: Client, bucket: str, samples: Iterable[Any]) -> Identity:
    """Identifies keys, `Item`s and dicts of them: by name, and by the ETags of their files."""
    place = _Place(client, bucket)

    def describe(sample: Any) -> str:
        if isinstance(sample, str):
            return place.describe(sample)
        if isinstance(sample, Item):
            etag, offset, _ = (isinstance(sample, LocatedItem) and sample.location) or ("", 0, 0)
            name = place.describe(sample.key, etag, sample.bucket)
            return f"{name}\0{sample.member}\0{offset}\0{sample.start}\0{sample.length}"
        if isinstance(sample, dict):
            return "\0".join(sorted(f"{field}\0{describe(each)}" for field, each in sample.items()))
        if isinstance(sample, tuple | list):
            return "\0".join(map(describe, sample))
        if isinstance(sample, int):
            return str(sample)
        return ""  # A subclass gives it a meaning. Its repr may differ between processes.

    return Identity(_digest(map(describe, samples)), place.location(), place.contents())


def of_objects(client: Client, bucket: str, layout: str, objects: Iterable[tuple[str, str]]) -> Identity:
    """Identifies files that hold many samples, given in order as pairs of a key and an ETag.

    Args:
        layout: The format, with every argument that changes which bytes a sample has.
    """
    place = _Place(client, bucket)
    return Identity(_digest([layout], (place.describe(*each) for each in objects)), place.location())


def of_parts(layout: str, datasets: Sequence[Any]) -> Identity:
    """Identifies a combination. The layout has every argument that changes the order, such as weights."""
    parts = list(map(identify, datasets))
    locations = list(dict.fromkeys(part.location for part in parts if part.location))
    contents = _digest(part.contents for part in parts) if any(part.contents for part in parts) else ""
    fingerprint = _digest([layout], (part.fingerprint for part in parts))
    return Identity(fingerprint, ", ".join(locations[:3]), contents)


def compare_across_ranks(order: Mapping[str, Any], world_size: int) -> None:
    """Raises `DatasetChanged` if another rank divides other samples with the same arguments.

    The first rank leaves its fingerprint in the process group's key-value store, and the others compare
    theirs. No rank waits for another, so any subset of them may call this, any number of times. Loaders
    correspond, in the order of their first calls, if they have the same seed and one's directory contains
    the other's. It does nothing in a DataLoader's worker, or without a process group.

    Args:
        order: The arguments that define the order of samples, with "size" and optionally "data".
        world_size: The number of ranks that divide the samples.
    """
    dist = sys.modules.get("torch.distributed")
    if world_size < 2 or worker() or not (dist and dist.is_available() and dist.is_initialized()):
        return
    data, size = order.get("data"), int(order["size"])
    location, arguments = data.location if data else "", [order.get(name) for name in ("seed", "shuffle")]
    attempt = os.environ.get("TORCHELASTIC_RESTART_COUNT")  # torchrun's store outlives a restart.
    kind = "sandstore/" + _digest([repr((attempt, world_size, bool(data), bool(location), arguments))])
    compared = _compared.setdefault(kind, {})
    if any(each is data if data else each == size for each in compared.values()):
        return
    own = f"{size} samples" + (f" (fingerprint {data.fingerprint}{data.contents})" if data else "")
    directory = location.partition(", ")[0]
    store, record = dist.distributed_c10d._get_default_store(), json.dumps([dist.get_rank(), directory, own])
    for slot in filterfalse(compared.__contains__, count()):
        rank, place, other = json.loads(store.compare_set(f"{kind}/{slot}", "", record))
        if place.startswith(directory) or directory.startswith(place):  # A new file can widen it.
            break
    if other != own:
        raise DatasetChanged(
            f"DatasetChanged: the ranks disagree on the dataset {location}".rstrip()
            + f": rank {dist.get_rank()} has {own}, but rank {rank} has {other}; list its files with "
            "Client.pin, or pass rank=0 and world_size=1 if each rank has a dataset of its own"
        )
    compared[slot] = data or size


class _Place:
    """Describes objects, and finds the directory that contains them all."""

    def __init__(self, client: Client, bucket: str) -> None:
        self._client = client if isinstance(client, Client) else None
        self._unversioned: dict[str, set[str]] = {}
        self._bucket = bucket
        self._directory: str | None = None

    def describe(self, key: str, etag: str = "", bucket: str | None = None) -> str:
        version = portable_etag(etag)
        if self._client and self._client._pins and (pin := self._client._pin_of(bucket or self._bucket, key)):
            key, version = pin.origin + key[len(pin.prefix) :], version or pin.version
        if not version:
            self._unversioned.setdefault(bucket or self._bucket, set()).add(key)
        if self._directory is None or not key.startswith(self._directory):
            common = key if self._directory is None else os.path.commonprefix([key, self._directory])
            self._directory = common[: common.rfind("/") + 1]
        return key + "\0" + version

    def contents(self) -> str:
        """Returns a digest of the current ETags of the objects that were described without one."""
        if not self._client or not self._unversioned:
            return ""
        transport = self._client._transport
        return _digest(
            f"{key}\0{portable_etag(etag)}"
            for bucket in sorted(self._unversioned, key=lambda each: (each != self._bucket, each))
            for key, etag in current_etags(transport, bucket, sorted(self._unversioned[bucket]))
        )

    def location(self) -> str:
        return f"{self._bucket}/{self._directory or ''}"


def _digest(*sections: Iterable[str]) -> str:
    digest = sha256()
    for texts in map(iter, sections):
        while group := list(islice(texts, 4096)):
            digest.update(("\0\n".join(group) + "\0\n").encode("utf-8", "surrogatepass"))
    return digest.hexdigest()[:32]
