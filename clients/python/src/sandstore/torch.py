"""Saves and loads `Checkpoints` with PyTorch's distributed checkpoint.

With ``torch.distributed``, all ranks must call these functions together.
"""

from collections.abc import Callable
from typing import Any, TypeVar

import torch.distributed as dist
import torch.distributed.checkpoint as dcp

from ._checkpoints import Checkpoint, Checkpoints
from ._dcp_files import BucketFiles
from ._errors import error_for

__all__ = ["load", "save"]

# A load starts again if its checkpoint is deleted, and a save if its upload is.
_ATTEMPTS = 4

_T = TypeVar("_T")


def save(checkpoints: Checkpoints, step: int, state: dict[str, Any]) -> None:
    """Stores a state dict durably and makes it the latest checkpoint."""

    def write() -> Checkpoint:
        checkpoint = _on_first_rank(lambda: checkpoints.begin(step))
        writer = _in_bucket(dcp.FileSystemWriter("", sync_files=False), checkpoints, checkpoint)
        dcp.save(state, storage_writer=writer, no_dist=not _is_distributed())
        return checkpoint

    written = _retrying(write)
    _on_first_rank(lambda: checkpoints.commit(written))


def load(checkpoints: Checkpoints, state: dict[str, Any], step: int | None = None) -> int | None:
    """Loads a step, by default the latest, into a state dict in place.

    Returns the step, or None if the run has no checkpoint. If the checkpoint is deleted meanwhile, it
    starts again with the latest one. After an exception, the state may be partly loaded.
    """

    def read() -> int | None:
        committed = _on_first_rank(checkpoints.committed)
        matching = [each for each in committed if step in (None, each.step)]
        if not matching and step is not None:
            raise error_for("NoSuchKey", f"step {step} is not among {[each.step for each in committed]}")
        if not matching:
            return None
        reader = _in_bucket(dcp.FileSystemReader(""), checkpoints, matching[-1])
        dcp.load(state, storage_reader=reader, no_dist=not _is_distributed())
        return matching[-1].step

    return _retrying(read)


def _retrying(action: Callable[[], _T]) -> _T:
    for _ in range(_ATTEMPTS - 1):
        try:
            return action()
        except dcp.CheckpointException:  # PyTorch raises it on every rank.
            continue
    return action()


def _is_distributed() -> bool:
    return bool(dist.is_available() and dist.is_initialized())


def _on_first_rank(action: Callable[[], _T]) -> _T:
    """Runs an action once, and returns its result or raises its exception on every rank."""
    if not _is_distributed():
        return action()
    outcome: list[Any] = [None, None]
    if dist.get_rank() == 0:
        try:
            outcome[0] = action()
        except Exception as e:
            outcome[1] = e
    dist.broadcast_object_list(outcome, src=0)
    if outcome[1] is not None:
        raise outcome[1]
    result: _T = outcome[0]
    return result


def _in_bucket(storage: Any, checkpoints: Checkpoints, checkpoint: Checkpoint) -> Any:
    """Replaces the local file system of a reader or writer, as PyTorch's own fsspec classes do."""
    storage.fs = BucketFiles(checkpoints.client, checkpoints.bucket)
    storage.path = checkpoint.prefix
    return storage
