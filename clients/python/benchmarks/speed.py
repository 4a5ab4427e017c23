"""Compares batches with single requests in alternating rounds. See docs/benchmarks.md."""

import argparse
import itertools
import os
import random
import statistics
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import boto3
import s3fs
from torch.utils.data import DataLoader

import sandstore

BUCKET = "benchmark"
LOADER_BATCH = 256

# Does some work and returns the number of objects.
Run = Callable[[], int]


def compare(title: str, runs: dict[str, Run], rounds: int, seconds: float) -> None:
    rates: dict[str, list[float]] = {name: [] for name in runs}
    for _, name in itertools.product(range(1 + rounds), runs):
        count, begin = 0, time.monotonic()
        while time.monotonic() - begin < seconds:
            count += runs[name]()
        rates[name].append(count / (time.monotonic() - begin))
    first = statistics.median(next(iter(rates.values()))[1:])
    print(f"\n{title}: median objects/s, the first row's ratio to it, and each round after the warm-up")
    for name, (_, *measured) in rates.items():
        median = statistics.median(measured)
        print(
            f"  {name:20} {median:8.0f} {first / median:6.2f}  {[round(each) for each in measured]}",
            flush=True,
        )


def on_eight_threads(action: Callable[[str], object], keys: Iterable[str]) -> int:
    with ThreadPoolExecutor(8) as threads:
        return len(list(threads.map(action, keys)))


def reads(client: sandstore.Client, s3: Any) -> dict[str, Run]:
    keys = [f"read/{i}" for i in range(4096)]
    client.put_many(BUCKET, ((key, os.urandom(10 << 10)) for key in keys))
    return {
        "get_batch": lambda: len(client.get_batch(BUCKET, random.sample(keys, 1024))),
        "boto3": lambda: on_eight_threads(
            lambda key: s3.get_object(Bucket=BUCKET, Key=key)["Body"].read(), random.sample(keys, 1024)
        ),
    }


def writes(client: sandstore.Client, s3: Any) -> dict[str, Run]:
    objects = {f"write/{i}": os.urandom(4 << 10) for i in range(1000)}

    def put_batch() -> int:
        client.put_batch(BUCKET, objects)
        return len(objects)

    return {
        "put_batch": put_batch,
        "boto3": lambda: on_eight_threads(
            lambda key: s3.put_object(Bucket=BUCKET, Key=key, Body=objects[key]), objects
        ),
    }


class SingleReads:
    """A dataset that reads one sample at a time, and returns its length."""

    def __init__(self, keys: list[str], read: Callable[[str], bytes]) -> None:
        self.keys, self.read = keys, read

    def __getitem__(self, index: int) -> int:
        return len(self.read(self.keys[index]))


def loading(dataset: Any, size: int) -> Run:
    sampler = sandstore.ResumableSampler(size, LOADER_BATCH)
    loader = DataLoader(dataset, batch_sampler=sampler, num_workers=2, multiprocessing_context="fork")

    def epochs() -> Iterator[int]:
        for epoch in itertools.count():
            sampler.set_epoch(epoch)
            yield sum(map(len, loader))

    return epochs().__next__


def loaders(client: sandstore.Client, directory: Path, samples: int, peer: str | None) -> dict[str, Run]:
    keys = [f"samples/{i}" for i in range(samples)]
    (directory / "samples").mkdir()
    for key in keys:
        (directory / key).write_bytes(os.urandom(random.randint(10_000, 110_000)))

    def local(key: str) -> bytes:
        return (directory / key).read_bytes()

    client.put_many(BUCKET, ((key, local(key)) for key in keys))
    datasets = {
        "BatchDataset": sandstore.BatchDataset(client, BUCKET, keys, lambda _, data: len(data)),
        "local directory": SingleReads(keys, local),
    }
    runs = {name: loading(dataset, samples) for name, dataset in datasets.items()}
    if peer:
        other = sandstore.Client(peer)
        other.create_bucket(BUCKET)
        fewer = keys[: 8 * LOADER_BATCH]  # A whole epoch would take minutes.
        on_eight_threads(lambda key: other.put(BUCKET, key, local(key)), fewer)
        dataset = SingleReads(
            fewer, lambda key: s3fs.S3FileSystem(endpoint_url=peer).cat_file(f"{BUCKET}/{key}")
        )
        runs["s3fs on the peer"] = loading(dataset, len(fewer))
    os.sync()
    return runs


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=4, help="least duration of a turn")
    parser.add_argument("--samples", type=int, default=50_000, help="for the DataLoader; 0 skips it")
    parser.add_argument("--peer", help="endpoint of another S3 store that accepts the same key")
    arguments = parser.parse_args()
    timing = arguments.rounds, arguments.seconds

    client = sandstore.Client()
    client.create_bucket(BUCKET)
    s3 = boto3.client("s3", endpoint_url=client.storage_options()["endpoint_url"], region_name="us-east-1")
    compare("Read 1,024 x 10 KiB", reads(client, s3), *timing)
    compare("Write 1,000 x 4 KiB", writes(client, s3), *timing)
    if arguments.samples:
        with tempfile.TemporaryDirectory() as directory:
            compare(
                "DataLoader, 10 to 110 kB",
                loaders(client, Path(directory), arguments.samples, arguments.peer),
                *timing,
            )


if __name__ == "__main__":
    main()
