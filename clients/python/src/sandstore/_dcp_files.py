"""A bucket as the storage of ``torch.save`` and of PyTorch's distributed checkpoint."""

import io
import pickle
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from typing import Any

import torch
import torch.distributed.checkpoint as dcp

from ._checkpoints import Checkpoint, Checkpoints
from ._client import Client
from ._errors import SandstoreError, error_for
from ._sharing import SharingWriter, successor
from ._state_dicts import Mismatch

_DIRECTORY_DIGESTS = ".sandstore-digests"
_METADATA = ".metadata"


def store(client: Client, bucket: str, key: str, value: Any) -> None:
    """Streams the output of ``torch.save`` into an object, which appears atomically.

    It shares unchanged tensors with the object that was stored last in the same directory.
    """
    digests = key[: key.rfind("/") + 1] + _DIRECTORY_DIGESTS
    with SharingWriter(client, bucket, key, digests=digests, previous=digests) as file:
        torch.save(value, file)


class BucketWriter(dcp.FileSystemWriter):  # type: ignore[misc]
    """Replaces the local file system of PyTorch's writer, as its own fsspec classes do."""

    def __init__(
        self,
        checkpoints: Checkpoints,
        attempt: Checkpoint,
        previous: Checkpoint | None,
        extend_metadata: Callable[[Any], None],
        **options: Any,
    ) -> None:
        super().__init__("", sync_files=False, **options)
        self.fs = _BucketFiles(checkpoints, attempt, previous)
        self.path = attempt.prefix
        self._extend_metadata = extend_metadata

    def finish(self, metadata: Any, results: Any) -> None:
        self._extend_metadata(metadata)
        super().finish(metadata, results)


class BucketReader(dcp.FileSystemReader):  # type: ignore[misc]
    """Reads the metadata when it is created, so that a load can be planned from it."""

    def __init__(self, checkpoints: Checkpoints, checkpoint: Checkpoint) -> None:
        super().__init__("")
        self.fs = _BucketFiles(checkpoints, checkpoint, None)
        self.path = checkpoint.prefix
        key = checkpoint.prefix + _METADATA
        body = checkpoints.client.get(checkpoints.bucket, key)
        try:
            self.metadata = pickle.loads(body)
            # A planner that does not flatten the state records no paths.
            names = self.metadata.state_dict_metadata
            self.metadata.planner_data = self.metadata.planner_data or {name: (name,) for name in names}
        except Exception as e:
            raise error_for(
                "InvalidData", f"{key} is not the metadata of a distributed checkpoint: {e}"
            ) from e

    def read_metadata(self) -> Any:
        return self.metadata


class _BucketFiles:
    """Has the methods of PyTorch's ``FileSystemBase`` that saving and loading call. Paths are keys."""

    def __init__(self, checkpoints: Checkpoints, checkpoint: Checkpoint, previous: Checkpoint | None) -> None:
        self._client = checkpoints.client
        self._bucket = checkpoints.bucket
        self._prefix = checkpoint.prefix
        self._previous = previous

    def create_stream(self, path: str, mode: str) -> AbstractContextManager[io.RawIOBase]:
        if mode == "rb":
            return self._client.reader(self._bucket, path)
        if path.endswith(_METADATA + ".tmp"):
            return self._client.writer(self._bucket, path.removesuffix(".tmp"))
        earlier = self._previous and self._previous.prefix + path.removeprefix(self._prefix)
        return successor(self._client, self._bucket, path, earlier)

    def init_path(self, path: str) -> str:
        return path

    def concat_path(self, path: str, suffix: str) -> str:
        return path + suffix

    def mkdir(self, path: str) -> None:
        """A prefix needs no creation."""

    def exists(self, path: str) -> bool:
        """PyTorch asks only for earlier metadata, and each attempt has a new directory."""
        return False

    def rename(self, path: str, new_path: str) -> None:
        """Only the metadata is renamed, and `create_stream` has given it its final name."""


@contextmanager
def with_cause() -> Iterator[None]:
    """Turns PyTorch's ``CheckpointException``, which is no `Exception`, into the error that has caused it."""
    try:
        yield
    except Mismatch as e:
        raise _also_checkpoint_exception(Mismatch)(str(e)) from None
    except dcp.CheckpointException as e:
        causes = [cause for cause, _ in e.failures.values()]
        if not all(isinstance(cause, Exception) for cause in causes):
            raise
        ours = (cause for cause in causes if isinstance(cause, SandstoreError))
        cause = next(ours, error_for("CheckpointFailed", repr(causes[0])))
        error = _also_checkpoint_exception(type(cause))(str(cause))
        error._failures = e.failures
        raise error from e


def _also_checkpoint_exception(kind: type[Exception]) -> Any:
    """Programs written for 0.4.0 catch PyTorch's class."""
    members = {
        "__module__": "sandstore",
        "__reduce__": lambda self: (kind, self.args),
        "__str__": BaseException.__str__,
        "_failures": {},
    }
    return type(kind.__name__, (kind, dcp.CheckpointException), members)
