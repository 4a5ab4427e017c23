"""Keeps the counters of Lightning's fit loop in agreement with a `ResumableLoader`.

Lightning derives where to resume from its counts of epochs and minibatches. It counts an epoch that a limit
of steps or time has cut short as complete, and a complete one as open until its last hooks have run. These
functions use the loop's internals, without importing Lightning. The suite ``pytorch`` checks them.
"""

import warnings
from functools import partial
from typing import Any

from ._position import Position

_REPEATS = "repeats"
"""In a loader's state, the number of minibatches that Lightning has counted and that will come again."""


def saved_state(loop: Any, loader: Any) -> dict[str, Any]:
    """Returns the state as of the last optimizer step, because a checkpoint has no gradients."""
    progress = loop.epoch_loop.batch_progress
    steps = progress.current
    stepped = steps.processed - steps.processed % loop.trainer.accumulate_grad_batches
    if (progress.is_last_batch and steps.processed == steps.ready) or len(_loaders(loop)) != 1:
        stepped = steps.ready
    position, repeats = loader._before(steps.ready - stepped)
    state: dict[str, Any] = loader._state_at(position)
    return {**state, _REPEATS: repeats} if repeats else state


def set_up(loop: Any, loader: Any) -> None:
    """Restores the loader and corrects the counters. Call it while the loop sets up its data."""
    if not any(each is loader for each in _loaders(loop)):
        return
    # `estimated_stepping_batches` sets up the data before the checkpoint is restored, and only once.
    loop.on_load_checkpoint = partial(_set_up_again, loop)
    if getattr(loop, "_loaded_from_state_dict", False):
        _resume(loop, loader)
    elif loader._current().samples and _was_cut_short(loop, loader._current()):  # Another call of `fit`.
        state = saved_state(loop, loader)
        _reopen_epoch(loop)
        _uncount(loop, state.pop(_REPEATS, 0))
        loader.load_state_dict(state)


def start_epoch(loop: Any, loader: Any, epoch: int) -> None:
    """Counts the steps of a resumed epoch in this run's shape, because Lightning ends it after `len`."""
    vars(loop).pop("on_load_checkpoint", None)
    position = loader._current()
    resumed = getattr(loop, "restarted_mid_epoch", False) and position.samples and position.epoch == epoch
    if resumed and loop.max_batches == len(loader):
        steps = loop.epoch_loop.batch_progress.current
        steps.increment_by(len(loader) - loader._steps_left(position) - steps.processed)


def _set_up_again(loop: Any, state: dict[str, Any]) -> None:
    del loop.on_load_checkpoint
    loop.on_load_checkpoint(state)
    loop._combined_loader = None


def _resume(loop: Any, loader: Any) -> None:
    trainer, states = loop.trainer, loop._combined_loader_states_to_load
    stateful = [each for each in _loaders(loop) if hasattr(each, "load_state_dict")]
    if not states or len(states) != len(stateful):  # Lightning reports the difference.
        return
    state = next(state for each, state in zip(stateful, states, strict=True) if each is loader)
    position, epoch, restarting = Position.decode(state), trainer.current_epoch, loop.restarting
    if _was_cut_short(loop, position):
        _reopen_epoch(loop)
    _uncount(loop, state.pop(_REPEATS, 0))
    ended = loop.epoch_loop.batch_progress.is_last_batch
    if ended and not _was_validated(loop, loader):
        _end_epoch(loop)
    for callback in trainer.checkpoint_callbacks:  # Or it saves again, in the middle of the next step.
        callback._last_global_step_saved = trainer.global_step

    reloads = trainer.reload_dataloaders_every_n_epochs
    if reloads and trainer.current_epoch != epoch:
        loop._combined_loader = None  # The module has returned the loader of another epoch.
        if not ended:
            return
    loop._combined_loader_states_to_load = []
    if ended and reloads:
        return
    if ended and not restarting:
        try:
            loader.load_state_dict(state)
        except ValueError as e:  # Lightning loads no state here, so a run may continue with other data.
            warnings.warn(f"starting the next epoch without the loader's state: {e}", stacklevel=1)
        return
    for each, saved in zip(stateful, states, strict=True):
        each.load_state_dict(saved)
    if len(_loaders(loop)) == 1 and loader.epoch > position.epoch:  # Less than a step was left.
        _end_epoch(loop)


def _was_cut_short(loop: Any, position: Position) -> bool:
    """Returns whether Lightning has counted the loader's epoch although training stopped within it."""
    batches = loop.epoch_loop.batch_progress
    counted: bool = loop.epoch_progress.current.processed == position.epoch + 1
    return counted and batches.current.ready > 0 and not batches.is_last_batch


def _was_validated(loop: Any, loader: Any) -> bool:
    """Returns whether the checkpoint follows an epoch's last validation. Lightning ends that epoch itself."""
    epochs, steps = loop.epoch_progress.current, loop.epoch_loop.batch_progress.current
    finished = epochs.processed < epochs.started and steps.completed == loader._steps_left(Position(0))
    return bool(finished and loop.epoch_loop._should_check_val_epoch())


def _reopen_epoch(loop: Any) -> None:
    for epochs in (loop.epoch_progress.current, loop.epoch_progress.total):
        _set(epochs, epochs.processed)
        epochs.processed = epochs.completed = epochs.started - 1
    loop.restarting = True


def _end_epoch(loop: Any) -> None:
    for epochs in (loop.epoch_progress.current, loop.epoch_progress.total):
        _set(epochs, max(epochs.started, epochs.processed))
    batches = loop.epoch_loop.batch_progress
    loop.epoch_loop._batches_that_stepped += batches.total.processed - batches.total.completed
    _set(batches.total, batches.total.ready)
    batches.reset_on_run()
    loop._restarting = loop.epoch_loop.restarting = False


def _uncount(loop: Any, minibatches: int) -> None:
    if minibatches:
        batches = loop.epoch_loop.batch_progress
        for steps in (batches.current, batches.total):
            _set(steps, steps.ready - minibatches)
        batches.is_last_batch = False


def _set(tracker: Any, count: int) -> None:
    tracker.ready = tracker.started = tracker.processed = tracker.completed = count


def _loaders(loop: Any) -> list[Any]:
    return [] if loop._combined_loader is None else list(loop._combined_loader.flattened)
