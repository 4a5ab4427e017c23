"""A bucket as the storage of ``torch.save`` and of PyTorch's distributed checkpoint."""

import io
from contextlib import AbstractContextManager
from typing import Any

import torch

from ._client import Client
from ._errors import SandstoreError


def store(client: Client, bucket: str, key: str, value: Any) -> None:
    """Streams the output of ``torch.save`` into an object, which appears atomically."""
    with client.writer(bucket, key) as file:
        recorder = _ErrorRecorder(file)
        try:
            torch.save(value, recorder)
        except Exception:
            if recorder.error:
                raise recorder.error from None
            raise


class _ErrorRecorder:
    """Records the first error of a file, which PyTorch replaces by one about its archive."""

    def __init__(self, file: io.RawIOBase) -> None:
        self._file = file
        self.error: SandstoreError | None = None

    def write(self, data: Any) -> int | None:
        try:
            return self._file.write(data)
        except SandstoreError as e:
            self.error = self.error or e
            raise

    def flush(self) -> None:
        """The object is stored when its writer is closed."""


class BucketFiles:
    """Has the methods of PyTorch's ``FileSystemBase`` that saving and loading call. Paths are keys."""

    def __init__(self, client: Client, bucket: str) -> None:
        self._client = client
        self._bucket = bucket

    def create_stream(self, path: str, mode: str) -> AbstractContextManager[io.RawIOBase]:
        if mode == "rb":
            return self._client.reader(self._bucket, path)
        return self._client.writer(self._bucket, path)

    def init_path(self, path: str) -> str:
        return path

    def concat_path(self, path: str, suffix: str) -> str:
        return path + suffix

    def mkdir(self, path: str) -> None:
        """A prefix needs no creation."""

    def exists(self, path: str) -> bool:
        return next(self._client.keys(self._bucket, path), None) == path

    def rename(self, path: str, new_path: str) -> None:
        """Only the metadata file is renamed, before its checkpoint is visible."""
        self._client.put(self._bucket, new_path, self._client.get(self._bucket, path))
        self.rm_file(path)

    def rm_file(self, path: str) -> None:
        self._client.delete(self._bucket, path)
