"""Generates and uploads the training samples. A marker, written last, identifies a complete copy."""

import os
import random
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import sandstore

from .options import BUCKET

_UPLOAD_THREADS = 4
_SAMPLES_PER_TASK = 512


class Samples:
    def __init__(self, directory: Path, count: int) -> None:
        sizes = random.Random(0)
        self.sizes = {f"samples/{i}": sizes.randint(10_000, 110_000) for i in range(count)}
        self.keys = list(self.sizes)
        self._directory = directory
        self._marker = f"samples-{count}.complete"

    def read(self, key: str) -> bytes:
        with open(f"{self._directory}/{key}", "rb", buffering=0) as file:
            return file.readall()

    def check(self, key: str, data: bytes) -> int:
        """Returns only the length, so that the loader does not measure copying between processes."""
        if len(data) != self.sizes[key]:
            raise ValueError(f"{key} has {len(data)} bytes, expected {self.sizes[key]}")
        return len(data)

    def generate(self) -> None:
        if (self._directory / self._marker).exists():
            return
        (self._directory / "samples").mkdir(exist_ok=True)
        for key, size in self.sizes.items():
            (self._directory / key).write_bytes(os.urandom(size))
        os.sync()
        (self._directory / self._marker).touch()

    def is_uploaded(self, client: sandstore.Client) -> bool:
        try:
            client.get(BUCKET, self._marker)
        except FileNotFoundError:
            return False
        return True

    def upload(self, client: sandstore.Client, *, batches: bool) -> None:
        def upload_from(start: int) -> None:
            objects = ((key, self.read(key)) for key in self.keys[start : start + _SAMPLES_PER_TASK])
            if batches:
                client.put_many(BUCKET, objects)
            else:
                for key, data in objects:
                    client.put(BUCKET, key, data)

        if self.is_uploaded(client):
            return
        client.create_bucket(BUCKET)
        with ThreadPoolExecutor(_UPLOAD_THREADS) as threads:
            list(threads.map(upload_from, range(0, len(self.keys), _SAMPLES_PER_TASK)))
        client.put(BUCKET, self._marker, b"complete")
        os.sync()
