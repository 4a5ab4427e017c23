"""Saves and loads `Checkpoints` with PyTorch's distributed checkpoint.

With ``torch.distributed``, all ranks must call these functions together, and from one thread. Each first
waits for a running `async_save`, and raises its error unless the program has already received it.
"""

from collections import deque
from contextlib import suppress
from functools import partial
from typing import Any, Literal

import torch.distributed.checkpoint as dcp

from . import _background
from ._background import PendingSave
from ._checkpoints import Checkpoint, Checkpoints, superseded
from ._dcp_files import BucketFiles
from ._errors import NotFound, SandstoreError, error_for
from ._rank_state import Manifest, RankStateReader, RankStateWriter, read_manifest
from ._ranks import Ranks
from ._state_dicts import Snapshot, is_stateful, resolved

__all__ = ["PendingSave", "async_save", "load", "save"]

# A load starts again if its checkpoint is deleted, and a save if its upload is.
_ATTEMPTS = 4

# The checkpoints from which this process has resumed. It may save their steps again.
_loaded: deque[Checkpoint] = deque(maxlen=16)


def save(checkpoints: Checkpoints, step: int, state: dict[str, Any]) -> None:
    """Stores a state dict durably and makes it the latest checkpoint.

    Values that differ between ranks, such as the state of a random generator, are stored for each rank.

    Raises:
        PreconditionFailed: The step is not after the latest one, or another job has begun to save. The
            latest step can be saved again once by a process that has loaded it.
    """
    ranks = Ranks()
    _background.finish(ranks.on_any)
    _save(ranks, checkpoints, step, resolved(state))


def async_save(checkpoints: Checkpoints, step: int, state: dict[str, Any]) -> PendingSave:
    """Copies a state dict to CPU memory, and saves the copy in the background.

    Call ``result()`` of the last save before ``destroy_process_group()``. At exit the process waits for
    the save, and its status is 1 if the save has failed without the program receiving the error.
    """
    _background.finish(Ranks().on_any)
    ranks = Ranks.for_background()
    try:
        snapshot: Snapshot | Exception = Snapshot(resolved(state))
    except Exception as e:  # The other ranks must fail too, or they would wait for this one.
        snapshot = e

    def copied() -> dict[str, Any]:
        if isinstance(snapshot, Exception):
            raise snapshot
        return snapshot.state

    def run() -> None:
        try:
            # Copying ahead is for tensors on a GPU, and would initialize the default one in this thread.
            _save(ranks, checkpoints, step, ranks.on_all(copied), per_thread_copy_ahead=0)
        finally:
            if isinstance(snapshot, Snapshot):
                snapshot.release()

    return _background.start(step, run)


def _save(ranks: Ranks, checkpoints: Checkpoints, step: int, state: dict[str, Any], **options: Any) -> None:
    def begin() -> Checkpoint:
        latest = checkpoints.latest() if any(each.step == step for each in list(_loaded)) else None
        return checkpoints.begin(step, replaces=latest if latest in list(_loaded) else None)

    rank_state = RankStateWriter(ranks, state)
    for remaining in reversed(range(_ATTEMPTS)):
        attempt = ranks.on_first(begin)
        try:
            rank_state.write(checkpoints, attempt)
            writer = dcp.FileSystemWriter("", sync_files=False, **options)
            dcp.save(
                state,
                storage_writer=_in_bucket(writer, checkpoints, attempt),
                planner=rank_state.planner(),
                process_group=ranks.group,
                no_dist=not ranks.distributed,
            )
        except (dcp.CheckpointException, SandstoreError) as e:  # Both are raised on every rank.
            # Another attempt would abort that of the job that has taken over.
            if not ranks.on_first(partial(checkpoints.abort, attempt)):
                raise superseded(attempt) from e
            if not remaining:
                raise
        except Exception:
            if ranks.rank == 0:
                with suppress(SandstoreError):
                    checkpoints.abort(attempt)
            raise
        else:
            # If a rank has lost its process group, PyTorch saves that rank alone and reports success.
            ranks.on_all(lambda: None)
            ranks.on_first(partial(checkpoints.commit, attempt))
            return


def load(
    checkpoints: Checkpoints,
    state: dict[str, Any],
    step: int | None = None,
    *,
    if_resized: Literal["error", "keep", "first"] = "first",
) -> int | None:
    """Loads a step, by default the latest, into a state dict in place.

    Returns the step, or None if the run has no checkpoint. If the checkpoint is deleted meanwhile, it
    starts again with the latest one. After an exception, the state may be partly loaded.

    Args:
        if_resized: Applies to values that differed between ranks, if the number of ranks has changed:
            raise `ValueError`, keep the values that the state has, or load the first rank's with a warning.
            Floating-point tensors, such as batch norm's statistics, always get the first rank's.
    """
    if if_resized not in ("error", "keep", "first"):
        raise ValueError(f'if_resized must be "error", "keep" or "first", not {if_resized!r}')
    ranks = Ranks()
    _background.finish(ranks.on_any)
    for _ in range(_ATTEMPTS - 1):
        with suppress(dcp.CheckpointException, NotFound):  # Both are raised on every rank.
            return _load(ranks, checkpoints, state, step, if_resized)
    return _load(ranks, checkpoints, state, step, if_resized)


def _load(
    ranks: Ranks, checkpoints: Checkpoints, state: dict[str, Any], step: int | None, if_resized: str
) -> int | None:
    found = ranks.on_first(lambda: _find(checkpoints, step))
    if not found:
        return None
    checkpoint, manifest = found
    # The methods of stateful objects may run collectives, so all ranks call them in one order.
    values = resolved({key: state[key] for key in sorted(state)})
    rank_state = RankStateReader(ranks, manifest, values)
    rank_state.read(checkpoints, checkpoint, if_resized)
    reader = _in_bucket(dcp.FileSystemReader(""), checkpoints, checkpoint)
    dcp.load(values, storage_reader=reader, planner=rank_state.planner(), no_dist=not ranks.distributed)
    rank_state.apply()
    for key in sorted(state):
        if is_stateful(state[key]):
            state[key].load_state_dict(values[key])
        else:
            state[key] = values[key]
    if checkpoint not in _loaded:
        _loaded.append(checkpoint)
    return checkpoint.step


def _find(checkpoints: Checkpoints, step: int | None) -> tuple[Checkpoint, Manifest] | None:
    committed = checkpoints.committed()
    matching = [each for each in committed if step in (None, each.step)]
    if not matching and step is not None:
        raise error_for("NoSuchKey", f"step {step} is not among {[each.step for each in committed]}")
    return (matching[-1], read_manifest(checkpoints, matching[-1])) if matching else None


def _in_bucket(storage: Any, checkpoints: Checkpoints, checkpoint: Checkpoint) -> Any:
    """Replaces the local file system of a reader or writer, as PyTorch's own fsspec classes do."""
    storage.fs = BucketFiles(checkpoints.client, checkpoints.bucket)
    storage.path = checkpoint.prefix
    return storage
