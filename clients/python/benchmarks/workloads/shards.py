"""Generates the samples of the epoch workload as files and as tar shards, and copies them to each store."""

import os
import shutil
import tarfile
from collections.abc import Callable
from pathlib import Path

import sandstore

from .options import BUCKET

SAMPLE_BYTES = 110_000
_SAMPLES_PER_SHARD = 1000


class Shards:
    """One dataset. Its last shard is written last, and identifies a complete copy."""

    def __init__(self, directory: Path, count: int) -> None:
        self.directory = directory
        self.files = [f"epochs-{count}/{i // _SAMPLES_PER_SHARD}/{i}.jpg" for i in range(count)]
        self.keys = [f"epochs-{count}/{i:05}.tar" for i in range(-(-count // _SAMPLES_PER_SHARD))]

    def generate(self) -> None:
        if (self.directory / self.keys[-1]).exists():
            return
        for number, key in enumerate(self.keys):
            names = self.files[number * _SAMPLES_PER_SHARD :][:_SAMPLES_PER_SHARD]
            for name in names:
                _create(self.directory / name, lambda path: path.write_bytes(os.urandom(SAMPLE_BYTES)))
            self._archive(names, self.directory / key)
        os.sync()

    def _archive(self, names: list[str], target: Path) -> None:
        def write(path: Path) -> None:
            with tarfile.open(path, "w", format=tarfile.USTAR_FORMAT) as archive:
                for name in names:
                    archive.add(self.directory / name, Path(name).name)

        _create(target, write)

    def is_uploaded(self, client: sandstore.Client) -> bool:
        try:
            return next(client.keys(BUCKET, self.keys[-1]), None) is not None
        except FileNotFoundError:
            return False

    def upload(self, client: sandstore.Client) -> None:
        if self.is_uploaded(client):
            return
        client.create_bucket(BUCKET)
        for key in self.keys:
            with (self.directory / key).open("rb") as source, client.writer(BUCKET, key) as target:
                shutil.copyfileobj(source, target)

    def copy_to(self, directory: Path, names: list[str]) -> None:
        """Copies the files or shards that a directory lacks."""
        for name in names:
            if not (directory / name).exists():
                (directory / name).parent.mkdir(parents=True, exist_ok=True)
                shutil.copyfile(self.directory / name, directory / name)


def _create(path: Path, write: Callable[[Path], object]) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    partial = path.with_suffix(".partial")
    write(partial)
    partial.replace(path)
