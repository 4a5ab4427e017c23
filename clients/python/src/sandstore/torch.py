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
from ._dcp_files import BucketReader, BucketWriter, with_cause
from ._errors import NotFound, SandstoreError, error_for
from ._rank_state import Manifest, RankStateReader, RankStateWriter, read_manifest
from ._ranks import Ranks
from ._restore import Restore
from ._state_dicts import Snapshot, overwrite, resolved
from ._structure import StructureWriter, read_structure

__all__ = ["PendingSave", "async_save", "load", "save"]

# A load starts again if its checkpoint is deleted, and a save if its upload is.
_ATTEMPTS = 4

# The checkpoints from which this process has resumed. It may save their steps again.
_loaded: deque[Checkpoint] = deque(maxlen=16)


def save(checkpoints: Checkpoints, step: int, state: dict[str, Any]) -> None:
    """Stores a state dict durably and makes it the latest checkpoint.

    Values that differ between ranks, such as the state of a random generator, are stored for each rank.
    Tensors that have not changed since the latest checkpoint share its blocks, and are not sent again.

    Raises:
        PreconditionFailed: The step is not after the latest one, another job has begun to save, or the
            run was rewound. The latest step can be saved again once by a process that has loaded it.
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


@with_cause()
def _save(ranks: Ranks, checkpoints: Checkpoints, step: int, state: dict[str, Any], **options: Any) -> None:
    def begin() -> tuple[Checkpoint, Checkpoint | None]:
        latest = checkpoints.latest()
        return checkpoints.begin(step, replaces=latest if latest in list(_loaded) else None), latest

    structure = StructureWriter(ranks, state)
    rank_state = RankStateWriter(ranks, structure)
    for remaining in reversed(range(_ATTEMPTS)):
        attempt, previous = ranks.on_first(begin)
        try:
            rank_state.write(checkpoints, attempt, previous)
            dcp.save(
                structure.state,
                storage_writer=BucketWriter(checkpoints, attempt, previous, structure.add_to, **options),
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
    if_resized: Literal["own", "error", "keep", "first"] = "own",
    subset: bool = False,
) -> int | None:
    """Loads a step, by default the latest, into a state dict in place.

    Each top-level key of `state` gets all that was saved under it. The tensors, dicts, lists and stateful
    objects that the state has are filled, and the rest is created, with tensors on the CPU. Only a module,
    and a dict of named tensors, get no further keys: they must have all that were saved.

    Returns the step, or None if the run has no checkpoint. If the checkpoint is deleted meanwhile, it
    starts again with the latest one. After an exception, the state may be partly loaded.

    Args:
        if_resized: Applies to values that differed between ranks, if the number of ranks has changed:
            load each rank's own, while an added rank keeps those that its state has; raise `ValueError`;
            keep the values that the state has on all ranks; or load the first rank's.
            Floating-point tensors, such as batch norm's statistics, always get the first rank's.
        subset: Adds nothing to the dicts and lists in `state` that are not empty. A module may lack keys.

    Raises:
        ValueError: The checkpoint lacks a top-level key, a tensor or an object of the state, a tensor has
            another shape, or a module lacks a saved tensor.
    """
    if if_resized not in ("own", "error", "keep", "first"):
        raise ValueError(f'if_resized must be "own", "error", "keep" or "first", not {if_resized!r}')
    ranks = Ranks()
    _background.finish(ranks.on_any)
    with with_cause():
        for _ in range(_ATTEMPTS - 1):
            with suppress(dcp.CheckpointException, NotFound):  # Both are raised on every rank.
                return _load(ranks, checkpoints, state, step, if_resized, subset)
        return _load(ranks, checkpoints, state, step, if_resized, subset)


def _load(
    ranks: Ranks,
    checkpoints: Checkpoints,
    state: dict[str, Any],
    step: int | None,
    if_resized: str,
    subset: bool,
) -> int | None:
    found = ranks.on_first(lambda: _find(checkpoints, step))
    if not found:
        return None
    checkpoint, manifest = found
    # The methods of stateful objects may run collectives, so all ranks call them in one order.
    values = resolved({key: state[key] for key in sorted(state, key=str)})
    reader = ranks.on_all(lambda: BucketReader(checkpoints, checkpoint))
    structure = ranks.on_all(lambda: read_structure(reader.metadata, ranks, state))
    rank_state = RankStateReader(ranks, manifest, values, subset)
    rank_state.read(checkpoints, checkpoint, if_resized)
    if structure.ranks == 1 and ranks.size > 1 and if_resized != "first":
        rank_state.keep_generators()
    restore = Restore(ranks, reader.metadata, structure, rank_state, subset)
    restore.plan(state, values)
    dcp.load(restore.items, storage_reader=reader, no_dist=not ranks.distributed)
    for key, value in restore.result().items():
        state[key] = overwrite(state[key], value, restore.used)
    if checkpoint not in _loaded:
        _loaded.append(checkpoint)
    return checkpoint.step


def _find(checkpoints: Checkpoints, step: int | None) -> tuple[Checkpoint, Manifest] | None:
    committed = checkpoints._resume()
    matching = [each for each in committed if step in (None, each.step)]
    if not matching and step is not None:
        raise error_for("NoSuchKey", f"step {step} is not among {[each.step for each in committed]}")
    return (matching[-1], read_manifest(checkpoints, matching[-1])) if matching else None
