"""A dataset for PyTorch's DataLoader. It does not need to import PyTorch."""

from collections.abc import Callable, Iterable, Sequence
from typing import Any

from ._client import Client, Item
from ._sampler import ResumableSampler as ResumableSampler  # Samplers pickled by 0.3.0 name this module.


class BatchDataset:
    """A map-style dataset from which a DataLoader fetches each minibatch with one request.

    Args:
        samples: Each is a key, an `Item`, or a dict of them, such as an image and its label.
            Every rank must pass them in the same order.
        transform: Called with a sample's description and its bytes, or its dict of bytes.
    """

    def __init__(
        self,
        client: Client,
        bucket: str,
        samples: Iterable[str | Item | dict[str, str | Item]],
        transform: Callable[[Any, Any], Any] | None = None,
    ) -> None:
        if isinstance(samples, str | set | frozenset):
            raise TypeError("samples must be an ordered collection, such as client.keys(bucket, prefix)")
        self.client = client
        self.bucket = bucket
        self.samples = list(samples)
        self.transform = transform

    @classmethod
    def from_shards(
        cls,
        client: Client,
        bucket: str,
        shards: Iterable[str],
        transform: Callable[[Any, Any], Any] | None = None,
    ) -> "BatchDataset":
        """Groups members as WebDataset does: ``7.jpg`` and ``7.cls`` become ``{"jpg": ..., "cls": ...}``."""
        samples: dict[tuple[str, str, str], dict[str, str | Item]] = {}
        for shard in shards:
            for member in client.members(bucket, shard):
                directory, _, name = member.name.rpartition("/")
                stem, _, extension = name.partition(".")
                if stem and extension:
                    samples.setdefault((shard, directory, stem), {})[extension] = Item(shard, member.name)
        return cls(client, bucket, samples.values(), transform)

    def __len__(self) -> int:
        return len(self.samples)

    def __getitem__(self, index: int) -> Any:
        return self.__getitems__([index])[0]

    def __getitems__(self, indices: Sequence[int]) -> list[Any]:
        samples = [self.samples[index] for index in indices]
        items: list[str | Item] = []
        for sample in samples:
            items += sample.values() if isinstance(sample, dict) else [sample]
        fetched = iter(self.client.get_batch(self.bucket, items))
        batch = []
        for sample in samples:
            data = {name: next(fetched) for name in sample} if isinstance(sample, dict) else next(fetched)
            batch.append(data if self.transform is None else self.transform(sample, data))
        return batch
