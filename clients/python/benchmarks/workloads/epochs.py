"""Times whole epochs of a DataLoader over 110 kB samples that no page cache holds."""

import os
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

from torch.utils.data import DataLoader

import sandstore

from .options import BUCKET, Options
from .result import Result
from .shards import SAMPLE_BYTES, Shards
from .space import require_space

# One accelerator of MLPerf Storage's ResNet-50 workload: an H100 takes 400 samples in 224 ms.
_BATCH_SIZE = 400
_STEP_SECONDS = 0.224

_DROP_CACHES = Path("/proc/sys/vm/drop_caches")

# Makes the loader of an epoch.
_Loaders = Callable[[int], Any]


class _Epoch(NamedTuple):
    samples_per_second: float
    utilisation_percent: float


@dataclass
class _Files:
    directory: Path
    names: list[str]

    def __len__(self) -> int:
        return len(self.names)

    def __getitem__(self, index: int) -> int:
        with open(f"{self.directory}/{self.names[index]}", "rb", buffering=0) as file:
            return _check(file.readall())


def run(options: Options) -> Result:
    if not os.access(_DROP_CACHES, os.W_OK):
        return Result(skipped="needs root on Linux, to empty the page cache before each epoch")
    shards = Shards(options.local, options.samples)
    ours = _our_loaders(shards, options)
    peers = _peer_loaders(shards, options)
    loaders = ours | peers | {"local": _files(options.local, shards.files, options)}

    for name in loaders:  # Warms up the servers, and fills the disk cache.
        _measure(loaders[name](0))
    rates: dict[str, list[float]] = {name: [] for name in loaders}
    for epoch in range(1, options.rounds + 1):
        for name in loaders:
            rates[name].append(_measure(loaders[name](epoch)).samples_per_second)

    result = Result(f"{options.samples} samples of 110 kB, {options.workers} workers")
    for name in loaders:
        result.add(name, "samples/s", rates[name], headline=name in ours)
    for name in ours:
        result.add_ratio(f"{name} / local", rates[name], rates["local"])
        if peers and "cached" not in name:
            best = [max(each) for each in zip(*(rates[peer] for peer in peers), strict=True)]
            result.add_ratio(f"{name} / best peer", rates[name], best)
    for name in ours:
        utilisation = _measure(loaders[name](0), _STEP_SECONDS).utilisation_percent
        demand = _BATCH_SIZE / _STEP_SECONDS
        result.add(f"accelerator utilisation at {demand:.0f} samples/s, {name}", "%", [utilisation])
    return result


def _our_loaders(shards: Shards, options: Options) -> dict[str, _Loaders]:
    client = sandstore.Client()
    if not shards.is_uploaded(client):
        require_space(options, options.samples * SAMPLE_BYTES, "--samples")
    shards.generate()
    shards.upload(client)
    loaders = {options.order: _from_gateway(client, shards, options)}
    if options.cached:
        loaders[f"{options.order}, cached"] = _from_gateway(sandstore.Client(options.cached), shards, options)
    return loaders


def _from_gateway(client: sandstore.Client, shards: Shards, options: Options) -> _Loaders:
    dataset = sandstore.BatchDataset.from_shards(
        client, BUCKET, shards.keys, lambda _, data: _check(data["jpg"])
    )

    def streaming(epoch: int) -> Any:
        stream = sandstore.StreamingDataset(dataset, _BATCH_SIZE, seed=options.seed + epoch)
        return _loader(stream, options, batch_size=_BATCH_SIZE)

    def shuffled(epoch: int) -> Any:
        sampler = sandstore.ResumableSampler(len(dataset), _BATCH_SIZE, seed=options.seed + epoch)
        return _loader(dataset, options, batch_sampler=sampler)

    return streaming if options.order == "streaming" else shuffled


def _peer_loaders(shards: Shards, options: Options) -> dict[str, _Loaders]:
    loaders: dict[str, _Loaders] = {}
    if options.peer:
        import s3fs

        shards.upload(sandstore.Client(options.peer))
        signer = s3fs.S3FileSystem(endpoint_url=options.peer, config_kwargs={"signature_version": "s3v4"})
        urls = [signer.sign(f"{BUCKET}/{key}", expiration=86_400) for key in shards.keys]
        loaders["WebDataset on the peer's S3"] = _webdataset(urls, options)
    if options.peer_mount:
        files = shards.files[: options.peer_samples]
        shards.copy_to(options.peer_mount, files + shards.keys)
        paths = [str(options.peer_mount / key) for key in shards.keys]
        loaders["WebDataset on the peer's mount"] = _webdataset(paths, options)
        loaders["files on the peer's mount"] = _files(options.peer_mount, files, options)
    return loaders


def _webdataset(urls: list[str], options: Options) -> _Loaders:
    import webdataset

    def loader(epoch: int) -> Any:
        samples = webdataset.WebDataset(urls, shardshuffle=len(urls), seed=options.seed + epoch).shuffle(1000)
        return _loader(samples.map(lambda sample: _check(sample["jpg"])), options, batch_size=_BATCH_SIZE)

    return loader


def _files(directory: Path, names: list[str], options: Options) -> _Loaders:
    return lambda _: _loader(_Files(directory, names), options, batch_size=_BATCH_SIZE, shuffle=True)


def _loader(dataset: Any, options: Options, **arguments: Any) -> Any:
    context = "fork" if options.workers else None
    return DataLoader(
        dataset, num_workers=options.workers, collate_fn=len, multiprocessing_context=context, **arguments
    )


def _check(data: bytes) -> int:
    if len(data) != SAMPLE_BYTES:
        raise ValueError(f"a sample has {len(data)} bytes, expected {SAMPLE_BYTES}")
    return len(data)


def _measure(loader: Any, step_seconds: float = 0) -> _Epoch:
    """The rate includes the startup. As in MLPerf Storage, utilisation starts with the first step."""
    os.sync()
    _DROP_CACHES.write_text("1")
    start = time.monotonic()
    samples, busy, first_step = 0, 0.0, None
    for count in loader:
        step_start = time.monotonic()
        first_step = first_step or step_start
        time.sleep(step_seconds * count / _BATCH_SIZE)
        busy += time.monotonic() - step_start
        samples += count
    end = time.monotonic()
    return _Epoch(samples / (end - start), 100 * busy / (end - (first_step or start)))
