"""Times opening a billion windows of tokens, shuffling them and resuming in the middle of an epoch."""

import sys
from collections.abc import Iterator
from itertools import islice
from types import SimpleNamespace
from typing import Any

import sandstore

from .options import BUCKET, Options
from .processes import measure_in_new_process
from .result import Result

_WINDOWS = 1_000_000_000
_LENGTH = 2048
_BATCH_SIZE = 64
_PREFETCH_BYTES = 8 << 20  # With the default, the peak would depend on how far the read-ahead has got.


def run(options: Options) -> Result:
    prefix = f"open-tokens-{options.shards}/"
    _create(prefix, options.shards)
    result = Result(f"{_WINDOWS} windows of {_LENGTH} tokens in {options.shards} files")
    for order in "streaming", "shuffled":
        opens = [measure_in_new_process(_resume, prefix, order) for _ in range(1 + options.rounds)]
        seconds, peak_bytes = zip(*opens[1:], strict=True)
        result.add(f"{order}: first minibatch", "s", list(seconds))
        result.add(f"{order}: peak resident memory", "MB", [max(peak_bytes) / 1e6])
    return result


def _create(prefix: str, files: int) -> None:
    """The files are copies of one, which share its blocks. A stride of 1 keeps that one small."""
    import s3fs  # Not in the measured processes.

    client = sandstore.Client()
    client.create_bucket(BUCKET)
    first, *others = (f"{prefix}{number:06}.bin" for number in range(files))
    if len(list(client.keys(BUCKET, prefix))) < files:
        client.put(BUCKET, first, bytes(2 * (-(-_WINDOWS // files) + _LENGTH - 1)))
        store = s3fs.S3FileSystem(**client.storage_options())
        for other in others:
            store.cp_file(f"{BUCKET}/{first}", f"{BUCKET}/{other}")


def _resume(prefix: str, order: str) -> None:
    """Lists and opens the files, and reads the first minibatch."""
    sys.modules["torch"] = None  # type: ignore[assignment]  # Its import is not what is measured.
    client = sandstore.Client()
    keys = client.keys(BUCKET, prefix)
    dataset = sandstore.TokenDataset(client, BUCKET, keys, _LENGTH, dtype="uint16", stride=1)
    steps = len(dataset) // _BATCH_SIZE // 2
    if order == "streaming":
        stream = sandstore.StreamingDataset(dataset, _BATCH_SIZE, prefetch_bytes=_PREFETCH_BYTES)
        loader = sandstore.ResumableLoader(_Loader(stream))
        loader.load_state_dict({**loader.state_dict(), "legs": [[1, 1, _BATCH_SIZE, steps]]})
        batch = next(iter(loader))
    else:
        sampler = sandstore.ResumableSampler(dataset, _BATCH_SIZE)
        sampler.seek(steps)
        batch = dataset.__getitems__(next(iter(sampler)))
    if len(batch) != _BATCH_SIZE:
        raise ValueError(f"the minibatch has {len(batch)} windows, expected {_BATCH_SIZE}")


class _Loader(SimpleNamespace):
    """Stands for a DataLoader without workers."""

    def __init__(self, stream: sandstore.StreamingDataset) -> None:
        super().__init__(dataset=stream, batch_size=_BATCH_SIZE, drop_last=False, num_workers=0)

    def __iter__(self) -> Iterator[list[Any]]:
        samples = iter(self.dataset)
        return iter(lambda: list(islice(samples, _BATCH_SIZE)), [])
