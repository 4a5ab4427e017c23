"""Reads shuffled samples with PyTorch's DataLoader."""

import itertools
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

from torch.utils.data import DataLoader

import sandstore

from .options import BUCKET, Options
from .result import Result
from .samples import Samples
from .space import require_space

_PREFETCH = 2


class _Measurement(NamedTuple):
    samples_per_second: float
    utilisation_percent: float


@dataclass
class _SingleReads:
    """A dataset that reads one sample at a time."""

    samples: Samples
    read: Callable[[str], bytes]

    def __len__(self) -> int:
        return len(self.samples.keys)

    def __getitem__(self, index: int) -> int:
        key = self.samples.keys[index]
        return self.samples.check(key, self.read(key))


def run(options: Options) -> Result:
    datasets = _datasets(options)
    orders = {name: _minibatches(len(dataset), options) for name, dataset in datasets.items()}

    def measure(name: str, seconds: float, step_ms: float = 0) -> _Measurement:
        return _measure(datasets[name], orders[name], options.workers, seconds, step_ms / 1000)

    for name in datasets:
        measure(name, min(options.warm_up, 2) if name == "local" else options.warm_up)
    rates: dict[str, list[float]] = {name: [] for name in datasets}
    for _, name in itertools.product(range(options.rounds), datasets):
        rates[name].append(measure(name, options.seconds).samples_per_second)

    result = Result(
        f"{options.samples} samples of 10 to 110 kB, {options.batch_size} per step of "
        f"{options.step_ms:g} ms, {options.workers} workers"
    )
    result.add_throughput("read", "samples/s", rates["store"], rates["local"])
    if options.peer:
        result.parameters += f"; {len(datasets['peer'])} samples on the peer"
        result.add("read (peer)", "samples/s", rates["peer"])
        result.add_ratio("read / peer", rates["store"], rates["peer"])
    for name in datasets:
        utilisation = measure(name, options.seconds, options.step_ms).utilisation_percent
        result.add("accelerator utilisation" + ("" if name == "store" else f" ({name})"), "%", [utilisation])
    return result


def _datasets(options: Options) -> dict[str, Any]:
    client = sandstore.Client()
    samples = Samples(options.local, options.samples)
    if not samples.is_uploaded(client):
        require_space(options, sum(samples.sizes.values()), "--samples")
    samples.generate()
    samples.upload(client, batches=True)
    datasets = {
        "store": sandstore.BatchDataset(client, BUCKET, samples.keys, samples.check),
        "local": _SingleReads(samples, samples.read),
    }
    if options.peer:
        import s3fs

        subset = Samples(options.local, min(options.samples, options.peer_samples or options.samples))
        subset.upload(sandstore.Client(options.peer), batches=False)
        # s3fs does not survive a fork. It caches one instance per process.
        datasets["peer"] = _SingleReads(
            subset, lambda key: s3fs.S3FileSystem(endpoint_url=options.peer).cat_file(f"{BUCKET}/{key}")
        )
    return datasets


def _minibatches(size: int, options: Options) -> Iterator[list[int]]:
    sampler = sandstore.ResumableSampler(size, options.batch_size, seed=options.seed, rank=0, world_size=1)
    for epoch in itertools.count():
        sampler.set_epoch(epoch)
        yield from sampler


def _measure(
    dataset: Any, order: Iterator[list[int]], workers: int, seconds: float, step: float
) -> _Measurement:
    """Starts new workers, so that no loader prefetches while another one is measured."""
    running = True
    loader = DataLoader(
        dataset,
        batch_sampler=itertools.takewhile(lambda _: running, order),
        num_workers=workers,
        prefetch_factor=_PREFETCH,
        collate_fn=len,
        multiprocessing_context="fork",
    )
    batches = iter(loader)
    for _ in range(workers * _PREFETCH):  # Excludes the workers' startup.
        next(batches)
    count, busy, start = 0, 0.0, time.monotonic()
    while running:
        for _ in range(workers):  # Workers finish at about the same time, so count one batch of each.
            count += next(batches)
            if step:
                step_start = time.monotonic()
                time.sleep(step)
                busy += time.monotonic() - step_start
        elapsed = time.monotonic() - start
        running = elapsed < seconds
    list(batches)  # Waits for the requests in flight.
    return _Measurement(count / elapsed, 100 * busy / elapsed)
