"""Compares batches with single requests in alternating rounds."""

import argparse
import itertools
import os
import random
import statistics
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import boto3

import sandstore

BUCKET = "benchmark"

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


def cached_reads(client: sandstore.Client, attached: str) -> dict[str, Run]:
    keys = [f"remote/{i}" for i in range(128)]
    on_eight_threads(lambda key: client.put(BUCKET, key, os.urandom(110_000)), keys)
    return {
        "attached": lambda: on_eight_threads(lambda key: client.get(attached, key), keys),
        "native": lambda: on_eight_threads(lambda key: client.get(BUCKET, key), keys),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=4, help="least duration of a turn")
    parser.add_argument(
        "--attached", metavar="NAME", help=f"only compare this cache of s3://{BUCKET} with it"
    )
    arguments = parser.parse_args()
    timing = arguments.rounds, arguments.seconds

    client = sandstore.Client()
    client.create_bucket(BUCKET)
    if arguments.attached:
        compare("GET 110 kB", cached_reads(client, arguments.attached), *timing)
        return
    s3 = boto3.client("s3", endpoint_url=client.storage_options()["endpoint_url"], region_name="us-east-1")
    compare("Read 1,024 x 10 KiB", reads(client, s3), *timing)
    compare("Write 1,000 x 4 KiB", writes(client, s3), *timing)


if __name__ == "__main__":
    main()
